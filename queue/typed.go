package queue

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"
)

// A Queue is a handle for one queue whose payloads are values of type T. Create
// it with [New]. It may be copied.
//
// Values are encoded with encoding/json, without HTML escaping. A
// json.RawMessage is passed through byte for byte.
type Queue[T any] struct {
	store Client
	name  string
}

// New returns a handle for the named queue without accessing the store. The
// first call reports an invalid name.
func New[T any](store Client, name string) Queue[T] { return Queue[T]{store, name} }

// Store returns the store passed to [New], for settling claimed messages.
func (q Queue[T]) Store() Client { return q.store }

// Name returns the name of the queue.
func (q Queue[T]) Name() string { return q.name }

// EnqueueOptions holds the fields of [Message] other than the payload.
type EnqueueOptions struct {
	ID        string
	Key       string
	NotBefore time.Time
	Delay     time.Duration
	IfExists  IfExists
	Unique    string
	UniqueFor time.Duration
	Priority  int
	Retention time.Duration
	Kind      string
	Headers   map[string]string
}

// Enqueue adds one value; see [Producer]. It returns ErrInvalidPayload if the
// value cannot be encoded.
func (q Queue[T]) Enqueue(ctx context.Context, value T, o EnqueueOptions) (Enqueued, error) {
	m, err := q.Message(value, o)
	if err != nil {
		return Enqueued{}, err
	}
	return q.store.Enqueue(ctx, q.name, m)
}

// EnqueueBatch adds all the values or none, with generated IDs; see [Producer].
func (q Queue[T]) EnqueueBatch(ctx context.Context, values []T) ([]Enqueued, error) {
	ms := make([]Message, len(values))
	var refused []Refusal
	for i, v := range values {
		var err error
		if ms[i], err = q.Message(v, EnqueueOptions{}); err != nil {
			refused = append(refused, Refusal{Index: i, Err: err})
		}
	}
	if refused != nil {
		return nil, &BatchError{Refused: refused}
	}
	return q.store.EnqueueBatch(ctx, q.name, ms)
}

// Message encodes a value for use in a batch or an Update.
func (q Queue[T]) Message(value T, o EnqueueOptions) (Message, error) {
	payload, err := encode(value)
	if err != nil {
		return Message{}, fmt.Errorf("%w: %w", ErrInvalidPayload, err)
	}
	return Message{
		ID: o.ID, Payload: payload, Key: o.Key, NotBefore: o.NotBefore, Delay: o.Delay, IfExists: o.IfExists,
		Unique: o.Unique, UniqueFor: o.UniqueFor, Priority: o.Priority, Retention: o.Retention, Kind: o.Kind, Headers: o.Headers,
	}, nil
}

func encode(value any) ([]byte, error) {
	if raw, ok := value.(json.RawMessage); ok {
		return raw, nil
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// A Received is a delivery with its payload decoded.
type Received[T any] struct {
	Delivery
	ID    string // same as Receipt.ID
	Value T
}

// A Batch is the result of a typed claim. All lists are empty if nothing is due.
type Batch[T any] struct {
	Received []Received[T]
	Damaged  []*DamagedError // as in Claimed

	// Undecodable lists messages whose payload is not a valid T. Each has been
	// failed with its payload intact, unless Unfailed is set.
	Undecodable []*DecodeError
}

// Claim leases and decodes messages; see [Claimer]. It fails a message that
// does not decode, because retrying would not help.
func (q Queue[T]) Claim(ctx context.Context, o ClaimOptions) (Batch[T], error) {
	claimed, err := q.store.Claim(ctx, q.name, o)
	if err != nil {
		return Batch[T]{}, err
	}
	b := Batch[T]{Damaged: claimed.Damaged}
	for _, d := range claimed.Deliveries {
		value, err := q.Decode(d)
		if err == nil {
			b.Received = append(b.Received, Received[T]{d, d.Receipt.ID, value})
			continue
		}
		fault := err.(*DecodeError)
		// Record the failure even if the caller's context has ended.
		returned, err := q.store.Retry(context.WithoutCancel(ctx), d.Receipt, RetryOptions{MaxFailures: 1, Cause: fault.Error()})
		fault.FailedName, fault.Unfailed = returned.FailedName, err
		b.Undecodable = append(b.Undecodable, fault)
	}
	return b, nil
}

// Decode decodes a delivery's payload, or returns a *DecodeError.
func (q Queue[T]) Decode(d Delivery) (T, error) {
	var value T
	if raw, ok := any(&value).(*json.RawMessage); ok {
		*raw = d.Payload
		return value, nil
	}
	if err := json.Unmarshal(d.Payload, &value); err != nil {
		return value, &DecodeError{Receipt: d.Receipt, Type: reflect.TypeFor[T]().String(), Err: err}
	}
	return value, nil
}

// A DecodeError reports a payload that does not match the type of its [Queue].
type DecodeError struct {
	Receipt    Receipt
	Type       string // the Go type
	FailedName string // set if the message was failed
	Unfailed   error  // the error from trying to fail the message, if any
	Err        error  // from encoding/json
}

func (e *DecodeError) Error() string {
	return fmt.Sprintf("%s/%s: cannot decode the payload as %s: %s", e.Receipt.Queue, e.Receipt.ID, e.Type, decodeReason(e.Err))
}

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

func (e *DecodeError) Unwrap() error { return e.Err }
