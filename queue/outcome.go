package queue

import (
	"encoding/json"
	"fmt"
	"time"
)

// A Ref identifies one generation of a message.
type Ref struct {
	Queue string `json:"queue"`
	ID    string `json:"id"`

	// Generation may be empty in an argument; each method says what that selects.
	Generation string `json:"generation"`
}

// Ref returns the generation that was enqueued or kept.
func (e Enqueued) Ref() Ref { return Ref{e.Queue, e.ID, e.Generation} }

// Ref returns the generation that was claimed.
func (r Receipt) Ref() Ref { return Ref{r.Queue, r.ID, r.Generation} }

// States of an [Outcome] that no live or failed message has.
const (
	Completed State = "completed" // acked
	Cancelled State = "cancelled" // cancelled, cleared or replaced
	Expired   State = "expired"   // it was pending at Message.NotAfter
	Unknown   State = "unknown"   // never enqueued, or its outcome is not retained
)

// Live reports whether s is a pending state or Processing.
func (s State) Live() bool { return s == Ready || s == Scheduled || s == Blocked || s == Processing }

// An Outcome says what has become of one generation.
//
// A failure is known as long as the failed message is kept. Other outcomes are
// known for Message.Retention or Settings.Retention after the message ended,
// which by default is not at all. An expiry is known for at least an hour.
type Outcome struct {
	Ref   Ref
	State State

	Progress   []byte    // Processing: the JSON value last reported, or nil
	Result     []byte    // Completed: the JSON value of the ack, or nil
	Error      string    // Failed: the last error. Cancelled, Expired: the reason
	FailedName string    // Failed: empty once the message is purged
	Namespace  string    // of FailedName
	EndedAt    time.Time // zero while it is live or unknown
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
