//go:build unix

package session_test

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// An uncertainStore reports every commit as uncertain, with a chosen outcome.
type uncertainStore struct {
	session.FileStore
	happened bool
	refused  error
}

func (f *uncertainStore) ID() string   { return "s" }
func (f *uncertainStore) Close() error { return nil }

func (f *uncertainStore) Resolve(context.Context, *queue.UncertainError) (bool, error) {
	return f.happened, nil
}

func (f *uncertainStore) err(u queue.UncertainError) error {
	u.Err, u.Refused = syscall.EIO, f.refused
	return &u
}

func (f *uncertainStore) Retry(_ context.Context, r queue.Receipt, o queue.RetryOptions) (queue.Returned, error) {
	back := queue.Returned{Queue: r.Queue, ID: r.ID, Attempt: 1, FailedName: "m~g"}
	return queue.Returned{}, f.err(queue.UncertainError{Result: back})
}

func (f *uncertainStore) Cancel(context.Context, queue.Ref) (bool, error) {
	return false, f.err(queue.UncertainError{Result: true})
}

func (f *uncertainStore) Configure(context.Context, string, queue.ConfigureOptions) error {
	return f.err(queue.UncertainError{})
}

func (f *uncertainStore) RunPeriodic(context.Context, string, string) (queue.Enqueued, error) {
	return queue.Enqueued{}, f.err(queue.UncertainError{Result: queue.Enqueued{Queue: "chat", ID: "m"}})
}

func (f *uncertainStore) DeletePeriodic(context.Context, string, string) error {
	return f.err(queue.UncertainError{})
}

func (f *uncertainStore) SetPeriodic(context.Context, queue.Periodic) (time.Time, error) {
	return time.Time{}, f.err(queue.UncertainError{Result: time.Time{}})
}

func (f *uncertainStore) Fail(_ context.Context, r queue.Receipt, o queue.FailOptions) (string, error) {
	return "", f.err(queue.UncertainError{Result: "kept"})
}

func (f *uncertainStore) Reap(_ context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	back := []queue.Returned{{Queue: "chat", ID: "m", Attempt: 2, Cause: queue.ReapedByWorkerDeath, Expiries: 2}}
	if o.Receipt != nil {
		back = []queue.Returned{{Queue: "chat", ID: "m", Attempt: 1, Cause: queue.ReapedByOperator, Expiries: 10, FailedName: "m"}}
	}
	return nil, f.err(queue.UncertainError{Result: back})
}

func (f *uncertainStore) List(ctx context.Context, name string, o queue.ListOptions) (queue.Page, error) {
	if o.State != queue.Failed {
		return f.FileStore.List(ctx, name, o)
	}
	return queue.Page{Entries: []queue.Entry{{FailedName: "m", Queue: "chat", ID: "m"}}}, nil
}

func (f *uncertainStore) Pause(context.Context, string, queue.PauseOptions) error {
	return f.err(queue.UncertainError{})
}

func (f *uncertainStore) Update(context.Context, ...queue.Change) ([]queue.Applied, error) {
	applied := queue.Applied{Deadline: time.Unix(4e9, 0), Flow: []queue.Enqueued{{Queue: "chat", ID: "m"}}}
	return nil, f.err(queue.UncertainError{Result: []queue.Applied{applied}})
}

