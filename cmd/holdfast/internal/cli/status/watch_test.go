//go:build unix

package status

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/enqueue"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// A replayStore returns a series of statuses and then cancels the command.
type replayStore struct {
	session.FileStore
	statuses []filestore.Inspection
	end      error // returned at the end; nil cancels instead
	stop     context.CancelFunc
	calls    []filestore.InspectOptions
}

func (r *replayStore) Close() error { return nil }

func (r *replayStore) List(context.Context, string, queue.ListOptions) (queue.Page, error) {
	return queue.Page{Entries: []queue.Entry{{EnqueuedAt: time.Unix(100, 0)}}, Next: "more"}, nil
}

func (r *replayStore) Inspect(ctx context.Context, o filestore.InspectOptions) (filestore.Inspection, error) {
	r.calls = append(r.calls, o)
	if len(r.statuses) == 0 {
		if r.end == nil {
			r.stop()
			return filestore.Inspection{}, ctx.Err()
		}
		return filestore.Inspection{}, r.end
	}
	st := r.statuses[0]
	r.statuses = r.statuses[1:]
	return st, nil
}

func statusAt(revision, ready, scheduled uint64) filestore.Inspection {
	return filestore.Inspection{Orphans: -1, Status: queue.Status{Revision: revision, Confirmed: true, Queues: map[string]queue.QueueStatus{
		"chat": {Pending: ready + scheduled, Ready: ready, Scheduled: scheduled, Counters: queue.Counters{Enqueued: 1, Completed: 1 - ready - scheduled}},
	}}}
}

// A watchRun records one run of status --watch. Its clock advances one second
// per refresh.
type watchRun struct {
	r         *replayStore
	code      int
	out, errs bytes.Buffer
}

func watchOver(t *testing.T, frames []filestore.Inspection, end error, tty bool, env map[string]string, width, height int, args ...string) *watchRun {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	run := &watchRun{r: &replayStore{statuses: frames, stop: stop, end: end}}
	sess := session.New(strings.NewReader(""), &run.out, &run.errs)
	sess.Engine = *clitest.EngineFor(run.r)
	sess.IsTerminal = func(any) bool { return tty }
	sess.Env = func(name string) string { return env[name] }
	sess.TerminalSize = func(any) (int, int) { return width, height }
	clock := time.Unix(160, 0)
	sess.Now = func() time.Time { clock = clock.Add(time.Second); return clock }
	sess.After = func(d time.Duration) <-chan time.Time {
		if d != 300*time.Millisecond {
			t.Errorf("unexpected refresh interval %v", d)
		}
		now := make(chan time.Time, 1)
		now <- time.Time{}
		return now
	}
	run.code = clitest.Run(ctx, sess, append([]string{"--dir", "/fake", "status", "chat", "--watch", "--interval", "300ms"}, args...))
	return run
}

var watchFrames = []filestore.Inspection{statusAt(7, 0, 1), statusAt(7, 0, 1), statusAt(7, 1, 0), statusAt(7, 1, 0), statusAt(8, 0, 0), statusAt(8, 0, 0), statusAt(8, 0, 0)}

func TestStatusWatch(t *testing.T) {
	for _, try := range []struct {
		name string
		args []string
		end  error
		exit int
		want string // revision, scheduled, ready and messages out per second
	}{
		{"text", nil, nil, clierr.ExitDone, "7 1 0 - | 7 0 1 0 | 8 0 0 1.0 | 8 0 0 0 |"},
		{"json", []string{"--json"}, nil, clierr.ExitDone, "7 1 0 - | 7 0 1 0 | 8 0 0 1.0 | 8 0 0 0 |"},
		{"error", []string{"--json"}, errors.New("injected error"), clierr.ExitIO, "7 1 0 - | 7 0 1 0 | 8 0 0 1.0 | 8 0 0 0 |"},
	} {
		t.Run(try.name, func(t *testing.T) {
			run := watchOver(t, watchFrames, try.end, false, nil, 20, 5, try.args...)
			if run.code != try.exit || (run.errs.Len() > 0) != (try.end != nil) {
				t.Errorf("exit %d, %s", run.code, run.errs.String())
			}
			if len(run.r.calls) != len(watchFrames)+1 || len(run.r.calls[0].Queues) != 1 || run.r.calls[0].Orphans {
				t.Errorf("status calls: %+v", run.r.calls)
			}
			shown := ""
			for i, l := range clitest.Lines(run.out.String()) {
				if try.args == nil {
					f := strings.Fields(l) // date, time, zone, revision, queue, ready, scheduled, ...
					if i > 0 {
						shown += fmt.Sprintln(f[3], f[6], f[5], f[12], "|")
					}
					continue
				}
				line := clitest.Decode[watchLine](t, l)
				q := line.Queues["chat"]
				shown += fmt.Sprintln(line.Revision, q.Scheduled, q.Ready, rateText(line.Watch["chat"].Out), "|")
				if oldest := line.Watch["chat"].Oldest; (oldest == nil) != (q.Unacked == 0) {
					t.Errorf("unexpected oldest time %v: %s", oldest, l)
				}
			}
			if shown = strings.Join(strings.Fields(shown), " "); shown != try.want {
				t.Errorf("shown %q, want %q:\n%s", shown, try.want, run.out.String())
			}
			if strings.Contains(run.out.String(), "\x1b") {
				t.Errorf("escape sequences in non-terminal output: %q", run.out.String())
			}
		})
	}
}

