package worker

import (
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// reap starts a Reap call at startup and every ReapEvery. It waits for any due
// renewal, so that the worker does not reap its own leases.
func (w *worker) reap() bool {
	if w.phase != running || !w.reapBegan.IsZero() || !w.due(w.reapAt) || !w.due(w.reaping.after) || w.renewalDue() {
		return false
	}
	o := w.reapSets()[w.reapSet]
	w.reapBegan = w.now
	w.beginSide("reap", func() func() {
		returned, err := w.store.Reap(w.claimCtx, o)
		var u *queue.UncertainError
		if !errors.As(err, &u) {
			return func() { w.reaped(o, returned, err) }
		}
		original := err
		committed, err := w.resolve(u, err)
		if committed {
			returned = u.Returned
			err = u.Refused
		}
		return func() {
			w.emit(Event{Kind: eventUncertain, Op: "reap", Err: original}, "")
			w.reaped(o, returned, err)
		}
	})
	return w.awaitsReap()
}

// maxReapWait is how long other calls wait for a Reap. Ending leases is its
// first commit, but the sweep that follows can take any time.
const maxReapWait = 100 * time.Millisecond

func (w *worker) awaitsReap() bool {
	return !w.reapBegan.IsZero() && !w.due(w.reapBegan.Add(min(maxReapWait, w.lease/10)))
}

// reapSets groups the queues by MaxExpiries, one Reap call per group.
func (w *worker) reapSets() []queue.ReapOptions {
	var sets []queue.ReapOptions
next:
	for _, s := range w.sources {
		for i := range sets {
			if sets[i].MaxExpiries == s.o.Retry.MaxExpiries {
				sets[i].Queues = append(sets[i].Queues, s.name)
				continue next
			}
		}
		sets = append(sets, queue.ReapOptions{
			Queues: []string{s.name}, Limit: rules.DefaultReapLimit, MaxExpiries: s.o.Retry.MaxExpiries,
		})
	}
	return sets
}

// reaped handles the result of a Reap call and schedules the next.
func (w *worker) reaped(o queue.ReapOptions, returned []queue.Returned, err error) {
	w.reapBegan = time.Time{}
	if err != nil {
		if cancelledBy(w.claimCtx, err) {
			return
		}
		w.failed("reap", &w.reaping, err)
		if len(w.reapSets()) > 1 {
			w.nextReap() // the error may concern only these queues
		}
		return
	}
	w.reaping.reset()
	w.delays = 0
	for _, r := range returned {
		why := errors.New(r.Cause.Describe())
		if r.Cancelled {
			why = fmt.Errorf("%w: %w", why, ErrCancelled)
		}
		w.emit(Event{
			Kind: EventReaped, Queue: r.Queue, ID: r.ID, Attempt: r.Attempt, Expiries: r.Expiries,
			FailedName: r.FailedName, Err: why,
		}, "")
		w.renewIfOwn(r)
		w.expectSuspects(r)
	}
	if len(returned) < o.Limit { // else there may be more, so reap again at once
		w.nextReap()
	}
}

// nextReap selects the next set of queues, and after the last schedules the
// next round.
func (w *worker) nextReap() {
	w.reapSet++
	if w.reapSet < len(w.reapSets()) {
		return
	}
	w.reapSet = 0
	if w.untilIdle != nil {
		w.untilIdle.reaped = true
	}
	spread := w.o.ReapEvery / 10
	// Keep a postponement from during the call.
	if next := w.now.Add(w.o.ReapEvery - spread + w.o.Random(2*spread)); next.After(w.reapAt) {
		w.reapAt = next
	}
}

// renewIfOwn forces a renewal if the worker has reaped its own lease, before a
// claim can deliver the message again.
func (w *worker) renewIfOwn(r queue.Returned) {
	for _, m := range w.jobs {
		if own := m.d.Receipt; own.Queue == r.Queue && own.ID == r.ID && own.Attempt == r.Attempt {
			m.leased = m.leased.Add(-m.source.o.Lease)
		}
	}
}
