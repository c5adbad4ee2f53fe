//go:build unix

package work

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unicode/utf8"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

func TestWorkPassesTheMessageToTheCommand(t *testing.T) {
	s := clitest.NewStore(t)
	const payload = "{ \"b\":9007199254740993, \"a\":1.0, \"z\":-0, \"e\":1e400, \"s\":\"<a&b>\u2028\" }"
	s.MustFeed(payload, "enqueue", "chat", "--file", "-", "--id", "m", "--key", "chat 42")
	const script = `cat; printf '\n%s\n%s\n%s\n%s\n%s\n%s\n' "$HOLDFAST_QUEUE" "$HOLDFAST_ID" "$HOLDFAST_KEY" "$HOLDFAST_ATTEMPT" "$HOLDFAST_FENCE" "$HOLDFAST_DIR"; echo "$HOLDFAST_RECEIPT"`
	got := s.RunWork("chat", "--", "/bin/sh", "-c", script)
	if got.Code != 0 {
		t.Fatalf("%+v", got)
	}
	text := clitest.Lines(got.Out)
	if want := []string{payload, "chat", "m", "chat 42", "1", "1", s.Dir}; len(text) != 8 || strings.Join(text[:7], "\n") != strings.Join(want, "\n") {
		t.Errorf("the command saw %q, want %q", text, want)
	}
	if r, err := queue.ParseReceipt(text[7]); err != nil || r.ID != "m" || r.Attempt != 1 {
		t.Errorf("the command's receipt: %v %v", r, err)
	}
	if st := clitest.Decode[status.Line](t, s.Must("status", "--json")); !st.Queues["chat"].Complete || st.Queues["chat"].Counters.Completed != 1 {
		t.Errorf("afterwards: %+v", st)
	}
}

// The exit status determines how the message is settled.
func TestWorkExitStatus(t *testing.T) {
	for _, c := range []struct {
		name, script string
		cause        string // of the failure; empty if acked
		attempts     uint64
	}{
		{"bad data", "echo no such mailbox >&2; exit 65", "exit status 65: no such mailbox", 1},
		{"bad data, silent", "exit 65", "exit status 65", 1},
		{"other exit status", "echo first >&2; echo last >&2; exit 1", "exit status 1: first\nlast", 3},
		{"a signal", "kill -9 $$", "ended by signal 9 (killed)", 3},
		{"input not read", "exec <&-; exit 0", "", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := clitest.NewStore(t)
			// An automatic failure picks another name if the ID is taken.
			s.Claimed("chat", "m", "none")
			s.Must("fail", s.Entry("chat").Receipt, "--error", "older")
			s.MustFeed(`"`+strings.Repeat("x", 1<<20)+`"`, "enqueue", "chat", "--file", "-", "--id", "m")
			if got := s.RunWork("chat", "--max-failures", "3", "--", "/bin/sh", "-c", c.script); got.Code != 0 {
				t.Fatalf("%+v", got)
			}
			rows := clitest.Lines(s.Must("ls", "--state", "failed", "--json"))
			if c.cause == "" {
				if len(rows) != 1 {
					t.Errorf("failed: %q", rows)
				}
			} else if len(rows) != 2 {
				t.Errorf("failed: %q", rows)
			} else if e := clitest.Decode[display.EntryLine](t, rows[0]); e.Error != c.cause || e.Attempts != c.attempts || !strings.HasPrefix(e.FailedName, "m~") {
				t.Errorf("failed: %+v", e)
			}
			st := chat(s)
			if st.Counters.Claimed != 1+c.attempts {
				t.Errorf("claimed %d times, want %d", st.Counters.Claimed-1, c.attempts)
			}
		})
	}
}

// An exit with 75 keeps the end of its stderr, however much came before.
func TestWorkTryLater(t *testing.T) {
	s := clitest.NewStore(t)
	s.Claimed("chat", "m", "none")
	s.Must("release", s.Entry("chat").Receipt, "--error", "by hand")
	const reason = "could not resolve host"
	s.Run("work", "chat", "--until-idle", "--", "/bin/sh", "-c", `printf '%0900d\n' 0 >&2; echo `+reason+` >&2; exit 75`)
	if shown := s.Must("show", "chat", "m"); !strings.Contains(shown, reason) || !strings.Contains(shown, "by hand") {
		t.Errorf("show does not have every reason:\n%s", shown)
	}
}

