package worker

import (
	"context"
	"fmt"
	"time"
)

// A phase is a stage of shutdown. It ends when its work is done or its time is up.
type phase int

const (
	running    phase = iota
	finishing        // no more claims; handlers may run for Drain
	cancelling       // handlers are cancelled and have cancelTimeout to return
	releasing        // unfinished messages are released within settleTimeout
	ended
)

// Run returns at most Drain plus these two timeouts after cancellation, plus
// the time of a commit in progress.
const (
	cancelTimeout = time.Second
	settleTimeout = 10 * time.Second
)

// A shutdown takes the worker through the phases, and ends the contexts of its
// store calls on the way.
type shutdown struct {
	clock  *clock
	events *reporter
	slots  *slots

	claimCtx  context.Context    // for claims, reaps and waits; ends when the drain starts
	settleCtx context.Context    // for settlements and renewals; ends at the last timeout
	stop      context.CancelFunc // ends claimCtx
	kill      context.CancelFunc // ends settleCtx

	phase phase
	until time.Time // when the phase ends
	err   error     // first fatal error
}

func newShutdown(ctx context.Context, clock *clock, events *reporter, slots *slots) *shutdown {
	s := &shutdown{clock: clock, events: events, slots: slots}
	s.claimCtx, s.stop = context.WithCancel(ctx)
	s.settleCtx, s.kill = context.WithCancel(context.WithoutCancel(ctx))
	return s
}

// stopClaiming starts the shutdown, in which handlers may run for most.
func (s *shutdown) stopClaiming(most time.Duration) {
	if s.phase != running {
		return
	}
	s.phase = finishing
	s.until = s.clock.now.Add(max(most, 0))
	s.stop()
}

// drain starts a shutdown that may interrupt work, and reports it.
func (s *shutdown) drain(most time.Duration) {
	if s.phase != running {
		return
	}
	s.stopClaiming(most)
	for _, m := range s.slots.claims {
		if m.held {
			s.slots.release(m, ErrDraining)
		}
	}
	e := Event{Kind: eventDraining, Count: s.slots.working()}
	if e.Count > 0 {
		e.Delay = max(most, 0)
	}
	s.events.emit(e, "")
}

// fail shuts the worker down after a fatal error. It skips the drain time,
// because the store is unlikely to accept the handlers' results.
func (s *shutdown) fail(err error) {
	if s.err == nil {
		s.err = err
	}
	s.drain(0)
	if s.phase == finishing {
		s.until = s.clock.now
	}
}

// advance moves to the next phase when the current one has ended.
func (s *shutdown) advance() {
	if s.phase == finishing && (s.slots.working() == 0 || s.clock.due(s.until)) {
		s.phase, s.until = cancelling, s.clock.now.Add(cancelTimeout)
		for _, m := range s.slots.claims {
			if m.running {
				s.slots.interrupt(m, ErrDraining)
			}
		}
	}
	if s.phase == cancelling && (s.slots.working() == 0 || s.clock.due(s.until)) {
		s.phase, s.until = releasing, s.clock.now.Add(settleTimeout)
		for _, m := range append([]*claim(nil), s.slots.claims...) {
			m.after = time.Time{} // last chance for a settlement in backoff
			if m.running {
				s.slots.abandon(m)
			}
		}
	}
	if s.phase == releasing && s.clock.due(s.until) {
		s.phase = ended
		s.kill()
	}
}

// end reports unsettled messages and returns the error for Run.
func (s *shutdown) end() error {
	if len(s.slots.claims) == 0 {
		return s.err
	}
	left := &UnsettledError{Cause: s.err}
	for _, m := range s.slots.claims {
		left.Receipts = append(left.Receipts, m.d.Receipt)
		if m.err != nil {
			left.Err = m.err
		}
		e := eventFor(EventUnsettled, m)
		e.Action = m.verdict.action
		e.Elapsed = m.elapsed
		e.Err = m.err
		s.events.emit(e, "")
	}
	if left.Err == nil {
		left.Err = fmt.Errorf("no result could be recorded in the store within %s", settleTimeout)
	}
	return left
}