// A resolved commit produces the same output as a normal one.
func TestUncertainChangeIsResolved(t *testing.T) {
	const r = "s:chat:m:g.0:1"
	until := display.Time(time.Unix(4e9, 0))
	for _, try := range []struct{ args, want string }{
		{"ack " + r, "completed chat m\n"},
		{"release " + r, "released chat m\n"},
		{"retry --delay=0s " + r, "failed chat m as m~g\n"},
		{"extend " + r, "extended chat m until " + until + "\n"},
		{"fail " + r + " --error x", "failed chat m as kept\n"},
		{"reap", "reaped chat m:"},
		{"reap --receipt " + r, "failed chat m:"},
		{"reprocess chat m", "reprocessed chat m\n"},
		{"pause chat", "paused chat\n"},
		{"set --queue chat failed_namespace=x rate=1/s", "failed_namespace=x\nretention=0s\nmax_pending=0\nconcurrency=0\nrate=1/1s\ngroup_concurrency=0\ngroup_rate=0\n"},
		{"cancel chat m", "chat m: cancelling\n"},
		{"run-now chat m", "chat m: due\n"},
		{"periodic set chat p 1 --every 1s", "QUEUE  NAME  SCHEDULE  NEXT  LAST  SKIPPED  PAYLOAD\nchat   p     every 1s  -     -     0        1\n"},
		{"periodic run chat p", "enqueued chat m\n"},
		{"periodic delete chat p", "deleted chat p\n"},
		{`enqueue chat --flow {"payload":1}`, "enqueued chat m\n"},
		{"cursor chat --set 7", "set the cursor of chat to 7\n"},
	} {
		args := strings.Fields(try.args)
		t.Run(args[0], func(t *testing.T) {
			f := &uncertainStore{happened: true}
			s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(f)}
			if got := s.Must(args...); !strings.HasPrefix(got, try.want) {
				t.Errorf("committed: got %q, want %q", got, try.want)
			}
			f.refused = &queue.LostError{Queue: "chat", ID: "m", Attempt: 1, Err: queue.ErrStale}
			if got := s.Refused(clierr.ExitRefused, "stale", args...); got.Out != "" {
				t.Errorf("refused: %q", got.Out)
			}
			f.happened, f.refused = false, nil
			got := s.Refused(clierr.ExitIO, "io", args...)
			if l := clitest.Decode[session.ErrorLine](t, got.Err); got.Out != "" || !strings.Contains(l.Error, "nothing") {
				t.Errorf("not committed: %+v", got)
			}
		})
	}
}

func (f *uncertainStore) Load(_ context.Context, name, id string, _ queue.LoadOptions) (queue.Delivery, error) {
	return queue.Delivery{}, &queue.UncertainError{Refused: &queue.DamagedError{Queue: name, ID: id, FailedName: id}, Err: syscall.EIO}
}

func TestUncertainLoadReportsDamage(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(&uncertainStore{happened: true})}
	s.Refused(clierr.ExitRefused, "damaged", "load", "chat", "m")
}

// The error for a single change has no batch index.
func TestRefusedCursorHasNoBatchIndex(t *testing.T) {
	f := &refusingStore{}
	s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(f)}
	got := s.Refused(clierr.ExitRefused, "full", "cursor", "chat", "--set", "7")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); l.Error != queue.ErrFull.Error() || l.Queue != "chat" {
		t.Errorf("%+v", l)
	}
}

// A refusingStore refuses every Update.
type refusingStore struct{ session.FileStore }

func (f *refusingStore) Close() error { return nil }

func (f *refusingStore) Update(context.Context, ...queue.Change) ([]queue.Applied, error) {
	return nil, &queue.UpdateError{Err: queue.ErrFull}
}

// Status is needed because pause calls it first.
func (*uncertainStore) Status(context.Context, queue.StatusOptions) (queue.Status, error) {
	return queue.Status{}, nil
}

// An incompleteStore commits each change, and is interrupted in the step after it.
type incompleteStore struct{ uncertainStore }

var errIncomplete = &queue.IncompleteError{Step: "sweeping", Err: context.Canceled}

func (*incompleteStore) Cancel(context.Context, queue.Ref) (bool, error) { return true, errIncomplete }

func (*incompleteStore) Clear(context.Context, string, queue.ClearOptions) (uint64, error) {
	return 7, errIncomplete
}

func (*incompleteStore) DeleteQueue(context.Context, string) (uint64, error) { return 7, errIncomplete }

func (*incompleteStore) Configure(context.Context, string, queue.ConfigureOptions) error {
	return errIncomplete
}

func (*incompleteStore) Reap(context.Context, queue.ReapOptions) ([]queue.Returned, error) {
	return []queue.Returned{{Queue: "chat", ID: "m"}}, errIncomplete
}

func TestIncompleteChangeShowsResultAndError(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(&incompleteStore{})}
	for args, want := range map[string]string{
		"cancel chat m":                  "cancelling",
		"clear chat":                     `"cleared":7`,
		"delete-queue chat":              `"deleted":7`,
		"set --queue chat concurrency=7": `"concurrency":7`,
		"reap":                           `"id":"m"`,
	} {
		if got := s.Refused(clierr.ExitIO, "incomplete", strings.Fields(args)...); !strings.Contains(got.Out, want) {
			t.Errorf("%s: got %+v, want %s", args, got, want)
		}
	}
}
