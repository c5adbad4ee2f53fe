package queue

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
)

// A Queue is a handle for one queue whose payloads are values of type T. Create
// it with [New]. It may be copied.
//
// Values are encoded with encoding/json, without HTML escaping. A
// json.RawMessage is passed through byte for byte.
type Queue[T any] struct {
	store Store
	name  string
}

// New returns a handle for the named queue without accessing the store. The
// first call reports an invalid name.
func New[T any](store Store, name string) Queue[T] { return Queue[T]{store, name} }

// Store returns the store passed to [New], for settling claimed messages.
func (q Queue[T]) Store() Store { return q.store }

// Name returns the name of the queue.
func (q Queue[T]) Name() string { return q.name }

// EnqueueOptions holds the fields of [Message] other than the payload.
type EnqueueOptions struct {
	ID        string
	Key       string
	Group     string
	NotBefore time.Time
	Delay     time.Duration
	NotAfter  time.Time
	TTL       time.Duration
	IfExists  IfExists
	Unique    string
	UniqueFor time.Duration
	Priority  int
	Retention time.Duration
	Kind      string
	Headers   map[string]string
}

// Enqueue adds one value; see [Store.Enqueue]. It returns ErrInvalidPayload if
// the value cannot be encoded.
func (q Queue[T]) Enqueue(ctx context.Context, value T, o EnqueueOptions) (Enqueued, error) {
	return q.store.Enqueue(ctx, q.name, q.Message(value, o))
}

// EnqueueBatch adds all the values or none; see [Store.EnqueueBatch]. o applies
// to each of them, so its ID and Unique are normally empty. To give each value
// its own options, pass one [Queue.Change] for each to [Store.Update].
func (q Queue[T]) EnqueueBatch(ctx context.Context, values []T, o EnqueueOptions) ([]Enqueued, error) {
	ms := make([]Message, len(values))
	for i, v := range values {
		ms[i] = q.Message(v, o)
	}
	return q.store.EnqueueBatch(ctx, q.name, ms)
}

// SetPeriodic enqueues value on the schedule p; see [Store.SetPeriodic]. It sets
// p.Queue and the payload of p.Message.
func (q Queue[T]) SetPeriodic(ctx context.Context, value T, p Periodic) (next time.Time, err error) {
	m := q.Message(value, EnqueueOptions{})
	p.Queue = q.name
	p.Message.Payload = m.Payload
	p.Message.err = m.err
	return q.store.SetPeriodic(ctx, p)
}

// Change returns an enqueue of value that is committed together with something
// else: an ack (worker.Job.OnAck), other changes ([Store.Update]) or an
// application's SQLite transaction (EnqueueTx). It writes nothing itself.
func (q Queue[T]) Change(value T, o EnqueueOptions) EnqueueChange {
	return EnqueueChange{Queue: q.name, Message: q.Message(value, o)}
}

// Flow returns a flow in which value runs after the children, which may belong
// to queues of other types. It writes nothing itself: pass the root to
// [Store.Update] or worker.Job.OnAck.
func (q Queue[T]) Flow(value T, o EnqueueOptions, children ...Flow) Flow {
	return Flow{Queue: q.name, Message: q.Message(value, o), Children: children}
}

// Message encodes value. If that fails, the call that receives the message
// returns the error; see [Message.Err].
func (q Queue[T]) Message(value T, o EnqueueOptions) Message {
	payload, err := rules.EncodeValue(value)
	if err != nil {
		return Message{err: fmt.Errorf("%w: %w", ErrInvalidPayload, err)}
	}
	return Message{
		ID: o.ID, Payload: payload, Key: o.Key, Group: o.Group, NotBefore: o.NotBefore, Delay: o.Delay, IfExists: o.IfExists,
		NotAfter: o.NotAfter, TTL: o.TTL,
		Unique: o.Unique, UniqueFor: o.UniqueFor, Priority: o.Priority, Retention: o.Retention, Kind: o.Kind, Headers: o.Headers,
	}
}

// Decode decodes the payload of a delivery from [Consumer.Claim]. If that is not a
// valid T, the error wraps ErrInvalidPayload and the error of encoding/json.
func (q Queue[T]) Decode(d Delivery) (T, error) {
	var value T
	if raw, ok := any(&value).(*json.RawMessage); ok {
		*raw = d.Payload
		return value, nil
	}
	if err := json.Unmarshal(d.Payload, &value); err != nil {
		return value, &decodeError{d.Receipt, reflect.TypeFor[T](), err}
	}
	return value, nil
}

// A decodeError reports a payload that does not match the type of its [Queue].
type decodeError struct {
	receipt Receipt
	want    reflect.Type
	err     error // from encoding/json
}

func (e *decodeError) Error() string {
	return fmt.Sprintf("%s/%s: cannot decode the payload as %s: %s", e.receipt.Queue, e.receipt.ID, e.want, decodeReason(e.err))
}

func (e *decodeError) Unwrap() []error { return []error{ErrInvalidPayload, e.err} }

// decodeReason describes a decoding error without the parts of the payload that
// encoding/json and time quote. Errors of other unmarshalers are unchanged.
func decodeReason(err error) string {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		got, _, _ := strings.Cut(e.Value, " ")
		why := fmt.Sprintf("got a JSON %s at byte %d, want %s", got, e.Offset, e.Type)
		if e.Field != "" {
			why += " for field " + e.Field
		}
		return why
	}
	if e, ok := errors.AsType[*time.ParseError](err); ok {
		return "a time does not have the format " + e.Layout
	}
	why, _, _ := strings.Cut(fmt.Sprint(err), ", trying to unmarshal ")
	return why
}
