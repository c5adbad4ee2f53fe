package core

import (
	"context"
	"fmt"
	"testing"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

func TestInterruptedRemoval(t *testing.T) {
	const n = removeStep * 3 / 5 // messages per state
	for removal, left := range map[Removal]Counts{
		clearPending: {Processing: n, Failed: n}, clearAll: {Failed: n}, deleteQueue: {},
	} {
		t.Run(string(removal), func(t *testing.T) {
			for steps, interrupted := 1, true; interrupted; steps++ {
				f := newFixture(t)
				var r queue.Receipt
				for i := range n {
					f.putFailed(i)
					f.put(i, "", 0)
					r = f.load(i)
					f.put(i, "k", 0)
					f.put(n+i, fmt.Sprint(i), 0)
					f.put(2*n+i, "k", time.Second)
				}
				f.advance(time.Second)
				f.failWrite = steps + 1
				count, err := f.remove(ctx, "q", removal)
				removed := int64(count)
				interrupted, f.failWrite = f.failWrite == 0, 0
				if interrupted {
					f.isIncomplete(err)
				} else {
					f.is(err, nil)
				}
				f.equal(removed, 5*n-left.Processing-left.Failed)
				f.equal(interrupted, int64(steps*removeStep) <= removed)
				f.is(f.check(), nil)

				// Reads already show the final result.
				status := f.status()
				f.equal(f.counts(), left)
				f.equal(len(must(f.List(ctx, "q", queue.ListOptions{State: queue.Live, Limit: rules.MaxClaim})).Entries), int(left.Processing))
				f.equal(len(must(f.List(ctx, "", queue.ListOptions{Namespace: new(""), Limit: rules.MaxClaim})).Entries), int(left.Failed))
				f.equal(errOf(f.Show(ctx, queue.Ref{Queue: "q", ID: "99"})) == nil, left.Failed > 0)
				f.equal(len(must(f.Peek(ctx, "q", 1))), 0)
				f.is(errOf(f.Show(ctx, queue.Ref{Queue: "q", ID: fmt.Sprint(2*n - 1)})), queue.ErrNotFound)
				f.is(f.WaitDue(ctx), context.DeadlineExceeded)

				// The next change finishes the removal and is not caught by it.
				f.put("new", "k", 0)
				status.Pending, status.Ready = 1, 1
				status.Counters.Enqueued++
				f.equal(f.status(), status)
				f.equal(f.Ack(ctx, r) == nil, left.Processing > 0)
			}
		})
	}
}

// Removing one generation of an ID can change the state of the other.
func TestClearRemovesBothGenerations(t *testing.T) {
	for _, delay := range []time.Duration{0, time.Second} {
		t.Run(delay.String(), func(t *testing.T) {
			f := newFixture(t)
			f.put("head", "k", 0)
			f.put("a", "k", 0)
			f.is(f.Release(ctx, f.load("a"), queue.ReleaseOptions{Delay: delay}), nil)
			f.put("a", "", 0)
			f.advance(delay)
			f.is(errOf(f.Clear(ctx, "q", queue.ClearOptions{})), nil)
			f.equal(f.counts(), Counts{})
		})
	}
}

func TestInterruptedDeletionFreesFailedNames(t *testing.T) {
	f := newFixture(t)
	f.putFailed("a")
	for i := range removeStep {
		f.put(i, "", 0)
	}
	f.failWrite = 2
	f.isIncomplete(errOf(f.DeleteQueue(ctx, "q")))
	must(f.Enqueue(ctx, "other", message("a", "", 0)))
	d := must(f.Load(ctx, "other", "a", queue.LoadOptions{}))
	f.is(errOf(f.Fail(ctx, d.Receipt, queue.FailOptions{})), nil)
}

func TestReapFinishesAnInterruptedDeletion(t *testing.T) {
	f := newFixture(t)
	for i := range 2 * removeStep {
		f.put(i, "", 0)
	}
	f.failWrite = 2
	f.isIncomplete(errOf(f.DeleteQueue(ctx, "q")))
	removing := func() (n int) {
		f.is(f.Run(ctx, &Op{Apply: func(tx *Tx) error {
			n = len(tx.Removing())
			return nil
		}}), nil)
		return n
	}
	f.equal(removing(), 1)
	must(f.Reap(ctx, queue.ReapOptions{}))
	f.equal(removing(), 0)
}
