//go:build unix

package serve

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/server"
)

// startServer runs serve in this process. end stops it and returns its exit
// code.
func startServer(s *clitest.Runner, args ...string) (server *clitest.Server, end func() clitest.Result) {
	s.T.Helper()
	return startServerWith(s, filepath.Join(s.T.TempDir(), "token"), args...)
}

func startServerWith(s *clitest.Runner, tokenFile string, args ...string) (server *clitest.Server, end func() clitest.Result) {
	s.T.Helper()
	r, w := io.Pipe()
	ctx, cancel := context.WithCancel(context.Background())
	var errs strings.Builder
	code := make(chan int, 1)
	go func() {
		sess := session.New(strings.NewReader(""), w, &errs)
		code <- clitest.Run(ctx, sess, append([]string{"--dir", s.Dir, "--json", "serve", "--listen", "127.0.0.1:0", "--token-file", tokenFile}, args...))
		w.Close()
	}()
	out := bufio.NewReader(r)
	line, err := out.ReadString('\n')
	if err != nil {
		cancel()
		s.T.Fatalf("exit %d: %s", <-code, errs.String())
	}
	return clitest.Connect(s.T, line, tokenFile), func() clitest.Result {
		cancel()
		rest, err := io.ReadAll(out)
		if err != nil {
			s.T.Error(err)
		}
		return clitest.Result{Code: <-code, Out: string(rest), Err: errs.String()}
	}
}

// The server and the command share a store and use the same field names.
func TestServe(t *testing.T) {
	s := clitest.NewStore(t)
	server, end := startServer(s)
	if got := server.Request("/v1/enqueue", `{"queue":"mail","id":"a","payload":{"n":1.50}}`); !strings.Contains(got, `"id":"a"`) {
		t.Fatal(got)
	}
	// The server's response includes the command's fields.
	claimed := s.Must("claim", "mail", "--json", "--label", "by hand")
	receipt := receiptIn(t, claimed)
	fields := func(text string) (names []string) {
		var object map[string]json.RawMessage
		if err := json.Unmarshal([]byte(text), &object); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		for name := range object {
			names = append(names, name)
		}
		return names
	}
	part := func(text string, path ...string) string {
		for _, name := range path {
			var object map[string]json.RawMessage
			var list []json.RawMessage
			if json.Unmarshal([]byte(text), &object) == nil {
				text = string(object[name])
			}
			if json.Unmarshal([]byte(text), &list) == nil && len(list) > 0 {
				text = string(list[0])
			}
		}
		return text
	}
	listed, shown := s.Must("ls", "mail", "--json"), s.Must("show", "mail", "a", "--json")
	server.Request("/v1/reap", `{"receipt":"`+receipt+`"}`)
	again := part(server.Request("/v1/claim", `{"queue":"mail","lease_ms":60000,"label":"by hand"}`), "deliveries")
	for name, c := range map[string]struct{ command, server string }{
		"status":   {part(s.Must("status", "--json"), "queues", "mail"), part(server.Request("/v1/status", ""), "queues", "mail")},
		"messages": {listed, part(server.Request("/v1/messages?queue=mail", ""), "entries")},
		"message":  {shown, part(server.Request("/v1/message?queue=mail&id=a", ""), "entry")},
		"delivery": {claimed, again},
	} {
		have := fields(c.server)
		for _, field := range fields(c.command) {
			if field != "confirmed" && !slices.Contains(have, field) {
				t.Errorf("%s: the response lacks the command's field %q: %s", name, field, c.server)
			}
		}
	}
	if got := server.Request("/v1/ack", `{"receipt":"`+receipt+`"}`); !strings.HasPrefix(got, "409") || !strings.Contains(got, `"code":"stale"`) {
		t.Errorf("a late ack: %s", got)
	}
	if got := server.Request("/metrics", ""); !strings.Contains(got, `holdfast_queue_processing_messages{queue="mail"} 1`) || !regexp.MustCompile(`(?m)^holdfast_handle_commits_total [1-9]`).MatchString(got) {
		t.Errorf("metrics: %s", got)
	}
	token := server.Token
	if server.Token = ""; !strings.HasPrefix(server.Request("/metrics", ""), "401") {
		t.Error("metrics were served without a token")
	}
	got := end()
	if got.Code != clierr.ExitDone || got.Out != "" || !strings.Contains(got.Err, `"code":"token"`) || strings.Contains(got.Err, token) {
		t.Errorf("after shutdown: %+v", got)
	}
	if status := s.Must("status", "--json"); !strings.Contains(status, `"processing":1`) {
		t.Errorf("the claim did not outlive the server: %s", status)
	}
}

// receiptIn finds the receipt in a line of JSON.
func receiptIn(t *testing.T, line string) string {
	t.Helper()
	var claimed struct {
		Receipt string `json:"receipt"`
	}
	if err := json.Unmarshal([]byte(line), &claimed); err != nil || claimed.Receipt == "" {
		t.Fatalf("%v: %s", err, line)
	}
	return claimed.Receipt
}

func TestServeMetricsOpen(t *testing.T) {
	server, end := startServer(clitest.NewStore(t), "--metrics-open")
	server.Token = ""
	if got := server.Request("/metrics", ""); !strings.Contains(got, "holdfast_up 1") {
		t.Error(got)
	}
	if got := end(); got.Code != clierr.ExitDone {
		t.Errorf("%+v", got)
	}
}

