//go:build unix

package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/enqueue"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/queue"
)

func TestMachineInterface(t *testing.T) {
	s := clitest.NewStore(t)
	one := s.Must("enqueue", "chat", `{"n":1}`, "--id", "one", "--json")
	e := clitest.Decode[enqueue.EnqueuedLine](t, one)
	if want := fmt.Sprintf(`{"queue":"chat","id":"one","generation":"%s","revision":%d}`+"\n", e.Generation, e.Revision); one != want {
		t.Errorf("enqueue: got %s, want %s", one, want)
	}
	if kept := s.Must("enqueue", "chat", `{"n":2}`, "--id", "one", "--if-exists", "keep", "--json"); !strings.HasSuffix(kept, `,"kept":true,"state":"ready"}`+"\n") {
		t.Errorf("keep: %s", kept)
	}
	s.Refused(clierr.ExitRefused, "duplicate", "enqueue", "chat", `{"n":2}`, "--id", "one")
	s.Must("enqueue", "chat", `{"n":3}`, "--id", "one", "--if-exists", "replace")

	before := time.Now().Truncate(time.Millisecond)
	line := s.Must("claim", "chat", "--json", "--lease", "90s", "--label", "me")
	c := clitest.Decode[clitest.ClaimLine](t, line)
	if string(c.Payload) != `{"n":3}` || c.Attempt != 1 || c.Queue != "chat" || c.ID != "one" || c.Deadline == nil {
		t.Errorf("claim: %s", line)
	}
	if at := c.Deadline.Add(-90 * time.Second); at.Before(before) || at.After(time.Now().Add(time.Millisecond)) {
		t.Errorf("deadline %v is not 90s after the claim", c.Deadline)
	}
	want := fmt.Sprintf(`{"receipt":"%s","queue":"chat","id":"one","generation":"%s","attempt":1,"fence":%d,"deadline":"`, c.Receipt, c.Generation, c.Fence)
	if !strings.HasPrefix(line, want) {
		t.Errorf("claim: got %s, want it to begin %s", line, want)
	}
	s.Refused(clierr.ExitRefused, "leased", "load", "chat", "one")
	s.Refused(clierr.ExitNothing, "empty", "claim", "chat")
	s.Must("release", c.Receipt)
	s.Refused(clierr.ExitRefused, "stale", "ack", c.Receipt)
	c = clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "chat", "--json", "--lease", "none"))
	if c.Deadline != nil || c.Attempt != 2 {
		t.Errorf("without a deadline: %+v", c)
	}
	taken := clitest.Decode[clitest.ClaimLine](t, s.Must("load", "chat", "one", "--json"))
	s.Refused(clierr.ExitRefused, "stale", "fail", c.Receipt, "--error", "late")
	if got := s.Must("ack", taken.Receipt, "--json"); got != fmt.Sprintf(`{"receipt":"%s","queue":"chat","id":"one","result":"completed"}`+"\n", taken.Receipt) {
		t.Errorf("ack: %s", got)
	}
	s.Refused(clierr.ExitRefused, "gone", "ack", taken.Receipt)
}

func TestStatusJSON(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "a", "1")
	last := clitest.Decode[enqueue.EnqueuedLine](t, s.Must("enqueue", "b", "1", "--delay", "1h", "--json"))
	line := s.Must("status", "--json")
	st := clitest.Decode[status.Line](t, line)
	if st.Revision != last.Revision || !strings.HasPrefix(line, fmt.Sprintf(`{"revision":%d,"confirmed":true,"queues":{"a":{"pending":1,"processing":0,"unacked":1,"complete":false,`+
		`"ready":1,"scheduled":0,"blocked":0,"overdue":0,"failed":0,"paused":false,"failed_namespace":"","counters":{"enqueued":1,`, last.Revision)) ||
		!strings.HasSuffix(line, `,"orphans":-1,"orphan_bytes":-1,"owner":null}`+"\n") {
		t.Errorf("got %s", line)
	}
	if st.Queues["b"].Scheduled != 1 || st.Queues["b"].Ready != 0 {
		t.Errorf("b is not scheduled: %s", line)
	}
	unknown := clitest.Decode[status.Line](t, s.Must("status", "nobody", "--json"))
	if q := unknown.Queues["nobody"]; !q.Complete || len(unknown.Queues) != 1 {
		t.Errorf("an unknown queue: %+v", unknown)
	}
	text := s.Must("status")
	if !strings.Contains(text, "QUEUE  PENDING") {
		t.Errorf("text output: %q", text)
	}
}

