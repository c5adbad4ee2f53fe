package worker

import (
	"cmp"
	"errors"
	"fmt"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A settler knows which claims can be settled, and handles the store's answers:
// it reports a committed settlement, and repeats or replaces a refused one.
type settler struct {
	*env

	backoff callBackoff // of whole batches; each claim also has its own
}

// failing reports whether the last batch has failed as a whole.
func (s *settler) failing() bool { return s.backoff.failures > 0 }

func (s *settler) batchCommitted() { s.backoff.reset() }

// batchFailed handles an error for which no single claim is to blame.
func (s *settler) batchFailed(claims []*claim, err error) {
	for _, m := range claims {
		m.tries++
		m.err = err
	}
	s.failures.record(OpSettle, &s.backoff, err)
}

// ready returns the claims that can be settled now.
func (s *settler) ready() []*claim {
	if !s.clock.due(s.backoff.after) {
		return nil
	}
	var ready []*claim
	for _, m := range s.slots.claims {
		if !m.running && !m.held && s.clock.due(m.after) {
			ready = append(ready, m)
		}
	}
	return ready
}

// settled reports a committed settlement and frees the slot.
func (s *settler) settled(m *claim, r queue.Returned) {
	if m.onlyPauses() { // EventLost has reported the message
		s.slots.forget(m)
		return
	}
	v := m.verdict
	e := eventFor(EventCompleted, m)
	e.Action = v.action
	e.Elapsed = m.elapsed
	e.Err = v.err
	e.Delay = m.delay
	e.Failures = failuresOf(&m.d, m.advanced.Load()).recent
	cause := v.line()
	switch v.action {
	case ActionUnhandled:
		e.Kind = EventUnhandled
	case ActionRelease, ActionSnooze, ActionPause:
		e.Kind = EventReleased
	case ActionRetry, ActionFail:
		e.Kind = EventRetried
		// The store also knows of a checkpoint that the handler has saved itself.
		e.Failures = cmp.Or(r.Failures, v.failures.recent)
		if r.Failures == 1 {
			e.Delay = cmp.Or(v.firstDelay(m.delay), m.delay)
		}
		if r.Failures > 0 && r.FailedName == "" {
			e.Action = ActionRetry
		}
	}
	if r.FailedName != "" || m.uncertain && v.action == ActionFail {
		e.Kind = EventFailed
		e.FailedName = r.FailedName
		if v.action == ActionFail && e.Failures < v.maxFailures {
			cause = rules.TotalFailuresError(v.failures.total(), cause)
		}
		e.Delay = 0
	}
	if r.Expired {
		e.Delay = 0
	}
	if r.Cancelled || m.cancelling && !v.acks() { // r is empty after an uncertain commit
		e.Kind = EventCancelled
		e.Failures = m.d.Failures
		e.Delay = 0
	}
	s.events.emit(e, cause)
	if r.Expired {
		s.events.emit(eventFor(EventExpired, m), "")
	}
	s.slots.forget(m)
}

// refuse handles a refused settlement or renewal.
func (s *settler) refuse(m *claim, err error) {
	switch {
	case m.onlyPauses(): // the next handler that is refused asks again
		e := eventFor(EventStoreFailed, m)
		e.Op = OpSettle
		e.Err = err
		s.events.emit(e, "")
		s.slots.forget(m)
	case m.verdict.acks() && errors.Is(err, queue.ErrStale):
		s.slots.lose(m, err) // the message is still live, so no earlier ack was committed
	case errors.Is(err, queue.ErrLost) && m.uncertain:
		// Most likely the uncertain settlement was committed. The claim may
		// also have been lost before it, but nothing is left to do in either
		// case.
		s.settled(m, queue.Returned{})
	case errors.Is(err, queue.ErrLost):
		if m.verdict.action == ActionAck && !m.verdict.addsData() && m.tries == 0 && errors.Is(err, queue.ErrGone) {
			err = &elsewhereError{err}
		}
		s.slots.lose(m, err)
	case errors.Is(err, queue.ErrFull) && m.verdict.addsData():
		s.full(m, err)
	case errors.Is(err, queue.ErrFull):
		s.retrySettling(m, err)
	case errors.Is(err, queue.ErrInvalidPayload) && m.verdict.sleeps:
		s.failAttempt(m, Fail(fmt.Errorf("the store refused the sleep: %w", err)))
	case errors.Is(err, queue.ErrTooLarge) && m.verdict.acks():
		s.failAttempt(m, fmt.Errorf("the store refused the ack: %w", err))
	case errors.Is(err, queue.ErrTooLarge), fatal(err), s.o.StoreFailures > 0 && m.tries+1 >= s.o.StoreFailures:
		s.slots.lose(m, err) // the lease will expire and be reaped
	default:
		// No other refusal is expected. Report it and retry only this message.
		s.retrySettling(m, err)
	}
}

// retrySettling schedules another try for one settlement, with its own backoff.
func (s *settler) retrySettling(m *claim, err error) {
	p := callBackoff{failures: m.tries}
	m.tries++
	m.err = err
	e := eventFor(EventStoreFailed, m)
	e.Op = OpSettle
	e.Action = m.verdict.action
	e.Err = err
	e.Delay = p.fail(s.clock.now, s.o.Random)
	m.after = p.after
	s.events.emit(e, "")
}

// An elsewhereError reports that a message was already gone when the worker
// acked it. That is harmless if the handler acked it itself.
type elsewhereError struct{ err error }

func (e *elsewhereError) Error() string {
	return e.err.Error() + "; if the handler acks the message itself, use OnAck instead"
}

func (e *elsewhereError) Unwrap() error { return e.err }
