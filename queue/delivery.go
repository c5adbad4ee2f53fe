package queue

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
)

// attached is shared by the copies of a Delivery, so that middleware can pass
// a copy to the next handler without losing what that handler attaches.
type attached struct {
	children func(context.Context, Ref) ([]Outcome, error)
	progress func([]byte)

	mu        sync.Mutex
	changes   []Change
	result    []byte
	resultErr error
}

// Bind prepares a delivery for a handler, with nothing attached. Package worker
// calls it. children serves [Delivery.ChildOutcomes], and progress receives the
// values of [Delivery.SetProgress]. Either may be nil.
func (d *Delivery) Bind(children func(context.Context, Ref) ([]Outcome, error), progress func([]byte)) {
	d.attached = &attached{children: children, progress: progress}
}

func (d *Delivery) locked(f func(*attached)) {
	if d.attached == nil {
		d.Bind(nil, nil)
	}
	d.attached.mu.Lock()
	defer d.attached.mu.Unlock()
	f(d.attached)
}

// OnAck attaches follow-up changes to the delivery. It writes nothing itself.
// If the handler then returns nil, package worker commits the ack and the
// changes together, all or none. On any other outcome it drops the changes. A
// follow-up is therefore enqueued once, however often the handler runs. See
// worker.Handler for the changes allowed and what happens if one is refused.
//
// Calls accumulate. A handler may call OnAck from several goroutines, and on
// copies of its delivery, until it returns. It must not modify the payloads
// afterwards.
//
// Store.Ack sees only a receipt and ignores follow-ups. Without a worker,
// pass an [AckChange] and the changes to Store.Update.
func (d *Delivery) OnAck(changes ...Change) {
	d.locked(func(a *attached) { a.changes = append(a.changes, changes...) })
}

// TakeFollowUps removes and returns the changes attached with [Delivery.OnAck].
// Middleware that runs a handler again after an error calls it in between.
func (d *Delivery) TakeFollowUps() (changes []Change) {
	d.locked(func(a *attached) { changes, a.changes = a.changes, nil })
	return changes
}

// SetResult sets the result that package worker commits with the ack, for the
// message's [Outcome] and its parent. It writes nothing itself. The value is
// encoded as by a [Queue], to at most [MaxInlineBytes]. The last call counts.
//
// An invalid value returns a *FieldError. Unless the handler sets another, the
// worker then fails the message instead of acking it.
func (d *Delivery) SetResult(value any) error {
	result, err := encodeValue("Result", value, MaxInlineBytes)
	d.locked(func(a *attached) { a.result, a.resultErr = result, err })
	return err
}

// TakeResult removes and returns the encoded value or the error of the last
// [Delivery.SetResult]. Without a worker, pass the value to AckWithResult.
func (d *Delivery) TakeResult() (result []byte, err error) {
	d.locked(func(a *attached) { result, err, a.result, a.resultErr = a.result, a.resultErr, nil, nil })
	return result, err
}

// SetProgress reports a value for [Outcome.Progress] without waiting for the
// store. Package worker writes the latest one with a lease renewal, about once
// a second. Without a worker it has no effect; use an [ExtendChange].
//
// The value is encoded as by a [Queue], to at most [MaxProgressBytes]. An
// invalid one returns a *FieldError and changes nothing.
func (d *Delivery) SetProgress(value any) error {
	progress, err := encodeValue("Progress", value, MaxProgressBytes)
	if a := d.attached; len(progress) > 0 && a != nil && a.progress != nil {
		a.progress(progress)
	}
	return err
}

func encodeValue(field string, value any, limit int) ([]byte, error) {
	encoded, err := encode(value)
	if err != nil {
		return nil, &FieldError{field, fmt.Sprintf("cannot be encoded as JSON (%v)", err), ErrInvalidPayload}
	}
	if err := checkValue(field, encoded, limit); err != nil {
		return nil, err
	}
	return bytes.Clone(encoded), nil // the caller may reuse a json.RawMessage
}

// ChildOutcomes reads the outcomes of the message's children, in the order of
// [Flow.Children]. Without a worker it returns ErrInvalid; use Tracker.Children.
func (d *Delivery) ChildOutcomes(ctx context.Context) ([]Outcome, error) {
	switch {
	case d.Children == 0:
		return nil, nil
	case d.attached == nil || d.attached.children == nil:
		return nil, fmt.Errorf("the delivery is not from a worker; use Tracker.Children: %w", ErrInvalid)
	}
	return d.attached.children(ctx, d.Receipt.Ref())
}

// ResultOf decodes the result of a completed message. It returns ErrNotFound if
// the outcome has no result, and ErrInvalidPayload if that is not a valid T.
func ResultOf[T any](o Outcome) (value T, _ error) {
	if len(o.Result) == 0 {
		return value, &noResultError{o}
	}
	if err := json.Unmarshal(o.Result, &value); err != nil {
		return value, fmt.Errorf("%s/%s: cannot decode the result as %T: %s: %w", o.Ref.Queue, o.Ref.ID, value, decodeReason(err), ErrInvalidPayload)
	}
	return value, nil
}

// A noResultError matches ErrNotFound without saying "no such message".
type noResultError struct{ o Outcome }

func (e *noResultError) Unwrap() error { return ErrNotFound }

func (e *noResultError) Error() string {
	if e.o.State == "" {
		return "an empty outcome has no result"
	}
	text := fmt.Sprintf("%s/%s is %s and has no result", e.o.Ref.Queue, e.o.Ref.ID, e.o.State)
	if e.o.Error != "" && e.o.Error != string(e.o.State) {
		text += ": " + e.o.Error
	}
	return text
}