func TestFailedMessages(t *testing.T) {
	s := clitest.NewStore(t)
	fail := func(id string, args ...string) clitest.Result {
		t.Helper()
		s.Must("enqueue", "chat", "1", "--id", id)
		c := clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "chat", "--json", "--lease", "none"))
		return s.Run(append([]string{"fail", c.Receipt, "--error", "no such chat"}, args...)...)
	}
	if got := fail("m"); got.Code != 0 {
		t.Fatal(got.Err)
	}
	got := fail("m", "--json")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); got.Code != clierr.ExitRefused || l.Code != "failed_exists" || l.Name != "m" {
		t.Errorf("exit %d, %s", got.Code, got.Err)
	}
	held := clitest.Decode[display.EntryLine](t, s.Must("ls", "chat", "--state", "live", "--json"))
	s.Must("fail", held.Receipt, "--error", "again", "--as", "m-2")
	s.Refused(clierr.ExitUsage, "usage", "fail", held.Receipt)

	rows := clitest.Lines(s.Must("ls", "--state", "failed", "--json"))
	if len(rows) != 2 {
		t.Fatalf("ls --state failed: %q", rows)
	}
	if e := clitest.Decode[display.EntryLine](t, rows[1]); e.FailedName != "m" || e.Error != "no such chat" || e.Queue != "chat" || !e.Confirmed || e.FailedAt == nil {
		t.Errorf("ls --state failed: %+v", e)
	}
	if got := s.Must("ls", "--state", "failed", "other", "--json"); got != "" {
		t.Errorf("ls --state failed of another queue: %q", got)
	}
	if got := s.Must("show", "chat", "m"); !strings.Contains(got, "again") {
		t.Errorf("show: %q", got)
	}
	purge := s.Run("purge", "chat", "nobody", "m", "-2", "--json")
	if purge.Code != clierr.ExitUsage { // -2 reads as a flag
		t.Errorf("purge: %+v", purge)
	}
	s.Must("purge", "--failed-name", "m")
	purge = s.Run("purge", "--json", "--", "chat", "nobody", "m", "-2")
	if purge.Code != clierr.ExitNothing || len(clitest.Lines(purge.Out)) != 1 || len(clitest.Lines(purge.Err)) != 2 { // -2 is not m-2
		t.Errorf("purge: exit %d, %q, %q", purge.Code, purge.Out, purge.Err)
	}
}

func TestListingsArePaginated(t *testing.T) {
	s := clitest.NewStore(t)
	s.MustFeed(strings.Repeat("1\n", 25), "enqueue", "chat", "--ndjson")
	if got := clitest.Lines(s.Must("ls", "chat", "--json")); len(got) != 25 {
		t.Errorf("all: %d", len(got))
	}
	first := s.Run("ls", "chat", "--limit", "10")
	_, run, ok := strings.Cut(first.Err, "run: holdfast ")
	if !ok || len(clitest.Lines(first.Out)) != 11 {
		t.Fatalf("limit: %q, %q", first.Out, first.Err)
	}
	args := strings.Fields(run)
	second := s.Run(append(args, "--json")...)
	if len(clitest.Lines(second.Out)) != 10 || second.Code != 0 {
		t.Errorf("holdfast %q: %+v", args, second)
	}
	if got := clitest.Lines(s.Must("peek", "chat", "-n", "3", "--json")); len(got) != 3 {
		t.Errorf("peek: %d", len(got))
	}
	if got := s.Must("clear", "chat", "--json"); got != `{"queue":"chat","cleared":25}`+"\n" {
		t.Errorf("clear: %s", got)
	}
	s.Refused(clierr.ExitNothing, "empty", "peek", "chat")
	if got := s.Must("ls", "chat"); got != "" {
		t.Errorf("an empty listing: %q", got)
	}
}

func TestClearAsksOnATerminalOnly(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1", "--id", "m")
	s.TTY = true
	if got := s.Feed("n\n", "clear", "chat"); got.Code != clierr.ExitRefused {
		t.Errorf("declined: %+v", got)
	}
	if got := s.Feed("y\n", "clear", "chat"); got.Code != 0 || got.Out != "removed 1 message from chat\n" {
		t.Errorf("confirmed: %+v", got)
	}
	s.Must("enqueue", "chat", "1", "--id", "m")
	s.Must("claim", "chat")
	s.Must("clear", "chat", "--yes")
	if got := clitest.Lines(s.Must("ls", "chat", "--json")); len(got) != 1 {
		t.Errorf("clear removed a processing message by default")
	}
	s.Must("clear", "chat", "--yes", "--processing")
	if got := s.Listing("chat"); got != "" {
		t.Errorf("left: %s", got)
	}
	s.TTY = false
}

