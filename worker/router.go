package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// ErrUnknownKind is returned when a [Router] has no handler for a message. Any
// handler may return it to leave a message to a worker that knows its kind.
//
// The message is released without counting a failure, for up to 1 s at first
// and up to 10 minutes after ten releases. Operator.Health reports it meanwhile.
// Wrap the error with [Fail] to fail the message instead.
var ErrUnknownKind error = unknownKind{}

// A Router selects a typed handler by queue.Message.Kind. The zero value is
// ready for [Handle]. Pass its Dispatch method to [Run] or [Add].
type Router struct{ handlers map[string]rawHandler }

// Handle registers h for a kind, before the router is in use. The kind ""
// matches messages without one. It returns queue.ErrInvalid if h is nil, or if
// the kind is invalid or already registered.
func Handle[T any](r *Router, kind string, h Handler[T]) error {
	switch err := rules.CheckText("kind", kind); {
	case err != nil:
		return err
	case h == nil:
		return fmt.Errorf("kind %q: the handler is nil: %w", kind, queue.ErrInvalid)
	case r.handlers[kind] != nil:
		return fmt.Errorf("kind %q is already registered: %w", kind, queue.ErrInvalid)
	case r.handlers == nil:
		r.handlers = map[string]rawHandler{}
	}
	r.handlers[kind] = decoding(h)
	return nil
}

// Dispatch is a [Handler] that decodes job.Value and calls the handler of its
// kind. A value that does not decode fails the message at once. An unknown kind
// returns [ErrUnknownKind].
func (r *Router) Dispatch(ctx context.Context, job *Job[json.RawMessage]) error {
	if run := r.handlers[job.Kind]; run != nil {
		return run(ctx, job)
	}
	return fmt.Errorf("kind %q: %w", job.Kind, ErrUnknownKind)
}

// Middleware wraps a handler of any type. It runs before job.Value is decoded, so
// it may replace the value and it sees decoding errors. It passes the job or
// a copy of it to next. A panic in next passes through it.
//
// Returning nil acks the message, even if next was not called or has failed.
// The follow-ups of a failed call to next are dropped, so it may be repeated.
// The next call skips the steps that have finished.
// [ActionFor] classifies the error from next.
type Middleware func(next Handler[json.RawMessage]) Handler[json.RawMessage]

// wrap returns h inside the middleware.
func wrap(h rawHandler, middleware []Middleware) (rawHandler, error) {
	for i, outer := range slices.Backward(middleware) {
		if outer != nil {
			h = outer(droppingOnError(h))
		}
		if outer == nil || h == nil {
			return nil, &queue.FieldError{Field: fmt.Sprintf("Middleware[%d]", i), Reason: "must not be or return nil", Err: queue.ErrInvalid}
		}
	}
	return h, nil
}

// droppingOnError removes the follow-ups that h attached if it does not succeed,
// so that a middleware which runs it again does not commit them twice. It also
// frees the names of its steps.
func droppingOnError(h rawHandler) rawHandler {
	return func(ctx context.Context, job *Job[json.RawMessage]) error {
		if job.attempt == nil {
			return errLiteralJob
		}
		dropFollowUps := job.attempt.attached.mark()
		freeSteps := job.attempt.steps.mark()
		succeeded := false
		defer func() { // also after a panic, which the middleware may recover
			if !succeeded {
				dropFollowUps()
				freeSteps()
			}
		}()
		err := h(ctx, job)
		succeeded = err == nil
		return err
	}
}
