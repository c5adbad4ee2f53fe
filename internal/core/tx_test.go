package core

import (
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest/byname"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

func TestEveryReadErrorRollsBack(t *testing.T) {
	f := newFixture(t)
	r := f.populate()
	f.populateNotes()
	f.advance(time.Hour)
	for _, call := range []func() error{
		f.check,
		func() error { return errOf(f.Status(ctx, queue.StatusOptions{})) },
		func() error { return errOf(f.List(ctx, "q", queue.ListOptions{})) },
		func() error { return errOf(f.ListFailed(ctx, queue.FailedFilter{Queue: "q"}, queue.ListOptions{})) },
		func() error {
			return f.write(func(tx *Tx) error { return errOf(tx.reap(must(validate.ReapOptions(queue.ReapOptions{})))) })
		},
		f.reap, // only sweeps
		func() error { return errOf(f.Children(ctx, queue.Ref{Queue: "q", ID: "parent"})) },
		func() error { return byname.Reprocess(ctx, f, "lost", queue.ReprocessOptions{}) },
		func() error { return errOf(f.Update(ctx, queue.CancelChange{Ref: queue.Ref{Queue: "q", ID: "live"}})) },
		func() error {
			return errOf(f.EnqueueBatch(ctx, "q", []queue.Message{message("new", "k", 0), message("head", "", 0)}))
		},
		func() error {
			return errOf(f.Update(ctx,
				queue.ExtendChange{Receipt: r}, queue.FailChange{Receipt: r}, queue.ReprocessChange{FailedName: "failed"},
				queue.ClaimChange{Queue: "q", Options: queue.ClaimOptions{Max: 3}}))
		},
		func() error { return errOf(f.DeleteQueue(ctx, "q")) },
	} {
		before := f.records()
		for n := 1; ; n++ {
			f.tables.failRead = n
			err := call()
			if f.tables.failRead > 0 { // the call needs fewer than n reads
				f.is(err, nil)
				break
			}
			f.is(err, errInjected)
			f.equal(f.records(), before)
		}
	}
	f.tables.failRead = 0
}

func TestRefusalKeepsEarlierOperationsOfTheTransaction(t *testing.T) {
	f := newFixture(t)
	tx := f.tx
	for i, result := range []error{nil, errInjected, nil} {
		f.is(tx.Update(func(tx *Tx) error {
			must(tx.enqueue("q", message(i, "k", 0), Meta{}))
			return result
		}), result)
	}
	f.equal(f.counts(), Counts{Ready: 1, Blocked: 1})
}
