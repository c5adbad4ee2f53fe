package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"example.com/holdfast/internal/attach"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// ErrUnknownKind is returned when a [Router] has no handler for a message. Any
// handler may return it to leave a message to a worker that knows its kind.
//
// The message is released without counting a failure, for up to 1 s at first
// and up to 10 minutes after ten releases. Store.Health reports it meanwhile.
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
	r.handlers[kind] = typed(queue.Queue[T]{}, h)
	return nil
}

// Dispatch is a [Handler] that decodes m.Value and calls the handler of its
// kind. A value that does not decode fails the message at once. An unknown kind
// returns [ErrUnknownKind].
func (r *Router) Dispatch(ctx context.Context, m *queue.Received[json.RawMessage]) error {
	if run := r.handlers[m.Kind]; run != nil {
		return run.handle(ctx, m)
	}
	return fmt.Errorf("kind %q: %w", m.Kind, ErrUnknownKind)
}

// Middleware wraps a handler of any type. It runs before m.Value is decoded, so
// it may replace the value and it sees decoding errors. It passes m or a copy
// of it to next. A panic in next passes through it.
//
// Returning nil acks the message, even if next was not called or has failed.
// The follow-ups of a failed call to next are dropped, so it may be repeated.
// The next call skips the steps that have finished.
// [ActionFor] classifies the error from next.
type Middleware func(next Handler[json.RawMessage]) Handler[json.RawMessage]

func wrap(run rawHandler, middleware []Middleware) (rawHandler, error) {
	if len(middleware) == 0 {
		return run, nil
	}
	h := run.handle
	for i, outer := range slices.Backward(middleware) {
		if outer != nil {
			h = outer(droppingOnError(h))
		}
		if outer == nil || h == nil {
			return nil, &queue.FieldError{Field: fmt.Sprintf("Middleware[%d]", i), Reason: "must not be or return nil", Err: queue.ErrInvalid}
		}
	}
	return typed(queue.Queue[json.RawMessage]{}, h), nil
}

// droppingOnError removes the follow-ups that h attached if it does not succeed,
// so that a middleware which runs it again does not commit them twice. It also
// frees the names of its steps.
func droppingOnError(h Handler[json.RawMessage]) Handler[json.RawMessage] {
	return func(ctx context.Context, m *queue.Received[json.RawMessage]) error {
		attached := attach.Of(m)
		before := attached.Len()
		rewind := func() {}
		if steps, ok := ctx.Value(journalKey{}).(*journal); ok {
			rewind = steps.mark()
		}
		succeeded := false
		defer func() { // also after a panic, which the middleware may recover
			if !succeeded {
				attached.Truncate(before)
				rewind()
			}
		}()
		err := h(ctx, m)
		succeeded = err == nil
		return err
	}
}

// handle adapts run to a Handler.
func (run rawHandler) handle(ctx context.Context, m *queue.Received[json.RawMessage]) error {
	m.OnAck() // share attachments with the copy, also if no worker has bound m
	d := m.Delivery
	d.Payload = m.Value
	return run(ctx, d)
}