func TestServeRefuses(t *testing.T) {
	s := clitest.NewStore(t)
	token := filepath.Join(t.TempDir(), "token")
	open := filepath.Join(t.TempDir(), "open")
	if err := os.WriteFile(open, []byte("a-token-that-all-may-read-0123"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, _, err := server.Token(token); err != nil {
		t.Fatal(err)
	}
	taken, err := server.ListenTCP("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	socket := filepath.Join(t.TempDir(), "s")
	held, err := server.ListenUnix(socket)
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	for _, c := range []struct {
		exit int
		code string
		args []string
	}{
		{clierr.ExitUsage, "usage", []string{"--token-file", ""}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--read-token-file", token}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--url", "example.com/jobs"}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--url", "https://example.com/v1/"}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--url", "https://example.com/", "--metrics-open"}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--unix", ""}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--unix", "s", "--metrics-open"}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "extra"}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--max-connections", "1"}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--max-connections", "65537"}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--listen", "0.0.0.0:7340"}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--listen", "localhost:7340"}},
		{clierr.ExitUsage, "usage", []string{"--token-file", token, "--unix", open}},
		{clierr.ExitIO, "io", []string{"--token-file", open}},
		{clierr.ExitIO, "io", []string{"--token-file", token, "--listen", taken.Addr().String()}},
		{clierr.ExitIO, "io", []string{"--token-file", token, "--unix", socket}},
		{clierr.ExitIO, "io", []string{"--token-file", filepath.Join(token, "none")}},
	} {
		s.Refused(c.exit, c.code, append([]string{"serve"}, c.args...)...)
	}
	for _, at := range [][]string{{"--listen", taken.Addr().String()}, {"--unix", socket}} {
		if got := s.Run(append([]string{"serve", "--token-file", token}, at...)...); !strings.Contains(got.Err, "--listen") {
			t.Errorf("%q: %q", at, got.Err)
		}
	}
	if got := s.Run("serve", "--token-file", open); strings.Count(got.Err, open) != 1 {
		t.Errorf("a token that others can read: %q", got.Err)
	}
}

// The link comes through the socket, and leads to the address of --url.
func TestLogin(t *testing.T) {
	s := clitest.NewStore(t)
	socket := filepath.Join(t.TempDir(), "s")
	readToken := filepath.Join(t.TempDir(), "read")
	server, end := startServer(s, "--unix", socket, "--read-token-file", readToken, "--url", "https://example.com/jobs")
	for want, args := range map[string][]string{
		`"read_only":false`: {"--token-file", server.TokenFile},
		`"read_only":true`:  {"--token-file", server.TokenFile, "--read-only"},
		`"read_only":true,`: {"--token-file", readToken},
	} {
		link := s.Must(append([]string{"login", "--unix", socket}, args...)...)
		secret, ok := strings.CutPrefix(strings.TrimSpace(link), "https://example.com/jobs/#login=")
		if !ok {
			t.Fatalf("login printed %q", link)
		}
		browser := *server
		browser.Token, browser.Session = "", secret
		browser.Session = clitest.Decode[struct {
			Session string `json:"session"`
		}](t, browser.Request("/session/open", " ")).Session
		if got := browser.Request("/v1/status", ""); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", args, got, want)
		}
	}
	end()
	s.Refused(clierr.ExitIO, "io", "login", "--unix", socket, "--token-file", readToken)
}

func TestServersShareATokenFile(t *testing.T) {
	s := clitest.NewStore(t)
	token := filepath.Join(t.TempDir(), "token")
	if _, _, err := server.Token(token); err != nil {
		t.Fatal(err)
	}
	other, err := server.ListenUnix(token + ".sock")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	_, end := startServerWith(s, token)
	if got := end(); got.Code != clierr.ExitDone || !strings.Contains(got.Err, `"code":"socket"`) {
		t.Errorf("got %+v, want a note that there is no socket", got)
	}
}

func TestReadsWhileAWriterHoldsTheLock(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("fail", s.Claimed("mail", "a", "none").Receipt, "--error", "no")
	lock, err := os.Open(filepath.Join(s.Dir, ".fs-safe-queue-v2/.state-transfer.lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	server, end := startServer(s)
	defer end()
	for _, path := range []string{"status", "messages", "failures", "find?id=a", "message?queue=mail&id=a"} {
		if got := server.Request("/v1/"+path, ""); !strings.Contains(got, `"confirmed":false`) || !strings.Contains(got, `"mail"`) {
			t.Errorf("%s: %s", path, got)
		}
	}
}

func TestServeCollects(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "mail", "1")
	s.Must("clear", "mail", "--yes")
	_, end := startServer(s, "--collect-every", "1h")
	for !strings.Contains(s.Must("status", "--orphans", "--json"), `"orphans":0`) {
	}
	if got := end(); got.Code != 0 || !strings.Contains(got.Err, "freed") {
		t.Errorf("serve: %+v", got)
	}
	if got := s.Run("serve", "--collect-every", "-1s"); got.Code != clierr.ExitUsage {
		t.Errorf("a negative interval: %+v", got)
	}
}
