package worker

import (
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A reaper ends the expired leases in the worker's queues.
type reaper struct {
	*env
	renewer *renewer

	began     time.Time // of the call in progress; zero: none
	set       int       // next index into sets
	reapedAll bool      // every queue has been reaped once
	backoff   callBackoff
}

// caughtUp reports whether every queue has been reaped and no call is in progress.
func (rp *reaper) caughtUp() bool { return rp.reapedAll && rp.began.IsZero() }

// start calls Reap at startup and every ReapEvery, and reports whether other
// calls must wait for it. It waits for any due renewal, so that the worker does
// not reap its own leases.
func (rp *reaper) start() bool {
	if rp.shutdown.phase != running || !rp.began.IsZero() || !rp.reaps.due() || !rp.clock.due(rp.backoff.after) || rp.renewer.due() {
		return false
	}
	o := rp.sets()[rp.set]
	if rp.reaps.mayPostpone() {
		o.StartBy = rp.calls.slow.waitingSince().Add(rp.lease / 3)
	}
	rp.began = rp.clock.now
	rp.calls.beginSide(OpReap, func() func() {
		returned, err := rp.store.Reap(rp.shutdown.claimCtx, o)
		var u *queue.UncertainError
		if !errors.As(err, &u) {
			return func() { rp.reaped(o, returned, err) }
		}
		original := err
		committed, err := rp.calls.resolve(u, err)
		if committed {
			returned, _ = u.Result.([]queue.Returned)
			err = u.Refused
		}
		return func() {
			rp.events.emit(Event{Kind: eventUncertain, Op: OpReap, Err: original}, "")
			rp.reaped(o, returned, err)
		}
	})
	return rp.blocksCalls()
}

// maxReapWait is how long other calls wait for a Reap. Ending leases is its
// first commit, but the sweep that follows can take any time.
const maxReapWait = 100 * time.Millisecond

func (rp *reaper) blocksCalls() bool {
	return !rp.began.IsZero() && !rp.clock.due(rp.began.Add(min(maxReapWait, rp.lease/10)))
}

// sets groups the queues by MaxExpiries, one Reap call per group.
func (rp *reaper) sets() []queue.ReapOptions {
	var sets []queue.ReapOptions
next:
	for _, s := range rp.sources {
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
func (rp *reaper) reaped(o queue.ReapOptions, returned []queue.Returned, err error) {
	rp.began = time.Time{}
	rp.report(returned) // valid even with an error
	if err != nil {
		if cancelledBy(rp.shutdown.claimCtx, err) {
			return
		}
		rp.failures.record(OpReap, &rp.backoff, err)
		if len(rp.sets()) > 1 {
			rp.next() // the error may concern only these queues
		}
		return
	}
	rp.backoff.reset()
	if !o.StartBy.IsZero() && rp.clock.now.After(o.StartBy) {
		// The store may have left the expired leases alone.
		rp.reaps.postponeForStall(o.StartBy.Add(-rp.lease / 3))
		return
	}
	rp.reaps.noteReap()
	if len(returned) < o.Limit { // else there may be more, so reap again at once
		rp.next()
	}
}

// report emits an event for each lease that has ended.
func (rp *reaper) report(returned []queue.Returned) {
	for _, r := range returned {
		why := errors.New(r.Cause.Describe())
		if r.Cancelled {
			why = fmt.Errorf("%w: %w", why, ErrCancelled)
		}
		rp.events.emit(Event{
			Kind: EventReaped, Queue: r.Queue, ID: r.ID, Attempt: r.Attempt, Expiries: r.Expiries - r.UncountedExpiries,
			FailedName: r.FailedName, Err: why,
		}, "")
		rp.renewIfOwn(r)
		rp.sources.expectSuspects(r)
	}
}

// next selects the next set of queues, and after the last schedules the
// next round.
func (rp *reaper) next() {
	rp.set++
	if rp.set < len(rp.sets()) {
		return
	}
	rp.set = 0
	rp.reapedAll = true
	spread := rp.o.ReapEvery / 10
	rp.reaps.next(rp.o.ReapEvery - spread + rp.o.Random(2*spread))
}

// renewIfOwn forces a renewal if the worker has reaped its own lease, before a
// claim can deliver the message again.
func (rp *reaper) renewIfOwn(r queue.Returned) {
	for _, m := range rp.slots.claims {
		if own := m.d.Receipt; own.Queue == r.Queue && own.ID == r.ID && own.Attempt == r.Attempt {
			m.leased = m.leased.Add(-m.source.o.Lease)
		}
	}
}

// A reapSchedule decides when the next reap is due. It postpones that after
// anything that may have kept live workers from renewing their leases.
type reapSchedule struct {
	clock  *clock
	events *reporter
	slots  *slots
	lease  time.Duration // the length of a postponement

	at     time.Time // zero: at once
	delays int       // consecutive postponements
	outage bool      // the store was unavailable, and no Update has succeeded since

	stalled time.Time // when a slow call last caused a postponement
}

func (s *reapSchedule) due() bool { return s.clock.due(s.at) }

// noteReap records a successful reap.
func (s *reapSchedule) noteReap() { s.delays = 0 }

// next schedules a reap after the interval, unless it is postponed for longer.
func (s *reapSchedule) next(interval time.Duration) {
	if next := s.clock.now.Add(interval); next.After(s.at) {
		s.at = next
	}
}

// postpone gives other workers one lease length to renew before this one reaps.
func (s *reapSchedule) postpone(by time.Duration) {
	if later := s.clock.now.Add(s.lease); s.mayPostpone() && later.After(s.at) {
		s.at = later
		s.delays++
	}
	s.events.emit(Event{Kind: eventJumped, Delay: by, Count: len(s.slots.claims)}, "")
}

// mayPostpone reports whether the limit allows another postponement.
func (s *reapSchedule) mayPostpone() bool { return s.delays < rules.MaxReapDelays }

// postponeForStall gives other workers one lease length to renew after a slow
// call that began at the given time. Calls that waited together count as one
// postponement.
func (s *reapSchedule) postponeForStall(began time.Time) {
	if !began.Before(s.stalled) {
		if !s.mayPostpone() {
			return
		}
		s.delays++
		s.stalled = s.clock.now
		s.events.emit(Event{Kind: eventStalled, Elapsed: s.clock.now.Sub(began), Delay: s.lease}, "")
	}
	s.next(s.lease)
}

// postponeForOutage keeps the next reap one lease length away while the store is
// unavailable, because other workers cannot renew either. Each outage counts as
// one postponement, so that frequent ones do not stop reaping.
func (s *reapSchedule) postponeForOutage() {
	if !s.outage {
		s.outage = true
		s.delays++
	}
	if s.delays <= rules.MaxReapDelays {
		s.at = s.clock.now.Add(s.lease)
	}
}

// endOutage records that the store has accepted an Update.
func (s *reapSchedule) endOutage() { s.outage = false }