// The history keeps only the start of an error, where a progress meter would be.
func TestWorkKeepsTheReasonOfARetry(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1", "--id", "m")
	const script = `[ "$HOLDFAST_ATTEMPT" = 1 ] || exit 65; printf '%0900d\nquota exceeded\n' 0 >&2; exit 1`
	s.RunWork("chat", "--", "/bin/sh", "-c", script)
	if shown := s.Must("show", "chat", "m"); !strings.Contains(shown, "exit status 1: quota exceeded\n") {
		t.Errorf("show does not have the reason of the first attempt:\n%s", shown)
	}
}

func TestWorkKeepsTheEndOfStderr(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1", "--id", "m")
	got := s.RunWork("chat", "--", "/bin/sh", "-c", `i=0; while [ $i -lt 2000 ]; do echo "é $i"; i=$((i+1)); done >&2; exit 65`)
	if got.Code != 0 || !strings.Contains(got.Err, "é 0\n") {
		t.Fatalf("exit %d", got.Code)
	}
	e := clitest.Decode[display.EntryLine](t, s.Must("ls", "--state", "failed", "--json"))
	if len(e.Error) > rules.MaxErrorBytes || len(e.Error) < rules.MaxErrorBytes-4 || !utf8.ValidString(e.Error) ||
		!strings.HasPrefix(e.Error, "exit status 65: ") || !strings.HasSuffix(e.Error, "é 1999") {
		t.Errorf("%d bytes: %q", len(e.Error), e.Error)
	}
}

func TestWorkRefusesInvalidCommands(t *testing.T) {
	s := clitest.NewStore(t)
	dir := t.TempDir()
	plain := filepath.Join(dir, "plain")
	if err := os.WriteFile(plain, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.Env = map[string]string{"PATH": dir}
	for _, args := range [][]string{
		{"work"}, {"work", "chat"}, {"work", "chat", "--"}, {"work", "--", "/bin/sh"}, {"work", "a", "b", "--", "/bin/sh"}, {"work", "chat", "/bin/sh"},
		{"work", "chat", "--", "sh"}, {"work", "chat", "--", "plain"}, {"work", "chat", "--", plain}, {"work", "chat", "--", dir},
		{"work", "chat", "--lease", "none", "--", "/bin/sh"}, {"work", "chat", "-c", "0", "--", "/bin/sh"},
		{"work", "chat", "--max-failures", "0", "--", "/bin/sh"}, {"work", "chat", "--max-expiries", "0", "--", "/bin/sh"}, {"work", "chat", "--attempt-timeout", "-1s", "--", "/bin/sh"},
		{"work", "chat", "--until-idle", "--until-complete", "--", "/bin/sh"}, {"work", "chat", "--budget", "1s", "--", "/bin/sh"},
		{"work", "chat", "--until-idle", "--budget", "0s", "--", "/bin/sh"},
	} {
		if got := s.Run(args...); got.Code != clierr.ExitUsage {
			t.Errorf("%q: %+v", args, got)
		}
	}
	if got := s.Run("work", "a/ack", "--", "/bin/sh"); got.Code != clierr.ExitUsage {
		t.Errorf("%+v", got)
	}
}

func TestWorkLeavesOtherKinds(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1", "--id", "m", "--kind", "new")
	s.Must("enqueue", "chat", "2", "--kind", "old")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan clitest.Result)
	go func() {
		done <- s.FeedFrom(ctx, strings.NewReader(""), "work", "chat", "--kind", "old", "--max-failures", "1", "--", "/bin/sh", "-c", "cat")
	}()
	until(s, "completed", func(q wire.Queue) bool { return q.Counters.Completed >= 1 })
	stop()
	if got := <-done; got.Code != 0 || got.Out != "2" || !strings.Contains(got.Err, "kind=new") {
		t.Errorf("%+v", got)
	}
	if e := s.Entry("chat"); e.Uncounted != e.Attempts {
		t.Errorf("%+v", e)
	}
}

// A lateTickStore has a due tick that only FirePeriodic fires, as if the worker
// had been too slow to do so.
type lateTickStore struct {
	session.FileStore
	fired sync.Once
}

func (s *lateTickStore) FirePeriodic(ctx context.Context) (_ time.Duration, err error) {
	s.fired.Do(func() { _, err = s.Enqueue(ctx, "chat", queue.Message{Payload: []byte("7")}) })
	return 0, err
}

