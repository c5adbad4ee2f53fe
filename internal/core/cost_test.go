package core

import (
	"context"
	"fmt"
	"testing"

	"example.com/holdfast/queue"
)

func TestClaimOfDamagedMessagesIsLinear(t *testing.T) {
	const n = 500
	f := newFixture(t)
	for i := range n {
		f.put(i, "", 0)
		f.setPayload(i, &Payload{Object: "missing", Size: 1})
	}
	f.equal(len(must(f.Claim(ctx, "q", queue.ClaimOptions{Max: n})).Damaged), n)
	if f.maxTouched > 20*n {
		t.Errorf("touched %d records for %d messages", f.maxTouched, n)
	}
}

// steppingBackend calls step where Await would block.
type steppingBackend struct {
	*fixture
	step func()
}

func (b steppingBackend) Await(ctx context.Context, check func(*Tx) (bool, int64)) error {
	for b.fixture.Await(ctx, check) != nil {
		b.step()
	}
	return nil
}

func TestWaitRechecksOnlyABusyQueue(t *testing.T) {
	const queues = 50
	f := newFixture(t)
	for i := range queues {
		f.is(f.Pause(ctx, fmt.Sprint("idle", i), queue.PauseOptions{}), nil)
	}
	f.put("a", "", 0)
	steps := []func(){
		func() {},
		func() {
			f.equal(f.tables.touched, 2) // the copy marker and the queue
			must(f.Enqueue(ctx, "r", message("b", "", 0)))
			f.is(f.Ack(ctx, f.load("a")), nil)
		},
		func() { must(f.Clear(ctx, "r", queue.ClearOptions{})) },
	}
	s := NewStore(steppingBackend{f, func() {
		steps[0]()
		steps = steps[1:]
	}}, 0, 0)
	f.equal(len(must(s.Wait(ctx, queue.WaitOptions{})).Queues), queues+2)
	f.equal(len(steps), 0)
}

// Half of the failures have one ID, and the others are newer.
func TestFailuresAreFoundWithoutAScan(t *testing.T) {
	const n = 300
	f := newFixture(t)
	var refs []queue.Ref
	for i := range 2 * n {
		id := fmt.Sprint("other", i)
		if i < n {
			id = "same"
		}
		f.put(id, "", 0)
		r := f.load(id)
		must(f.Retry(ctx, r, queue.RetryOptions{MaxFailures: 1}))
		refs = append(refs, r.Ref())
	}
	f.put("other300", "", 0)
	f.is(f.Ack(ctx, f.load("other300")), nil)
	touchesAtMost := func(limit int, what string, err error) {
		t.Helper()
		f.is(err, nil)
		if f.tables.touched > limit {
			t.Errorf("%s touched %d records, want at most %d", what, f.tables.touched, limit)
		}
	}

	const byID = 3 * recentFailures
	touchesAtMost(10, "Show of the oldest failure", errOf(f.Show(ctx, refs[0])))
	touchesAtMost(byID, "Show of an ID that has completed since", errOf(f.Show(ctx, queue.Ref{Queue: "q", ID: "other300"})))
	f.is(errOf(f.Show(ctx, queue.Ref{Queue: "q", ID: "missing"})), queue.ErrNotFound)
	touchesAtMost(byID, "Show of a missing ID", nil)
	f.equal(len(must(f.List(ctx, "", queue.ListOptions{FailedName: "same"})).Entries), 1)
	touchesAtMost(10, "List by failed name", nil)

	changes := []queue.Change{queue.ReprocessChange{Ref: refs[0]}}
	for _, ref := range refs[1:100] {
		changes = append(changes, queue.PurgeChange{Ref: ref})
	}
	for _, ref := range refs[n:] {
		changes = append(changes, queue.ReprocessChange{Ref: ref})
	}
	touchesAtMost(40*len(changes), "an Update by generation", errOf(f.Update(ctx, changes...)))
	for range n - 100 {
		touchesAtMost(byID, "Purge by ID", f.Purge(ctx, queue.Ref{Queue: "q", ID: "same"}))
	}
	f.equal(f.counts().Failed, int64(0))
}
