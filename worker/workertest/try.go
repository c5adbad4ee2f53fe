package workertest

import (
	"context"
	"fmt"
	"sync"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// TryOptions configures [Try]. The zero value simulates a first attempt under
// the default policy.
type TryOptions struct {
	// Delivery is passed to the handler, with the encoded value as its payload.
	// Zero fields get realistic defaults: "try" for the names in the receipt,
	// one more than the failures, snoozes and expiries for the attempt, the attempt
	// for the fence, now for EnqueuedAt, and now + [queue.DefaultLease] for Deadline.
	//
	// To simulate a later attempt of a handler with steps, set its Checkpoint to
	// that of the previous [Report].
	Delivery queue.Delivery

	// Children is what the handler gets from Job.ChildOutcomes.
	Children []queue.Outcome

	// Options are the worker's. Try uses Middleware, Timeout and Retry.
	Options worker.Options
}

// A Report describes an attempt, and how a worker would settle its message.
type Report struct {
	// The Checkpoint of the settlement is always what the next attempt would get.
	worker.Settlement

	Progress []byte // the JSON progress last reported, if any
}

// Try tests a handler without a store. It encodes and decodes value, runs the
// handler and returns the worker's decision. An ordinary error results in
// worker.ActionFail if it reaches MaxFailures.
//
// To simulate shutdown or Store.Cancel, cancel ctx with the cause
// [worker.ErrDraining] or [worker.ErrCancelled].
//
// Bad options, a nil handler and a value that cannot be encoded are mistakes in
// the test. Try then panics with an error that wraps queue.ErrInvalid.
func Try[T any](ctx context.Context, h worker.Handler[T], value T, o TryOptions) Report {
	payload, err := rules.EncodeValue(value)
	if err != nil {
		panic(fmt.Errorf("workertest.Try: %w: %w", queue.ErrInvalidPayload, err))
	}
	d := withDefaults(o.Delivery)
	d.Payload = payload
	d.Children = len(o.Children)
	host := &recorder{children: o.Children, checkpoint: d.Checkpoint}
	settlement, err := worker.RunAttempt(ctx, host, d, h, o.Options)
	if err != nil {
		panic(fmt.Errorf("workertest.Try: %w", err))
	}
	return host.report(settlement)
}

// A recorder is a worker.Host that keeps what it is given in memory.
type recorder struct {
	children []queue.Outcome

	mu         sync.Mutex
	checkpoint []byte
	progress   []byte
}

func (r *recorder) SaveCheckpoint(_ context.Context, checkpoint []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.checkpoint = checkpoint
	return nil
}

func (r *recorder) RunStep(_, _ string, run func() error) error { return run() }

func (r *recorder) SetProgress(progress []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress = progress
}

func (r *recorder) ChildOutcomes(context.Context) ([]queue.Outcome, error) { return r.children, nil }

// report adds what was recorded to a settlement.
func (r *recorder) report(s worker.Settlement) Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.Checkpoint == nil {
		s.Checkpoint = r.checkpoint
	}
	return Report{Settlement: s, Progress: r.progress}
}

// withDefaults fills in the fields that a store always sets.
func withDefaults(d queue.Delivery) queue.Delivery {
	r := &d.Receipt
	for _, name := range []*string{&r.Store, &r.Queue, &r.ID, &r.Generation} {
		if *name == "" {
			*name = "try"
		}
	}
	if r.Attempt == 0 {
		r.Attempt = d.Failures + d.EarlierFailures + d.Snoozes + d.Expiries + 1
	}
	if d.Fence == 0 {
		d.Fence = r.Attempt
	}
	now := time.Now()
	if d.EnqueuedAt.IsZero() {
		d.EnqueuedAt = now.Truncate(time.Millisecond)
	}
	if d.Deadline.IsZero() {
		d.Deadline = now.Add(queue.DefaultLease)
	}
	return d
}
