package worker

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"example.com/holdfast/internal/attach"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// TryOptions configures [Try]. The zero value simulates a first attempt under
// the default policy.
type TryOptions struct {
	// Delivery is passed to the handler, with the encoded value as its payload.
	// Zero fields get realistic defaults: "try" for the names in the receipt,
	// Failures+Expiries+1 for the attempt, the attempt for the fence, now for
	// EnqueuedAt, and now + [queue.DefaultLease] for Deadline.
	//
	// To simulate a later attempt of a handler with steps, set its Checkpoint to
	// Result.Checkpoint.
	Delivery queue.Delivery

	// Children is what the handler gets from ChildOutcomes.
	Children []queue.Outcome

	// Options are the worker's. Try uses Middleware, Timeout and Retry.
	Options Options
}

// A Result describes how the worker would settle a message.
type Result struct {
	Action Action

	// DelayMin and DelayMax are the inclusive range of the delay, or the length of
	// the pause. Both are zero for ActionFail.
	DelayMin, DelayMax time.Duration

	Cause string // the last error that would be stored, if any

	Value    []byte // the JSON result for ActionAck, if any
	Progress []byte // the JSON progress last reported, if any

	// Checkpoint is what the next attempt would get. It records the finished
	// steps, and a sleep if that is the reason for ActionSnooze.
	Checkpoint []byte

	// Changes are the follow-ups for ActionAck, or the queue.PauseChange for
	// ActionPause. A real store might refuse them.
	Changes []queue.Change

	// Err is the handler's error, a *PanicError, or the reason why the
	// follow-ups are invalid. If the value does not decode, it wraps
	// queue.ErrInvalidPayload and the handler was not called.
	Err      error
	Panicked bool // the handler panicked or called runtime.Goexit
}

// Try tests a handler without a store. It encodes and decodes value, runs the
// handler and returns the worker's decision. An ordinary error results in
// ActionFail if it reaches MaxFailures.
//
// To simulate shutdown or Store.Cancel, cancel ctx with the cause [ErrDraining]
// or [ErrCancelled]. For bad options or a value that cannot be encoded, Try
// returns ActionFail and queue.ErrInvalid without calling the handler.
func Try[T any](ctx context.Context, h Handler[T], value T, o TryOptions) Result {
	d := withDefaults(o.Delivery)
	q := queue.New[T](nil, d.Receipt.Queue)
	fail := func(err error) Result {
		return Result{Action: ActionFail, Cause: rules.CutError(err.Error()), Err: err}
	}
	checked, err := o.Options.checked()
	if err != nil {
		return fail(err)
	}
	if h == nil {
		return fail(fmt.Errorf("the handler is nil: %w", queue.ErrInvalid))
	}
	m := q.Message(value, queue.EnqueueOptions{})
	if m.Err != nil {
		return fail(m.Err)
	}
	d.Payload = m.Payload
	run, err := wrap(typed(q, h), checked.Middleware)
	if err != nil {
		return fail(err)
	}
	ctx, cancel := attemptContext(ctx, checked.Timeout)
	defer cancel(nil)
	var progress atomic.Pointer[[]byte]
	progress.Store(new([]byte))
	d.Children = len(o.Children)
	attach.Bind(&d,
		func(context.Context) ([]queue.Outcome, error) { return o.Children, nil },
		func(p []byte) { progress.Store(&p) },
	)
	verdicts := make(chan verdict, 1)
	var checkpoint atomic.Pointer[[]byte]
	checkpoint.Store(&o.Delivery.Checkpoint)
	save := func(c []byte) error {
		checkpoint.Store(&c)
		return nil
	}
	attempt(ctx, run, d, checked.Retry, save, func(v verdict) { verdicts <- v })
	v := <-verdicts
	if v.checkpoint != nil {
		checkpoint.Store(&v.checkpoint)
	}
	if v.action == ActionFail { // the final retry has an unused delay
		v.least = 0
		v.most = 0
	}
	return Result{
		Action: v.action, DelayMin: v.least, DelayMax: v.most, Value: v.result, Progress: *progress.Load(),
		Cause: v.cause, Changes: v.followUps, Err: v.err, Panicked: v.panicked, Checkpoint: *checkpoint.Load(),
	}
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
		r.Attempt = d.Failures + d.Expiries + 1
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
