package worker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A runner starts handlers and carries their results to the loop.
type runner struct {
	*env
	base context.Context // for handlers; never cancelled

	// comparesCheckpoints makes the runner notice a checkpoint that a handler has
	// saved by calling the store. That costs a read, and only RunUntilIdle needs it.
	comparesCheckpoints bool

	results    chan result
	progressed chan struct{} // a handler has reported progress or saved a step
}

func newRunner(ctx context.Context, e *env) *runner {
	return &runner{
		env:        e,
		base:       context.WithoutCancel(ctx),
		results:    make(chan result, e.o.Concurrency),
		progressed: make(chan struct{}, 1),
	}
}

// start runs the handler of a message that was just claimed.
func (r *runner) start(m *claim) {
	ctx, cancel := attemptContext(r.base, m.source.o.Timeout)
	m.running = true
	m.started = r.clock.now
	m.cancel = cancel
	if m.source.o.Timeout > 0 {
		m.cancelled = m.started.Add(m.source.o.Timeout)
		m.cause = ErrTimeout
	}
	run := m.source.run
	d := m.d
	m.d.Payload = nil // the handler owns it now
	m.d.Checkpoint = nil
	var delivered []byte
	if r.comparesCheckpoints {
		delivered = bytes.Clone(d.Checkpoint)
	}
	startAttempt(ctx, &claimHost{r, m}, d, run, m.source.o.Retry, func(v verdict) {
		cancel(nil)
		if r.comparesCheckpoints && !v.acks() {
			r.compareCheckpoint(m, delivered)
		}
		r.results <- result{m, v} // never blocks: the buffer has one entry per slot
	})
}

// compareCheckpoint marks m as advanced if the store has a checkpoint other than
// the delivered one. If the read fails, the run at worst ends early, or counts
// one failure for an overrun. It runs in the handler's goroutine.
func (r *runner) compareCheckpoint(m *claim, delivered []byte) {
	if m.advanced.Load() {
		return
	}
	e, err := r.store.Show(r.shutdown.settleCtx, m.d.Receipt.Ref())
	if err == nil && e.Checkpoint != nil && !bytes.Equal(e.Checkpoint, delivered) {
		m.advanced.Store(true)
	}
}

// A result carries a handler's verdict to the loop.
type result struct {
	m *claim
	v verdict
}

// wake starts an iteration of the loop. Any goroutine may call it.
func (r *runner) wake() {
	select {
	case r.progressed <- struct{}{}:
	default:
	}
}

// A claimHost is the Host of a handler that a runner has started. Its methods run
// in the handler's goroutines, so they use only what never changes or is atomic.
type claimHost struct {
	runner *runner
	m      *claim
}

func (h *claimHost) RunStep(_, _ string, run func() error) error { return run() }

// SetProgress leaves the value for the next renewal.
func (h *claimHost) SetProgress(progress []byte) {
	if h.m.progress.Swap(&progress) == nil {
		h.runner.wake()
	}
}

func (h *claimHost) ChildOutcomes(ctx context.Context) ([]queue.Outcome, error) {
	return h.runner.store.Children(ctx, h.m.d.Receipt.Ref())
}

// SaveCheckpoint repeats the save after errors. The store call outlasts ctx, so
// that finished work is still recorded at a timeout or a shutdown.
func (h *claimHost) SaveCheckpoint(ctx context.Context, checkpoint []byte) error {
	tries := h.runner.o.StoreFailures
	if tries < 0 {
		tries = rules.DefaultStoreFailures
	}
	var backoff callBackoff
	for {
		// An uncertain save needs no resolving: repeating it changes nothing.
		err := h.runner.store.SaveCheckpoint(h.runner.shutdown.settleCtx, h.m.d.Receipt, checkpoint)
		if err == nil {
			h.noteAdvance()
			return nil
		}
		if !errors.Is(err, queue.ErrUnavailable) {
			tries--
		}
		if tries == 0 || errors.Is(err, queue.ErrLost) || fatal(err) {
			return err
		}
		pause := backoff.fail(time.Now(), h.runner.o.Random)
		if errors.Is(err, queue.ErrUnavailable) {
			pause = min(pause, outagePause)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return fmt.Errorf("%w (%w)", err, ctx.Err())
		}
	}
}

// noteAdvance records that the handler has saved a step. The loop may be waiting
// for that to claim again.
func (h *claimHost) noteAdvance() {
	if !h.m.advanced.Swap(true) {
		h.runner.wake()
	}
}
