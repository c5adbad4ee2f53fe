package worker

import (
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

// stopClaiming starts the shutdown, in which handlers may run for most.
func (w *worker) stopClaiming(most time.Duration) {
	if w.phase != running {
		return
	}
	w.phase = finishing
	w.until = w.now.Add(max(most, 0))
	w.stop()
	w.unwatch()
}

// drain starts a shutdown that may interrupt work, and reports it.
func (w *worker) drain(most time.Duration) {
	if w.phase != running {
		return
	}
	w.stopClaiming(most)
	for _, m := range w.jobs {
		if m.held {
			w.release(m, ErrDraining)
		}
	}
	e := Event{Kind: eventDraining, Count: w.working()}
	if e.Count > 0 {
		e.Delay = max(most, 0)
	}
	w.emit(e, "")
}

// fail shuts the worker down after a fatal error. It skips the drain time,
// because the store is unlikely to accept the handlers' results.
func (w *worker) fail(err error) {
	if w.err == nil {
		w.err = err
	}
	w.drain(0)
	if w.phase == finishing {
		w.until = w.now
	}
}

// advance moves to the next phase when the current one has ended.
func (w *worker) advance() {
	if w.phase == finishing && (w.working() == 0 || w.due(w.until)) {
		w.phase, w.until = cancelling, w.now.Add(cancelTimeout)
		for _, m := range w.jobs {
			if m.running {
				w.interrupt(m, ErrDraining)
			}
		}
	}
	if w.phase == cancelling && (w.working() == 0 || w.due(w.until)) {
		w.phase, w.until = releasing, w.now.Add(settleTimeout)
		for _, m := range append([]*claim(nil), w.jobs...) {
			m.after = time.Time{} // last chance for a settlement in backoff
			if m.running {
				w.abandon(m)
			}
		}
	}
	if w.phase == releasing && w.due(w.until) {
		w.phase = ended
		w.kill()
	}
}

// working counts the handlers that are running and not stuck.
func (w *worker) working() int {
	n := 0
	for _, m := range w.jobs {
		if m.running && !m.stuck {
			n++
		}
	}
	return n
}

// abandon releases a message whose handler did not return in time.
func (w *worker) abandon(m *claim) {
	m.abandoned = true
	if m.lost != nil {
		w.forget(m)
		return
	}
	m.running = false
	m.elapsed = w.now.Sub(m.started)
	w.release(m, ErrDraining)
}

// release queues an immediate release, which does not count as a failure.
func (w *worker) release(m *claim, why error) {
	m.settleAs(verdict{action: ActionRelease, err: why, cause: why.Error()}, w.o.Random)
}

// finished reports whether Run can return.
func (w *worker) finished() bool {
	if w.phase == running || w.calling || w.sideCalls > 0 || w.watching != nil {
		return false
	}
	// After a fatal error, do not retry failed settlements.
	giveUp := w.err != nil && w.phase == releasing && w.settling.failures > 0
	return len(w.jobs) == 0 || w.phase == ended || giveUp
}

// end reports unsettled messages and returns the error for Run.
func (w *worker) end() error {
	if len(w.jobs) == 0 {
		return w.err
	}
	left := &UnsettledError{Cause: w.err}
	for _, m := range w.jobs {
		left.Receipts = append(left.Receipts, m.d.Receipt)
		if m.err != nil {
			left.Err = m.err
		}
		e := eventFor(EventUnsettled, m)
		e.Action = m.verdict.action
		e.Elapsed = m.elapsed
		e.Err = m.err
		w.emit(e, "")
	}
	if left.Err == nil {
		left.Err = fmt.Errorf("no result could be recorded in the store within %s", settleTimeout)
	}
	return left
}
