package worker

import (
	"context"
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

// A Host serves the calls of one running handler that need a store. [Run]
// provides its own; only a caller of [RunAttempt] implements one. The methods
// may be called from several goroutines.
type Host interface {
	// SaveCheckpoint records the finished steps, and returns nil once they are
	// durable. ctx is the context of the attempt. If that has ended, the host
	// should still try to save, because the work is done.
	SaveCheckpoint(ctx context.Context, checkpoint []byte) error

	// RunStep calls run, which is the function of a [Step], and returns its error.
	// parent names the step that it is nested in, or is empty. A host that
	// simulates a crash may block, before or after run.
	RunStep(name, parent string, run func() error) error

	// SetProgress receives the JSON value of [Job.SetProgress]. It must not block.
	SetProgress(progress []byte)

	// ChildOutcomes serves [Job.ChildOutcomes] for a message that has children.
	ChildOutcomes(ctx context.Context) ([]queue.Outcome, error)
}

// A Settlement describes how to end the claim of a message whose handler has
// returned.
type Settlement struct {
	Action Action

	// DelayMin and DelayMax are the inclusive range of the delay, or the length of
	// the pause. Both are zero for ActionFail.
	DelayMin, DelayMax time.Duration

	Error  string // why the attempt ended, unless it succeeded
	Result []byte // the JSON result for ActionAck, if any

	// Settle is the change that ends the claim, with the longest delay. The store
	// has the last word on whether a retry fails the message.
	Settle queue.Change

	// Changes belong in the same commit: the follow-ups for ActionAck, or the
	// queue.PauseChange for ActionPause. A store may still refuse them.
	Changes []queue.Change

	// Checkpoint also belongs in that commit, unless it is nil. It records the
	// finished steps, and a [Sleep] if that is the reason for ActionSnooze.
	Checkpoint []byte

	// Err is the handler's error, a *PanicError, or the reason why the
	// follow-ups are invalid. If the payload does not decode, it wraps
	// queue.ErrInvalidPayload and the handler was not called.
	Err      error
	Panicked bool // the handler panicked or called runtime.Goexit

	// Warning is what a worker would log if the handler sleeps after a step that
	// failed and never succeeded. That step runs again in the next attempt.
	Warning error
}

// RunAttempt is the part of [Run] between a claim and its settlement, for code
// that drives handlers itself, as package workertest does. It decodes d, calls h
// once and waits for it to return. It neither renews nor settles the claim.
//
// Of the options it uses Middleware, Timeout and Retry. An ordinary error results
// in ActionFail if it reaches MaxFailures. To interrupt the handler as a shutdown
// or Store.Cancel does, cancel ctx with the cause [ErrDraining] or [ErrCancelled].
//
// For invalid arguments it returns queue.ErrInvalid without calling h.
func RunAttempt[T any](ctx context.Context, host Host, d queue.Delivery, h Handler[T], o Options) (Settlement, error) {
	o, err := o.checked()
	if err != nil {
		return Settlement{}, err
	}
	if host == nil {
		return Settlement{}, fmt.Errorf("the host is nil: %w", queue.ErrInvalid)
	}
	if h == nil {
		return Settlement{}, fmt.Errorf("the handler is nil: %w", queue.ErrInvalid)
	}
	run, err := wrap(decoding(h), o.Middleware)
	if err != nil {
		return Settlement{}, err
	}
	ctx, cancel := attemptContext(ctx, o.Timeout)
	defer cancel(nil)
	verdicts := make(chan verdict, 1)
	startAttempt(ctx, host, d, run, o.Retry, func(v verdict) { verdicts <- v })
	v := <-verdicts
	settle := v.change(d.Receipt, v.most)
	if v.action == ActionFail { // the final retry has an unused delay
		v.least = 0
		v.most = 0
	}
	return Settlement{
		Action: v.action, DelayMin: v.least, DelayMax: v.most, Error: v.cause, Result: v.result,
		Settle: settle, Changes: v.followUps, Checkpoint: v.checkpoint, Err: v.err, Panicked: v.panicked, Warning: v.warning,
	}, nil
}
