package worker

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"example.com/holdfast/queue"
)

// A claim is a message that the worker has claimed and not settled yet. It
// occupies one of the Concurrency slots.
type claim struct {
	source *source
	d      queue.Delivery

	running   bool // its handler has not returned
	lost      error
	stuck     bool // still running Grace after its cancellation
	abandoned bool // shutdown has stopped waiting for the handler

	suspect bool // it has been reaped repeatedly
	held    bool // it is a suspect whose handler waits for the other messages
	alone   bool // its handler was started as a suspect

	advanced atomic.Bool // this attempt is known to have changed the checkpoint

	cancelling bool // the store has reported that the message is cancelled
	watched    bool // it has been passed to WaitCancelled

	progress atomic.Pointer[[]byte] // set by the handler; nil once it is written

	started   time.Time // of the handler, or of the wait while it is held
	cancel    context.CancelCauseFunc
	cancelled time.Time // time of cancellation, or of the coming timeout; zero: none
	cause     error     // of the cancellation

	overrunAt time.Time // end of a budget that the attempt must fit in; zero: none

	claimed mark      // start of the claim call
	leased  time.Time // start of the last claim or renewal call; zero: renew now

	// Set when the handler has returned.
	verdict   verdict
	elapsed   time.Duration
	delay     time.Duration // chosen once, so that every try uses the same
	tries     int           // settlements that failed
	after     time.Time     // earliest time of the next try
	uncertain bool          // a settlement may have been committed
	err       error         // from the last try
	deferred  bool          // a batch had no space for it
	separate  bool          // it needs a commit to itself
}

// settleAs sets the verdict for the next commit.
func (m *claim) settleAs(v verdict, random randomFunc) {
	m.verdict = v
	m.delay = v.delay(random)
	m.held = false
	m.separate = false
}

// slots holds the claims that are not settled yet, at most one for each of the
// Concurrency slots. Its methods end a claim in the ways that do not depend on
// the handler's result.
type slots struct {
	clock  *clock
	events *reporter
	size   int
	grace  time.Duration // Options.Grace
	random randomFunc

	claims []*claim // oldest first
}

func (s *slots) add(m *claim) { s.claims = append(s.claims, m) }

// free returns the number of slots without a claim.
func (s *slots) free() int { return s.size - len(s.claims) }

// drop reports a result that came too late, and frees the slot.
func (s *slots) drop(m *claim, v verdict) {
	e := eventFor(eventDropped, m)
	e.Action = v.action
	e.Elapsed = m.elapsed
	e.Err = v.err
	s.events.emit(e, v.line())
	if !m.abandoned { // otherwise the release frees it
		s.forget(m)
	}
}

// lose reports a lost claim. A running handler keeps its slot until it returns,
// and a pause is still committed.
func (s *slots) lose(m *claim, err error) {
	e := eventFor(EventLost, m)
	e.Action = m.verdict.action
	e.Elapsed = m.elapsed
	e.Err = err
	s.events.emit(e, "")
	m.lost = err
	switch {
	case m.running:
		s.interrupt(m, err)
	case !m.verdict.hasPause():
		s.forget(m)
	}
}

// interrupt cancels the context of a running handler.
func (s *slots) interrupt(m *claim, cause error) {
	m.cancel(cause)
	if m.cancelled.IsZero() || m.cancelled.After(s.clock.now) {
		m.cancelled = s.clock.now
		m.cause = cause
	}
}

// forget frees the slot of a message.
func (s *slots) forget(m *claim) {
	for i, other := range s.claims {
		if other == m {
			s.claims = append(s.claims[:i], s.claims[i+1:]...)
			return
		}
	}
}

// reportStuck reports handlers that ignore cancellation, and stops renewing
// their leases so that the messages can be reaped. They keep their slots:
// goroutines cannot be killed, and replacing them could exhaust memory.
func (s *slots) reportStuck() {
	for _, m := range s.claims {
		if !m.running || m.stuck || m.cancelled.IsZero() || !s.clock.due(m.cancelled.Add(s.grace)) {
			continue
		}
		m.stuck = true
		e := eventFor(EventStuck, m)
		e.Elapsed = s.clock.now.Sub(m.started)
		e.Err = m.cause
		s.events.emit(e, "")
	}
}

// working counts the handlers that are running and not stuck.
func (s *slots) working() int {
	n := 0
	for _, m := range s.claims {
		if m.running && !m.stuck {
			n++
		}
	}
	return n
}

// abandon releases a message whose handler did not return in time.
func (s *slots) abandon(m *claim) {
	m.abandoned = true
	if m.lost != nil {
		s.forget(m)
		return
	}
	m.running = false
	m.elapsed = s.clock.now.Sub(m.started)
	s.release(m, ErrDraining)
	m.settleAs(m.failIfOverrun(m.verdict, s.clock.now), s.random)
}

// release queues an immediate release, which does not count as a failure.
func (s *slots) release(m *claim, why error) {
	m.settleAs(verdict{action: ActionRelease, err: why, cause: why.Error()}, s.random)
}

// releaseIfPaused releases a message that has not started, if a handler has asked
// for a pause that is not committed yet. The release repeats that pause, so that
// the message cannot be claimed again before it, even if the first one is delayed.
func (s *slots) releaseIfPaused(m *claim) bool {
	at := slices.IndexFunc(s.claims, func(other *claim) bool { return other.verdict.pauses(m) })
	if at < 0 {
		return false
	}
	s.release(m, errPaused)
	m.verdict.followUps = s.claims[at].verdict.followUps
	return true
}