// On a terminal, the screen is cleared once and the table is redrawn to fit.
func TestStatusWatchOnATerminal(t *testing.T) {
	run := watchOver(t, watchFrames[:2], nil, true, nil, 80, 24)
	want := "\x1b[2J\x1b[H" + display.Time(time.Unix(161, 0)) + ", revision 7\x1b[K\n" +
		"\x1b[1mQUEUE  READY  SCHEDULED  BLOCKED  PROCESSING  FAILED  OLDEST  IN/S  OUT/S\x1b[0m\x1b[K\n" +
		"chat       0          1        0           0       0     61s     -      -\x1b[K\n\x1b[J" +
		"\x1b[H" + display.Time(time.Unix(162, 0)) + ", revision 7\x1b[K\n" +
		"\x1b[1mQUEUE  READY  SCHEDULED  BLOCKED  PROCESSING  FAILED  OLDEST  IN/S  OUT/S\x1b[0m\x1b[K\n" +
		"chat       0          1        0           0       0     62s     0      0\x1b[K\n\x1b[J"
	if got := run.out.String(); got != want {
		t.Errorf("%q\nwant\n%q", got, want)
	}

	long := statusAt(9, 5, 0)
	for _, name := range []string{"a/very-long-name-of-a-queue-that-does-not-fit", "b", "c", "d", "e"} {
		q := long.Queues["chat"]
		q.Paused = true
		long.Queues[name] = q
	}
	long.Confirmed, long.Owner = false, &holdfast.Owner{Token: "x", PID: 42, Host: "phone\x1b]0;evil\a", Since: time.Unix(1, 0)}
	run = watchOver(t, []filestore.Inspection{long}, nil, true, map[string]string{"NO_COLOR": "1"}, 40, 7)
	text := ansi.Strip(run.out.String())
	if got := clitest.Lines(text); len(got) > 6 || !strings.HasPrefix(got[1], "unconfirmed") || got[len(got)-1] != "… 4 more queues" {
		t.Errorf("in 40x7: %q", got)
	}
	for _, l := range clitest.Lines(text) {
		if ansi.StringWidth(l) > 40 {
			t.Errorf("%d cells: %q", ansi.StringWidth(l), l)
		}
	}
	if out := run.out.String(); strings.Contains(out, "\x1b[31m") || strings.Contains(out, "evil\a") || !strings.Contains(out, "…") {
		t.Errorf("%q", out)
	}
}

func TestStatusWatchSeesCommits(t *testing.T) {
	s := clitest.NewStore(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	wrote := make(chan string, 10)
	sess := session.New(strings.NewReader(""), chanWriter(wrote), &bytes.Buffer{})
	sess.Env = func(string) string { return "" }
	tick := make(chan time.Time)
	sess.After = func(time.Duration) <-chan time.Time { return tick }
	clock := time.Unix(0, 0)
	sess.Now = func() time.Time { clock = clock.Add(2 * time.Second); return clock }
	code := make(chan int)
	go func() { code <- clitest.Run(ctx, sess, []string{"--dir", s.Dir, "status", "--watch", "--json"}) }()
	last := clitest.Decode[watchLine](t, <-wrote)
	for i := range 3 {
		e := clitest.Decode[enqueue.EnqueuedLine](t, s.Must("enqueue", "chat", "1", "--json"))
		tick <- time.Time{}
		st := clitest.Decode[watchLine](t, <-wrote)
		if st.Revision != e.Revision || st.Revision <= last.Revision || st.Queues["chat"].Ready != uint64(i+1) || rateText(st.Watch["chat"].In) != "0.5" {
			t.Errorf("after an enqueue at %d: %+v", e.Revision, st)
		}
		last = st
	}
	tick <- time.Time{}
	if st := clitest.Decode[watchLine](t, <-wrote); rateText(st.Watch["chat"].In) != "0" {
		t.Errorf("when idle: %+v", st)
	}
	tick <- time.Time{} // nothing new
	tick <- time.Time{}
	interrupt()
	if got := <-code; got != clierr.ExitDone || len(wrote) != 0 {
		t.Errorf("exit %d, %d more written", got, len(wrote))
	}
}

// A chanWriter passes on what is written to it.
type chanWriter chan string

func (s chanWriter) Write(p []byte) (int, error) {
	s <- string(p)
	return len(p), nil
}
