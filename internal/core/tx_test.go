package core

import (
	"math/rand/v2"
	"testing"
	"time"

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
		func() error { return errOf(f.List(ctx, "q", queue.ListOptions{State: queue.Live})) },
		func() error { return errOf(f.List(ctx, "q", queue.ListOptions{Namespace: new("")})) },
		func() error {
			return f.write(func(tx *Tx) error { return errOf(tx.reap(must(validate.ReapOptions(queue.ReapOptions{})), true)) })
		},
		f.reap, // only sweeps
		func() error { return errOf(f.Children(ctx, queue.Ref{Queue: "q", ID: "parent"})) },
		func() error { return f.Reprocess(ctx, queue.Ref{Queue: "q", ID: "lost"}) },
		func() error { return errOf(f.Update(ctx, queue.CancelChange{Ref: queue.Ref{Queue: "q", ID: "live"}})) },
		func() error {
			return errOf(f.EnqueueBatch(ctx, "q", []queue.Message{message("new", "k", 0), message("head", "", 0)}))
		},
		func() error {
			return errOf(f.Update(ctx,
				queue.ExtendChange{Receipt: r}, queue.FailChange{Receipt: r}, queue.ReprocessChange{Ref: queue.Ref{Queue: "q", ID: "failed"}},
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

// The same random operations leave the same records with and without buffering.
func TestUpdateBufferedEqualsUpdate(t *testing.T) {
	run := func(seed uint64, update func(*Tx, func(*Tx) error) error) (f *fixture, seen []Queue) {
		f = newFixture(t)
		tx := f.tx
		random := rand.New(rand.NewPCG(seed, 0))
		for i := range 100 {
			name := []string{"q", "r"}[random.IntN(2)]
			kind := random.IntN(8)
			result := []error{nil, nil, nil, errInjected}[random.IntN(4)]
			op := func(tx *Tx) error {
				switch kind {
				case 0:
					tx.writable(name).Removal = deleteQueue
					tx.queue(name).continueRemoval()
				case 1:
					for _, q := range tx.selectQueues(nil) {
						seen = append(seen, q.Queue)
					}
				case 2, 3:
					tx.claim(name, queue.ClaimOptions{Max: 1})
				default:
					must(tx.enqueue(name, message(i, "", 0), Meta{}))
				}
				return result
			}
			if random.IntN(20) == 0 {
				f.is(tx.View(op), result)
			} else {
				f.is(update(&tx, op), result)
			}
		}
		tx.Flush()
		return f, seen
	}
	for seed := range uint64(20) {
		direct, want := run(seed, (*Tx).Update)
		buffered, got := run(seed, (*Tx).UpdateBuffered)
		buffered.equal(got, want)
		buffered.equal(buffered.records(), direct.records())
	}
}
