package worker

import (
	"context"
	"sync/atomic"
	"time"

	"example.com/holdfast/queue"
)

// A claim is a claimed message that is not settled yet. It occupies one of the
// Concurrency slots.
type claim struct {
	source *source
	d      queue.Delivery

	running   bool // its handler has not returned
	lost      error
	stuck     bool // still running Grace after its cancellation
	abandoned bool // shutdown has stopped waiting for the handler

	suspect bool // it has been reaped repeatedly
	held    bool // it is a suspect whose handler waits for the other jobs
	alone   bool // its handler was started as a suspect

	advanced atomic.Bool // a step of this attempt has been saved

	cancelling bool // the store has reported that the message is cancelled
	watched    bool // it has been passed to WaitCancelled

	progress atomic.Pointer[[]byte] // set by the handler; nil once it is written

	started   time.Time // of the handler, or of the wait while it is held
	cancel    context.CancelCauseFunc
	cancelled time.Time // time of cancellation, or of the coming timeout; zero: none
	cause     error     // of the cancellation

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

// start runs the handler of a message that was just claimed.
func (w *worker) start(m *claim) {
	ctx, cancel := attemptContext(w.base, m.source.o.Timeout)
	m.running = true
	m.started = w.now
	m.cancel = cancel
	if m.source.o.Timeout > 0 {
		m.cancelled = m.started.Add(m.source.o.Timeout)
		m.cause = ErrTimeout
	}
	run := m.source.run
	d := m.d
	m.d.Payload = nil // the handler owns it now
	m.d.Checkpoint = nil
	startAttempt(ctx, &claimHost{w, m}, d, run, m.source.o.Retry, func(v verdict) {
		cancel(nil)
		w.results <- result{m, v} // never blocks: the buffer has one entry per slot
	})
}

// A claimHost is the Host of a handler that the worker has started.
type claimHost struct {
	w *worker
	m *claim
}

func (h *claimHost) SaveCheckpoint(ctx context.Context, checkpoint []byte) error {
	return h.w.saveCheckpoint(ctx, h.m, h.m.d.Receipt, checkpoint)
}

func (h *claimHost) SetProgress(progress []byte) { h.w.setProgress(h.m, progress) }

func (h *claimHost) ChildOutcomes(ctx context.Context) ([]queue.Outcome, error) {
	return h.w.store.Children(ctx, h.m.d.Receipt.Ref())
}

// A result carries a handler's verdict to the loop.
type result struct {
	m *claim
	v verdict
}

// finish records the result of a handler.
func (w *worker) finish(m *claim, v verdict) {
	m.elapsed = w.now.Sub(m.started)
	w.timings.handled(m.elapsed)
	if v.panicked {
		e := eventFor(EventPanicked, m)
		e.Err = v.err
		e.Elapsed = m.elapsed
		w.emit(e, v.cause)
	}
	w.survived(m, v)
	w.noteSnooze(m, v)
	if v.action == ActionUnhandled {
		m.source.yieldUntil = w.now.Add(yieldPeriod)
	}
	if m.abandoned || m.lost != nil && !v.hasPause() {
		w.drop(m, v)
		return
	}
	m.running = false
	m.settleAs(v, w.o.Random)
	for _, other := range w.jobs {
		if other.held {
			w.releaseIfPaused(other)
		}
	}
}

// settleAs sets the verdict for the next commit.
func (m *claim) settleAs(v verdict, random randomFunc) {
	m.verdict = v
	m.delay = v.delay(random)
	m.held = false
	m.separate = false
}

// drop reports a result that came too late, and frees the slot.
func (w *worker) drop(m *claim, v verdict) {
	e := eventFor(eventDropped, m)
	e.Action = v.action
	e.Elapsed = m.elapsed
	e.Err = v.err
	w.emit(e, v.line())
	if !m.abandoned { // otherwise the release frees it
		w.forget(m)
	}
}

// lose reports a lost claim. A running handler keeps its slot until it returns,
// and a pause is still committed.
func (w *worker) lose(m *claim, err error) {
	e := eventFor(EventLost, m)
	e.Action = m.verdict.action
	e.Elapsed = m.elapsed
	e.Err = err
	w.emit(e, "")
	m.lost = err
	switch {
	case m.running:
		w.interrupt(m, err)
	case !m.verdict.hasPause():
		w.forget(m)
	}
}

// interrupt cancels the context of a running handler.
func (w *worker) interrupt(m *claim, cause error) {
	m.cancel(cause)
	if m.cancelled.IsZero() || m.cancelled.After(w.now) {
		m.cancelled = w.now
		m.cause = cause
	}
}

// forget frees the slot of a message.
func (w *worker) forget(m *claim) {
	for i, other := range w.jobs {
		if other == m {
			w.jobs = append(w.jobs[:i], w.jobs[i+1:]...)
			return
		}
	}
}

// reportStuck reports handlers that ignore cancellation, and stops renewing
// their leases so that the messages can be reaped. They keep their slots:
// goroutines cannot be killed, and replacing them could exhaust memory.
func (w *worker) reportStuck() {
	for _, m := range w.jobs {
		if !m.running || m.stuck || m.cancelled.IsZero() || !w.due(m.cancelled.Add(w.o.Grace)) {
			continue
		}
		m.stuck = true
		e := eventFor(EventStuck, m)
		e.Elapsed = w.now.Sub(m.started)
		e.Err = m.cause
		w.emit(e, "")
	}
}