func TestTwoGenerationsOfOneID(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", `"old"`, "--id", "m")
	s.Must("claim", "chat", "--lease", "none")
	newer := clitest.Decode[enqueue.EnqueuedLine](t, s.Must("enqueue", "chat", `"new"`, "--id", "m", "--if-exists", "replace", "--json"))
	rows := clitest.Lines(s.Must("show", "chat", "m", "--json"))
	if len(rows) != 2 || clitest.Decode[map[string]any](t, rows[1])["state"] != string(queue.Blocked) {
		t.Errorf("show: %q", rows)
	}
	got := s.Run("show", "chat", "m", "--payload")
	if got.Out != `"old"` || !strings.Contains(got.Err, newer.Generation) || got.Code != 0 {
		t.Errorf("show --payload: %+v", got)
	}
	if got := s.Must("show", "chat", "m", "--payload", "--generation", newer.Generation); got != `"new"` {
		t.Errorf("newer generation: %q", got)
	}
	s.Refused(clierr.ExitNothing, "not_found", "show", "chat", "m", "--generation", "none")
}

func TestUsageIsCheckedBeforeTheStore(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: "/nonexistent"}
	for _, args := range [][]string{
		{"claim", "chat", "-n", "0"}, {"claim", "chat", "--lease", "0"}, {"claim", "chat", "--lease", "soon"},
		{"claim", "chat", "-n", "2", "--payload"}, {"enqueue", "chat", "1", "--ndjson"}, {"enqueue", "chat", "1", "--file", "x"},
		{"enqueue", "chat", "--ndjson", "--id", "m"}, {"enqueue", "chat", "1", "--if-exists", "guess"},
		{"enqueue", "chat", "1", "--delay", "soon"}, {"enqueue", "chat", "1", "--delay", "-1s"}, {"enqueue", "chat", "1", "--delay", "876001h"},
		{"enqueue", "chat", "1", "--at", "1h"}, {"enqueue", "chat", "1", "--at", "2026-01-31"},
		{"completion", "cmd"}, {"peek", "chat", "-n", "-1"}, {"ack"},
		{"retry"}, {"retry", "r", "--delay", "soon"}, {"retry", "r", "--max-failures", "0"}, {"retry", "r", "--max-failures", "-1"},
		{"extend"}, {"extend", "r", "--lease", "0"}, {"release", "r", "--delay", "x"},
		{"reap", "--limit", "0"}, {"reap", "--limit", "10001"}, {"reap", "--max-expiries", "0"},
		{"reprocess", "q", "m", "--all"}, {"reprocess", "--all", "--match", "x"}, {"reprocess", "--match", ""}, {"reprocess", "m", "--all", "--queue", "q"},
		{"wait", "--timeout", "soon"}, {"outcome", "a", "m", "--timeout", "1s"}, {"outcome", "a", "m", "--wait", "--timeout", "soon"},
		{"status", "--interval", "1s"}, {"status", "--watch", "--interval", "1ms"}, {"status", "--watch", "--interval", "x"},
		{"ls", "--overdue", "--limit", "1"}, {"ls", "--overdue", "a", "b"}, {"cursor"}, {"resume"},
		{"set", "--queue", "a", "on_dead_owner=stop"}, {"set", "failed_namespace=x"},
	} {
		s.Refused(clierr.ExitUsage, "usage", args...)
	}
	s.TTY = true
	s.Refused(clierr.ExitUsage, "usage", "enqueue", "chat") // no payload, and stdin is a terminal
}

func TestVersionAndCompletion(t *testing.T) {
	s := &clitest.Runner{T: t}
	if v := clitest.Decode[versionLine](t, s.Must("version", "--json")); v.Go == "" || v.Version == "" {
		t.Errorf("%+v", v)
	}
	if got := s.Must("version"); !strings.HasPrefix(got, "holdfast ") {
		t.Errorf("%q", got)
	}
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		if got := s.Must("completion", shell); !strings.Contains(got, "holdfast") {
			t.Errorf("%s: %q", shell, got)
		}
	}
}
