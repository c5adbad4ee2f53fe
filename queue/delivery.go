package queue

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"example.com/holdfast/internal/rules"

	"example.com/holdfast/internal/attach"
)

type attachment = attach.Slot[Change, Outcome]

// OnAck attaches follow-up changes to the delivery. It writes nothing itself.
// If the handler then returns nil, package worker commits the ack and the
// changes together, all or none. On any other outcome it drops the changes. A
// follow-up is therefore enqueued once, however often the handler runs. See
// worker.Handler for the changes allowed and what happens if one is refused.
//
//	m.OnAck(mail.Change(Mail{To: "ann"}, queue.EnqueueOptions{}))
//
// Calls accumulate. A handler may call OnAck from several goroutines, and on
// copies of its delivery, until it returns. It must not modify the payloads
// afterwards. A call while a worker.Step is running fails the message, because a
// later attempt may skip that step.
//
// Store.Ack sees only a receipt and ignores follow-ups. Without a worker,
// pass an [AckChange] and the changes to Store.Update.
func (d *Delivery) OnAck(changes ...Change) {
	values := slices.Clone(changes)
	for i, c := range values {
		if v := reflect.ValueOf(c); v.Kind() == reflect.Pointer && !v.IsNil() {
			values[i] = c.change()
		}
	}
	attach.Of(d).Add(values...)
}

// SetResult sets the result that package worker commits with the ack, for the
// message's [Outcome] and its parent. It writes nothing itself. The value is
// encoded as by a [Queue], to at most 16 KiB. The last call counts.
//
// An invalid value returns a *FieldError. Unless the handler sets another, the
// worker then fails the message instead of acking it. So it does after a call
// while a worker.Step is running, as for OnAck.
func (d *Delivery) SetResult(value any) error {
	result, err := encodeValue("Result", value, rules.MaxInlineBytes)
	attach.Of(d).SetResult(result, err)
	return err
}

// SetProgress reports a value for [Outcome.Progress] without waiting for the
// store. Package worker writes the latest one with a lease renewal, about once
// a second. Without a worker it has no effect; use an [ExtendChange].
//
// The value is encoded as by a [Queue], to at most 1 KiB. An
// invalid one returns a *FieldError and changes nothing.
func (d *Delivery) SetProgress(value any) error {
	progress, err := encodeValue("Progress", value, rules.MaxProgressBytes)
	if report := attach.Of(d).Progress; len(progress) > 0 && report != nil {
		report(progress)
	}
	return err
}

func encodeValue(field string, value any, limit int) ([]byte, error) {
	encoded, err := encode(value)
	if err != nil {
		return nil, &FieldError{field, fmt.Sprintf("cannot be encoded as JSON (%v)", err), ErrInvalidPayload}
	}
	if reason, err := rules.CheckValue(encoded, limit); err != nil {
		return nil, &FieldError{field, reason, err}
	}
	return bytes.Clone(encoded), nil // the caller may reuse a json.RawMessage
}

// ChildOutcomes reads the outcomes of the message's children, in the order of
// [Flow.Children]. Without a worker it returns ErrInvalid; use Store.Children.
func (d *Delivery) ChildOutcomes(ctx context.Context) ([]Outcome, error) {
	switch {
	case d.Children == 0:
		return nil, nil
	case attach.Of(d).Children == nil:
		return nil, fmt.Errorf("the delivery is not from a worker; use Store.Children: %w", ErrInvalid)
	}
	return attach.Of(d).Children(ctx)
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
