package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// calls runs store calls in the background, so that a slow disk delays no timer,
// and hands their results to the loop.
type calls struct {
	clock    *clock
	events   *reporter
	shutdown *shutdown
	reaps    *reapSchedule
	store    queue.Store
	lease    time.Duration // the shortest in use

	returned chan func() // callbacks of finished calls, for the loop to run
	busy     bool        // a call from begin is in progress
	side     int         // calls from beginSide and beginWait in progress
	slow     slowCalls
}

// idle reports whether every call has returned.
func (c *calls) idle() bool { return !c.busy && c.side == 0 }

// begin runs call in the background. The loop then runs the function it returns.
func (c *calls) begin(op Op, call func() (apply func())) {
	c.busy = true
	timed := c.slow.began(op)
	go func() {
		apply := call()
		c.returned <- func() {
			c.busy = false
			c.ended(timed)
			apply()
		}
	}()
}

// beginSide runs call in the background, and the loop then runs the function it
// returns. Unlike begin, it lets the loop start other store calls meanwhile.
func (c *calls) beginSide(op Op, call func() (apply func())) {
	timed := c.slow.began(op)
	c.beginWait(func() func() {
		apply := call()
		return func() {
			c.ended(timed)
			apply()
		}
	})
}

// ended records that a call has returned. After a slow one it postpones reaping,
// because other workers could not renew either.
func (c *calls) ended(timed *timedCall) {
	c.slow.returned(timed)
	if c.clock.now.Sub(timed.began) > c.lease/3 {
		c.reaps.postponeForStall(timed.began)
	}
}

// beginWait runs a call beside the others that may block for any time, and is
// therefore never reported as slow.
func (c *calls) beginWait(call func() (apply func())) {
	c.side++
	go func() {
		apply := call()
		c.returned <- func() {
			c.side--
			apply()
		}
	}()
}

// commit runs an Update in the background and calls apply from the loop. apply
// gets queue.ErrUncertain only if the outcome could not be resolved.
func (c *calls) commit(ctx context.Context, op Op, changes []queue.Change, apply func([]queue.Applied, error)) {
	c.begin(op, func() func() {
		outcomes, err := c.store.Update(ctx, changes...)
		var u *queue.UncertainError
		if !errors.As(err, &u) {
			return func() {
				if err == nil {
					c.reaps.endOutage()
				}
				apply(outcomes, err)
			}
		}
		original := err
		committed, open := c.resolve(u, err)
		applied, _ := u.Result.([]queue.Applied)
		if open != nil {
			outcomes = nil
			err = open
		} else if committed && len(applied) == len(changes) {
			outcomes = applied
			err = nil
		} else if committed && u.Refused != nil {
			outcomes = nil
			err = u.Refused
		}
		return func() {
			c.events.emit(Event{Kind: eventUncertain, Op: op, Err: original, Count: len(changes)}, "")
			apply(outcomes, err)
		}
	})
}

// resolve asks the store whether the commit that returned err succeeded. It
// returns an error if the commit was lost or is still uncertain.
func (c *calls) resolve(u *queue.UncertainError, err error) (committed bool, open error) {
	committed, failed := c.store.Resolve(c.shutdown.settleCtx, u)
	switch {
	case failed != nil:
		return false, fmt.Errorf("%w; resolving it: %w", err, failed)
	case !committed:
		return false, fmt.Errorf("the commit did not take effect: %w", u.Err)
	}
	return true, nil
}

// slowAfter is how long a store call may take before the worker reports it.
const slowAfter = 10 * time.Second

// slowCalls tracks the store calls in progress, except those that wait by design.
type slowCalls struct {
	clock  *clock
	events *reporter

	calls    []*timedCall // oldest first
	reported int          // events since the store was last responsive
	since    time.Time    // start of the call that was reported first
	next     time.Time    // of the next event, if reported is not zero
}

type timedCall struct {
	op    Op
	began time.Time
}

func (s *slowCalls) began(op Op) *timedCall {
	c := &timedCall{op, s.clock.now}
	s.calls = append(s.calls, c)
	return c
}

func (s *slowCalls) returned(c *timedCall) {
	s.calls = slices.DeleteFunc(s.calls, func(other *timedCall) bool { return other == c })
	stillSlow := len(s.calls) > 0 && s.clock.now.Sub(s.calls[0].began) >= slowAfter
	if s.reported > 0 && !stillSlow {
		s.reported = 0
		s.events.emit(Event{Kind: eventStoreAnswered, Op: c.op, Elapsed: s.clock.now.Sub(s.since)}, "")
	}
}

// waitingSince returns the start of the oldest call, or the present if there is none.
func (s *slowCalls) waitingSince() time.Time {
	if len(s.calls) == 0 {
		return s.clock.now
	}
	return s.calls[0].began
}

// report reports the oldest call at growing intervals.
func (s *slowCalls) report() {
	if len(s.calls) == 0 {
		return
	}
	oldest := s.calls[0]
	if s.reported == 0 {
		s.since = oldest.began
		s.next = oldest.began.Add(slowAfter)
	}
	if !s.clock.due(s.next) {
		return
	}
	s.events.emit(Event{Kind: eventStoreSlow, Op: oldest.op, Elapsed: s.clock.now.Sub(oldest.began)}, "")
	s.next = s.clock.now.Add(rules.Doubled(slowAfter, longestLogInterval, uint64(s.reported)))
	s.reported++
	s.clock.due(s.next) // sets the timer
}
