package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Step runs f once for the message that ctx belongs to, and saves its result in
// the message's checkpoint. If the handler runs again, after a crash, a retry or
// reprocessing, Step returns the saved result without calling f. When Step
// returns nil the result is durable. Only a step that failed, or was interrupted
// before that, runs again.
//
//	url, err := worker.Step(ctx, "upload", func(ctx context.Context) (string, error) {
//		return upload(ctx, job.Value.Path)
//	})
//	if err != nil {
//		return err
//	}
//
// The result is encoded as JSON, and Step always returns the decoded value, so
// the first attempt sees what later ones will. Use struct{} for no result. Code
// outside steps runs in every attempt. Call OnAck and SetResult there, while no
// step is running in any goroutine: a skipped step could attach nothing.
//
// Steps are matched by name, not by order, and may be concurrent or nested. A
// renamed step runs again. In a loop, name each step after its item, such as a
// path or an ID, and not after its position: the list may differ in the next
// attempt. Any name is valid. One that is empty, longer than 128 bytes or not
// printable is stored and shown as a prefix and a hash.
//
// An error from f is returned wrapped, and nothing is saved, so f runs again in
// the next attempt even if the handler has dealt with the error. Return an
// expected failure, such as a declined card, as a value instead. If ctx has
// ended, Step does not call f. A result that f returns after ctx has ended is
// still saved.
//
// An attempt may use a name once, but may call a failed step again, and
// middleware may repeat a failed handler. The steps that have finished inside it
// then return their saved results. A step is inside another if it is called in
// the goroutine of that step's f, or with the context of f. It does not start
// once that step has failed.
//
// These errors fail the message at once, because a retry would not help: a
// repeated name, or OnAck or SetResult while f runs (queue.ErrInvalid);
// a result that cannot be encoded or decoded as T, or a checkpoint that Step did
// not write (queue.ErrInvalidPayload); and more than 64 KiB of steps
// (queue.ErrTooLarge), of which each takes about 60 bytes besides its name and
// result. For more than a few hundred items, enqueue a message for each.
//
// Step waits for a store that is unavailable until the attempt's context ends.
// It tries a save that fails otherwise Options.StoreFailures times (20 if that
// is negative), and returns queue.ErrLost at once if the claim is lost. After
// queue.ErrFull the message is snoozed, which counts no failure.
//
// After any error that is not from f or ctx, no further step starts, and the
// message is not acked even if the handler returns nil. Outside a handler, Step
// returns queue.ErrInvalid; test a handler with package workertest.
func Step[T any](ctx context.Context, name string, f func(context.Context) (T, error)) (T, error) {
	var zero T
	j, err := journalOf(ctx)
	if err != nil {
		return zero, err
	}
	call, saved, err := j.begin(ctx, name)
	if err != nil {
		return zero, err
	}
	var failure error // of f
	defer func() { j.leave(call, failure) }()
	name = call.name
	decode := func(result []byte) (T, error) {
		value, err := queue.ResultOf[T](queue.Outcome{Ref: j.receipt.Ref(), Result: result})
		if err != nil {
			return zero, j.fail(name, err)
		}
		return value, nil
	}
	switch {
	case saved != nil && saved.IsSleep():
		return zero, j.fail(name, fmt.Errorf("an earlier attempt used this name for a sleep: %w", queue.ErrInvalidPayload))
	case saved != nil:
		return decode(saved.Result)
	}

	version := j.attached.version()
	var value T
	failure = errPanickedInStep // unless f returns; the handler may recover
	err = j.host.RunStep(name, call.parentName(), func() (err error) {
		value, err = f(context.WithValue(ctx, stepCallKey{}, call))
		return err
	})
	failure = err
	if errors.As(err, new(sleeping)) {
		failure = errSleptInStep
	}
	if j.attached.version() != version {
		// The step stays unsaved, or reprocessing would skip it and lose them. If
		// it has failed, each further call would attach them again.
		return zero, j.fail(name, errAttachedInStep)
	}
	if err != nil {
		return zero, fmt.Errorf("step %q: %w", name, err)
	}

	encoded, err := rules.EncodeValue(value)
	if err != nil {
		return zero, j.fail(name, fmt.Errorf("%w: %w", queue.ErrInvalidPayload, err))
	}
	result := json.RawMessage("null") // for an empty json.RawMessage
	if len(encoded) > 0 {
		result = bytes.Clone(encoded)
	}
	value, err = decode(result)
	if err != nil {
		return zero, err
	}
	if err := j.finish(call, result); err != nil {
		return zero, err
	}
	return value, nil
}

var errAttachedInStep = fmt.Errorf("a follow-up or the result was added while it ran, and would be lost when a later attempt skips it; "+
	"return the data from the step, and add it when no step is running: %w", queue.ErrInvalid)

// Sleep is a step that waits for d without occupying a slot. The first time, it
// returns an error, which the handler must return. The worker then records the
// sleep and snoozes the message in one commit. In later attempts, Sleep returns
// nil:
//
//	if err := worker.Sleep(ctx, "trial", 14*24*time.Hour); err != nil {
//		return err
//	}
//
// The store's clock times the sleep, and it survives restarts. It counts no
// failure. A RunNowChange or a Load ends it early. Later messages of the same
// key wait for it. A negative d means 0.
//
// Once a sleep has begun, Step and Sleep return its error and start nothing, so
// sleeps never overlap. Steps that are running still save their results. If the
// handler returns nil, the message sleeps all the same. If it returns another
// error, that decides, and the next attempt begins the sleep again. Names and
// other errors are as for [Step].
//
// A step that has failed before the sleep runs again after it. The worker logs a
// warning about that.
func Sleep(ctx context.Context, name string, d time.Duration) error {
	j, err := journalOf(ctx)
	if err != nil {
		return err
	}
	call, saved, err := j.begin(ctx, name)
	if err != nil {
		return err
	}
	defer j.leave(call, nil)
	switch {
	case saved == nil:
		return j.stop(sleeping{call.name, bounded(d)})
	case !saved.IsSleep():
		return j.fail(call.name, fmt.Errorf("an earlier attempt used this name for a step: %w", queue.ErrInvalidPayload))
	}
	return nil
}

// sleeping is the directive that Sleep returns.
type sleeping struct {
	name  string
	delay time.Duration
}

func (a sleeping) Error() string { return fmt.Sprintf("sleeping for %s in step %q", a.delay, a.name) }

func (a sleeping) verdict(v verdict) verdict {
	v = snooze{a.delay}.verdict(v)
	v.sleeps = true
	return v
}
