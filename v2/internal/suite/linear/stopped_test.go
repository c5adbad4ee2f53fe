//go:build unix

package linear

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// linStop sends SIGSTOP and waits for the process to stop.
func linStop(t testing.TB, p *linProcess) {
	mustDo(t, p.Cmd.Process.Signal(unix.SIGSTOP))
	storetest.AwaitStopped(t, p.Cmd.Process.Pid)
}

// A suspended holder keeps its leases until their deadlines or its death.
func TestStoppedHolderKeepsItsLeases(t *testing.T) {
	t.Parallel()
	s, dir := storetest.New(t, nil)
	m := &history.Model{RealClock: true}
	p := startCalls(t, dir, "stopped")
	worker := p.caller(0, history.Mix{})
	recorded := func(make func(st history.Step) (history.Result, error)) func(st history.Step) history.Result {
		return func(st history.Step) history.Result {
			t.Helper()
			a, err := make(st)
			if err != nil {
				t.Fatalf("%+v: %v", st, err)
			}
			if want, ok := m.Apply(st, &a); !ok {
				t.Fatalf("%s\nreturned %s\nwant %s", storetest.JSONOf(st), storetest.JSONOf(a), storetest.JSONOf(want))
			}
			return a
		}
	}
	ours := recorded(func(st history.Step) (history.Result, error) { return history.Perform(t.Context(), s, st) })
	workerCall := recorded(func(st history.Step) (history.Result, error) { return worker.Make(t.Context(), st) })
	reap := history.Step{Op: history.Reap}

	ours(history.Step{Op: history.Enqueue, Queue: "mail", IDs: []string{"a", "b", "c", "d"}})
	ours(history.Step{Op: history.Enqueue, Queue: "post", IDs: []string{"e"}})
	claimed := workerCall(history.Step{Op: history.Claim, Queue: "mail", N: 2, Holder: p.name, Lease: time.Hour})
	workerCall(history.Step{Op: history.Claim, Queue: "mail", Holder: p.name})
	workerCall(history.Step{Op: history.Claim, Queue: "mail"}) // without a holder
	workerCall(history.Step{Op: history.Claim, Queue: "post", Holder: p.name})
	receipts := claimed.Receipts()

	linStop(t, p)
	if a := ours(reap); a.Reaped != nil {
		t.Fatalf("a stopped holder lost %+v", a.Reaped)
	}
	for _, id := range []string{"a", "c"} { // with a deadline, and without
		ours(history.Step{Op: history.Load, Queue: "mail", IDs: []string{id}, Holder: "ours"}) // refused
	}
	ours(history.Step{Op: history.Claim, Queue: "mail", N: 9}) // nothing is due

	mustDo(t, unix.Kill(p.Cmd.Process.Pid, unix.SIGCONT))
	workerCall(history.Step{Op: history.Extend, Receipt: receipts[0], Lease: time.Hour})
	workerCall(history.Step{Op: history.Ack, Receipt: receipts[1]})

	linStop(t, p)
	if a := ours(reap); a.Reaped != nil {
		t.Fatalf("a stopped holder lost %+v", a.Reaped)
	}
	// Deadlines apply even if the holder is alive.
	late, err := holdfast.Open(t.Context(), dir, storetest.Options(seam.Options{Clock: linLater{seam.SystemClock{}, 2 * time.Hour}}))
	mustDo(t, err)
	defer late.Close()
	if got, err := late.Reap(t.Context(), queue.ReapOptions{}); err != nil || len(got) != 1 || got[0].ID != "a" || got[0].Cause != queue.ReapedByDeadline {
		t.Fatalf("two hours later: %+v %v", got, err)
	}
	// The model has no clock, so record this as a reap by receipt.
	if _, ok := m.Apply(history.Step{Op: history.Reap, Receipt: receipts[0]}, &history.Result{
		Reaped: []history.Reaped{{Queue: "mail", ID: "a", Attempt: 1, Cause: queue.ReapedByOperator, Expiries: 1}},
	}); !ok {
		t.Fatal("the model had not leased it")
	}

	mustDo(t, second(p.die()))
	m.Apply(history.Step{Op: history.Die, Holder: p.name}, nil)
	if a := ours(reap); len(a.Reaped) != 2 {
		t.Fatalf("reaped %+v from a dead holder, want c and e", a.Reaped)
	}
	ours(reap)
	// An expired receipt stays valid until the next claim.
	ours(history.Step{Op: history.Ack, Receipt: receipts[0]})
	ours(history.Step{Op: history.Claim, Queue: "mail", N: 9})
	storetest.MatchModel(t, m, s, []string{"mail", "post"}, nil)
}

// linLater runs ahead of another clock.
type linLater struct {
	seam.Clock
	by time.Duration
}

func (c linLater) Now() core.Instant {
	now := c.Clock.Now()
	now.Wall, now.Boot = now.Wall.Add(c.by), now.Boot+c.by
	return now
}