func TestWorkUntilCompleteRunsDueTicks(t *testing.T) {
	s, e := clitest.NewStore(t), session.V2Engine()
	e.Open = func(ctx context.Context, dir string, o *holdfast.Options) (session.FileStore, error) {
		inner, err := session.V2Engine().Open(ctx, dir, o)
		return &lateTickStore{FileStore: inner}, err
	}
	s.Engine = &e
	if got := s.RunWork("chat", "--", "/bin/sh", "-c", "cat"); got.Code != 0 || got.Out != "7" {
		t.Errorf("got %+v, want the output 7", got)
	}
}

// until waits for a status of the queue chat, woken by each change.
func until(s *clitest.Runner, what string, is func(q wire.Queue) bool) {
	s.T.Helper()
	ctx, cancel := context.WithTimeout(s.T.Context(), time.Minute)
	defer cancel()
	for ctx.Err() == nil {
		if is(chat(s)) {
			return
		}
	}
	s.T.Fatalf("never %s", what)
}

// A command that finishes during the drain is acked, and no other starts.
func TestWorkDrains(t *testing.T) {
	s := clitest.NewStore(t)
	fifo := s.FIFO(".go")
	s.Must("enqueue", "chat", "1", "--id", "m")
	s.Must("enqueue", "chat", "2", "--id", "next")
	cmd, out := process(s, "work", "chat", "--drain", "1h", "--", "/bin/sh", "-c", `echo started; read go <"$HOLDFAST_DIR.go"`)
	if !out.Scan() || out.Text() != "started" {
		t.Fatalf("%q", out.Text())
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	skipTo(t, out, "draining")
	unblockFIFO(t, fifo)
	if err := cmd.Wait(); err != nil {
		t.Errorf("work: %v", err)
	}
	q := chat(s)
	if q.Counters.Completed != 1 || q.Counters.Claimed != 1 || q.Pending != 1 {
		t.Errorf("%+v", q)
	}
}

// unblockFIFO waits for a reader of the FIFO and unblocks it.
func unblockFIFO(t *testing.T, fifo string) {
	t.Helper()
	f, err := os.OpenFile(fifo, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString("go\n"); err != nil {
		t.Error(err)
	}
}

// process starts the command as another process.
func process(s *clitest.Runner, args ...string) (*exec.Cmd, *bufio.Scanner) {
	s.T.Helper()
	exe, err := os.Executable()
	if err != nil {
		s.T.Fatal(err)
	}
	cmd := exec.Command(exe, append([]string{"--dir", s.Dir}, args...)...)
	cmd.Env = append(os.Environ(), clitest.AsCommand+"=1")
	out, err := cmd.StdoutPipe()
	if err != nil {
		s.T.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		s.T.Fatal(err)
	}
	s.T.Cleanup(func() {
		if cmd.ProcessState == nil {
			cmd.Process.Kill()
			cmd.Wait()
		}
	})
	return cmd, bufio.NewScanner(out)
}

func chat(s *clitest.Runner) wire.Queue {
	return clitest.Decode[status.Line](s.T, s.Must("status", "--json")).Queues["chat"]
}

// skipTo reads up to the first line that contains text.
func skipTo(t *testing.T, out *bufio.Scanner, text string) {
	t.Helper()
	for out.Scan() {
		if strings.Contains(out.Text(), text) {
			return
		}
	}
	t.Fatalf("no line contains %q", text)
}

// The command keeps its payload, its output and its claim.
func TestWorkCommandSurvivesTheWorker(t *testing.T) {
	s := clitest.NewStore(t)
	s.MustFeed(`"`+strings.Repeat("x", 200000)+`"`, "enqueue", "chat", "--file", "-")
	gate := s.FIFO(".go")
	cmd, out := process(s, "work", "chat", "--lease", "24h", "--", "/bin/sh", "-c",
		`exec 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-; echo up; read go <"$HOLDFAST_DIR.go"; echo >&2; wc -c`)
	skipTo(t, out, "up")
	cmd.Process.Kill()
	cmd.Process.Wait()
	if got := s.Run("reap"); got.Code != clierr.ExitNothing {
		t.Errorf("reap while the command runs: %+v", got)
	}
	unblockFIFO(t, gate)
	skipTo(t, out, "200002")
	clitest.Within(t, "the claim is reaped", func() bool { return s.Run("reap").Code == 0 })
}

// The second slot claims the message while the first attempt is being stopped.
func TestWorkLostLeaseDoesNotOverlap(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	gate := s.FIFO(".go")
	cmd, out := process(s, "work", "chat", "-c2", "--lease=1s", "--grace=1h", "--until-complete", "--", "/bin/sh", "-c", `
		mkdir "$HOLDFAST_DIR.first" || { [ -e "$HOLDFAST_DIR.ended" ] || exit 65; exit 0; }
		trap 'echo stopping; read go <"$HOLDFAST_DIR.go"; : >"$HOLDFAST_DIR.ended"; exit 0' TERM
		echo "$HOLDFAST_RECEIPT"; while :; do sleep 0.01; done`)
	skipTo(t, out, ":chat:")
	s.Run("release", out.Text())
	skipTo(t, out, "stopping")
	until(s, "claimed again", func(q wire.Queue) bool { return q.Counters.Claimed > 1 })
	unblockFIFO(t, gate)
	if err := cmd.Wait(); err != nil || chat(s).Counters.Completed != 1 {
		t.Errorf("%v, %+v", err, chat(s))
	}
}

func TestWorkContinuesWhileItsLogIsBlocked(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	r, w := io.Pipe()
	done := make(chan int)
	go func() {
		done <- clitest.Run(t.Context(), session.New(nil, io.Discard, w), []string{"--dir", s.Dir, "work", "chat", "-v", "--until-complete",
			"--base-delay=1ms", "--", "/bin/sh", "-c", `[ $HOLDFAST_ATTEMPT = 3 ]`})
	}()
	until(s, "completed", func(q wire.Queue) bool { return q.Counters.Completed == 1 })
	r.Close()
	<-done
}

// Three run at once: each blocks until all have started.
func TestWorkConcurrency(t *testing.T) {
	s := clitest.NewStore(t)
	ready, err := os.OpenFile(s.FIFO(".ready"), os.O_RDWR, 0) // read-write, to avoid EOF
	if err != nil {
		t.Fatal(err)
	}
	defer ready.Close()
	var gates []string
	for i := range 3 {
		id := fmt.Sprint("m", i)
		gates = append(gates, s.FIFO("."+id))
		s.Must("enqueue", "chat", "1", "--id", id)
	}
	done := make(chan clitest.Result)
	go func() {
		done <- s.RunWork("chat", "-c", "3", "--", "/bin/sh", "-c", `echo running >"$HOLDFAST_DIR.ready"; read go <"$HOLDFAST_DIR.$HOLDFAST_ID"`)
	}()
	notice := bufio.NewScanner(ready)
	for range gates {
		notice.Scan()
	}
	for _, gate := range gates {
		unblockFIFO(t, gate)
	}
	if got := <-done; got.Code != 0 {
		t.Errorf("%+v", got)
	}
}

func TestWorkEndsWhenTheStoreNeedsTheOperator(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	record := filepath.Join(s.Dir, ".fs-safe-queue-v2", ".state-transfer.lock")
	if err := os.WriteFile(record, []byte(strings.Repeat("x", 512)), 0o600); err != nil {
		t.Fatal(err)
	}
	got := s.Run("work", "chat", "--", "/bin/sh", "-c", "exit 0")
	if got.Code != clierr.ExitOperator || !strings.Contains(got.Err, "holdfast recover --dir "+s.Dir) {
		t.Errorf("%+v", got)
	}
	if got := s.RunWork("chat", "--recover", "--", "/bin/sh", "-c", "exit 0"); got.Code != 0 {
		t.Errorf("recovered: %+v", got)
	}
}

// A noInodeStore cannot create a holder file until a lease has been reaped.
type noInodeStore struct {
	session.FileStore
	expired []queue.Returned
	freed   bool
}

func (s *noInodeStore) Holder(ctx context.Context) (*os.File, error) {
	if !s.freed {
		return nil, queue.ErrFull
	}
	return s.FileStore.Holder(ctx)
}

func (s *noInodeStore) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	if s.freed {
		return s.FileStore.Reap(ctx, o)
	}
	s.freed = len(s.expired) > 0
	return s.expired, nil
}

func TestWorkReapsToStartOnAFullDisk(t *testing.T) {
	for expired, want := range []int{clierr.ExitRefused, 0} {
		s, e := clitest.NewStore(t), session.V2Engine()
		s.Must("enqueue", "chat", "1")
		e.Open = func(ctx context.Context, dir string, o *holdfast.Options) (session.FileStore, error) {
			inner, err := session.V2Engine().Open(ctx, dir, o)
			return &noInodeStore{FileStore: inner, expired: make([]queue.Returned, expired)}, err
		}
		s.Engine = &e
		if got := s.RunWork("chat", "--", "/bin/sh", "-c", ":"); got.Code != want {
			t.Errorf("%d expired leases: got %+v, want exit %d", expired, got, want)
		}
	}
}
