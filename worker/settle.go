package worker

import (
	"errors"
	"fmt"

	"example.com/holdfast/queue"
)

// ready returns the jobs that can be settled now.
func (w *worker) ready() []*claim {
	if !w.due(w.settling.after) {
		return nil
	}
	var ready []*claim
	for _, m := range w.jobs {
		if !m.running && !m.held && w.due(m.after) {
			ready = append(ready, m)
		}
	}
	return ready
}

// settled reports a committed settlement and frees the slot.
func (w *worker) settled(m *claim, r queue.Returned) {
	if m.onlyPauses() { // EventLost has reported the message
		w.forget(m)
		return
	}
	v := m.verdict
	e := eventFor(EventAcked, m)
	e.Action = v.action
	e.Elapsed = m.elapsed
	e.Err = v.err
	e.Delay = m.delay
	switch v.action {
	case ActionDiscard:
		e.Kind = EventDiscarded
	case ActionSnooze:
		e.Kind = EventSnoozed
	case ActionPause:
		e.Kind = EventPaused
	case ActionUnhandled:
		e.Kind = EventUnhandled
	case ActionRelease:
		e.Kind = EventReleased
	case ActionRetry, ActionFail:
		e.Kind = EventRetried
		e.Failures++
	}
	if r.FailedName != "" || m.uncertain && v.action == ActionFail {
		e.Kind = EventFailed
		e.FailedName = r.FailedName
		e.Delay = 0
	}
	if r.Expired {
		e.Kind = EventExpired
		e.Delay = 0
	}
	if r.Cancelled || m.cancelling && !v.acks() { // r is empty after an uncertain commit
		e.Kind = EventCancelled
		e.Failures = m.d.Failures
		e.Delay = 0
	}
	w.emit(e, v.line())
	w.forget(m)
}

// refuse handles a refused settlement or renewal.
func (w *worker) refuse(m *claim, err error) {
	switch {
	case m.onlyPauses(): // the next handler that is refused asks again
		e := eventFor(EventStoreFailed, m)
		e.Op = "settle"
		e.Err = err
		w.emit(e, "")
		w.forget(m)
	case m.verdict.acks() && errors.Is(err, queue.ErrStale):
		w.lose(m, err) // the message is still live, so no earlier ack was committed
	case errors.Is(err, queue.ErrLost) && m.uncertain:
		// Most likely the uncertain settlement was committed. The claim may
		// also have been lost before it, but nothing is left to do in either
		// case.
		w.settled(m, queue.Returned{})
	case errors.Is(err, queue.ErrLost):
		if m.verdict.action == ActionAck && !m.verdict.addsData() && m.tries == 0 && errors.Is(err, queue.ErrGone) {
			err = &elsewhereError{err}
		}
		w.lose(m, err)
	case errors.Is(err, queue.ErrFull) && m.verdict.addsData():
		w.full(m, err)
	case errors.Is(err, queue.ErrFull):
		w.retrySettling(m, err)
	case errors.Is(err, queue.ErrInvalidPayload) && m.verdict.sleeps:
		w.failAttempt(m, Fail(fmt.Errorf("the store refused the sleep: %w", err)))
	case errors.Is(err, queue.ErrTooLarge) && m.verdict.acks():
		w.failAttempt(m, fmt.Errorf("the store refused the ack: %w", err))
	case errors.Is(err, queue.ErrTooLarge), w.fatal(err), w.o.StoreFailures > 0 && m.tries+1 >= w.o.StoreFailures:
		w.lose(m, err) // the lease will expire and be reaped
	default:
		// No other refusal is expected. Report it and retry only this message.
		w.retrySettling(m, err)
	}
}

// retrySettling schedules another try for one settlement, with its own backoff.
func (w *worker) retrySettling(m *claim, err error) {
	p := callBackoff{failures: m.tries}
	m.tries++
	m.err = err
	e := eventFor(EventStoreFailed, m)
	e.Op = "settle"
	e.Action = m.verdict.action
	e.Err = err
	e.Delay = p.fail(w.now, w.o.Random)
	m.after = p.after
	w.emit(e, "")
}

// An elsewhereError reports that a message was already gone when the worker
// acked it. That is harmless if the handler acked it itself.
type elsewhereError struct{ err error }

func (e *elsewhereError) Error() string {
	return e.err.Error() + "; if the handler acks the message itself, use OnAck instead"
}

func (e *elsewhereError) Unwrap() error { return e.err }
