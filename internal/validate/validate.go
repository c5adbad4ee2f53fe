// Package validate checks the arguments of queue.Store and fills in their
// defaults. All engines use it.
package validate

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"time"
	"unicode/utf8"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// maxTime is the last millisecond of the year 9999.
var maxTime = time.UnixMilli(253402300799999).UTC()

// Message validates every field except Payload. An empty ID is valid.
func Message(m queue.Message) error {
	if err := m.Err(); err != nil {
		return err
	}
	if m.ID != "" {
		if err := rules.CheckID(m.ID); err != nil {
			return err
		}
	}
	if err := rules.CheckText("key", m.Key); err != nil {
		return err
	}
	if m.IfExists < queue.Refuse || m.IfExists > queue.Replace {
		return fmt.Errorf("%v must be Refuse, Keep or Replace: %w", m.IfExists, queue.ErrInvalid)
	}
	if !m.NotBefore.IsZero() && (m.NotBefore.Before(time.UnixMilli(0)) || m.NotBefore.After(maxTime)) {
		return fmt.Errorf("NotBefore must be in the years 1970 to 9999: %w", queue.ErrInvalid)
	}
	if m.Delay != 0 && !m.NotBefore.IsZero() {
		return fmt.Errorf("set either Delay or NotBefore, not both: %w", queue.ErrInvalid)
	}
	if m.UniqueFor != 0 && m.Unique == "" {
		return &queue.FieldError{Field: "UniqueFor", Reason: "requires Unique", Err: queue.ErrInvalid}
	}
	if err := Kind(m.Kind); err != nil {
		return err
	}
	if err := Group(m.Group); err != nil {
		return err
	}
	if m.UniqueFor == queue.UniqueWhileLive {
		m.UniqueFor = 0
	}
	return cmp.Or(
		checkDelay(m.Delay), checkExpiry(m), checkHeaders(m.Headers), checkRange("Priority", m.Priority, rules.MaxPriority),
		checkRange("Retention", m.Retention, rules.MaxLease), checkRange("UniqueFor", m.UniqueFor, rules.MaxLease),
	)
}

func checkExpiry(m queue.Message) error {
	invalid := func(field, reason string) error {
		return &queue.FieldError{Field: field, Reason: reason, Err: queue.ErrInvalid}
	}
	switch {
	case m.TTL > 0 && m.TTL <= m.Delay:
		return invalid("TTL", "counts from the enqueue, so it must be longer than Delay")
	case m.NotAfter.IsZero():
	case m.TTL != 0:
		return invalid("TTL", "cannot be combined with NotAfter")
	case !m.NotAfter.After(time.UnixMilli(0)) || m.NotAfter.After(maxTime):
		return invalid("NotAfter", "must be in the years 1970 to 9999")
	case !m.NotAfter.After(m.NotBefore):
		return invalid("NotAfter", "must be later than NotBefore")
	}
	return checkRange("TTL", m.TTL, rules.MaxLease)
}

const validText = "at most 128 bytes of UTF-8 without control characters"

// FinishedStates lists the states in which a message can end.
var FinishedStates = []queue.State{queue.Completed, queue.Failed, queue.Cancelled, queue.Expired}

// Kind returns a *FieldError unless kind is short text.
func Kind(kind string) error {
	if rules.CheckText("kind", kind) != nil {
		return &queue.FieldError{Field: "Kind", Reason: "must be " + validText, Err: queue.ErrInvalid}
	}
	return nil
}

// TimeRange returns a *FieldError for an invalid Since or Until of a listing.
func TimeRange(since, until time.Time) error {
	const inRange = "must be in the years 1970 to 9999"
	outOfRange := func(t time.Time) bool { return !t.IsZero() && (t.Before(time.UnixMilli(0)) || t.After(maxTime)) }
	switch {
	case outOfRange(since):
		return &queue.FieldError{Field: "Since", Reason: inRange, Err: queue.ErrInvalid}
	case outOfRange(until):
		return &queue.FieldError{Field: "Until", Reason: inRange, Err: queue.ErrInvalid}
	case !until.IsZero() && until.Before(since):
		return &queue.FieldError{Field: "Until", Reason: "must not be before the start of the range", Err: queue.ErrInvalid}
	}
	return nil
}

// Group returns a *FieldError unless name is short text.
func Group(name string) error {
	if rules.CheckText("group", name) != nil {
		return &queue.FieldError{Field: "Group", Reason: "must be " + validText, Err: queue.ErrInvalid}
	}
	return nil
}

func checkHeaders(headers map[string]string) error {
	size := 0
	for name, value := range headers {
		if name == "" || rules.CheckText("name", name) != nil || !utf8.ValidString(value) {
			return &queue.FieldError{Field: "Headers", Reason: "must have UTF-8 values, and non-empty names of " + validText, Err: queue.ErrInvalid}
		}
		size += len(name) + len(value)
	}
	if len(headers) > rules.MaxHeaders || size > rules.MaxHeaderBytes {
		reason := fmt.Sprintf("has %d entries of %d bytes, the limits are %d and %d", len(headers), size, rules.MaxHeaders, rules.MaxHeaderBytes)
		return &queue.FieldError{Field: "Headers", Reason: reason, Err: queue.ErrTooLarge}
	}
	return nil
}

// Result returns a *FieldError unless result is empty or one JSON value of
// at most [rules.MaxInlineBytes].
func Result(result []byte) error { return checkValue("Result", result, rules.MaxInlineBytes) }

// Progress is like [Result], with the limit [rules.MaxProgressBytes].
func Progress(progress []byte) error { return checkValue("Progress", progress, rules.MaxProgressBytes) }

// Checkpoint returns a *FieldError unless checkpoint is one JSON value of at most
// [rules.MaxCheckpointBytes].
func Checkpoint(checkpoint []byte) error {
	if len(checkpoint) == 0 {
		return &queue.FieldError{Field: "Checkpoint", Reason: "must be a JSON value, but is empty", Err: queue.ErrInvalidPayload}
	}
	return checkValue("Checkpoint", checkpoint, rules.MaxCheckpointBytes)
}

func checkValue(field string, value []byte, limit int) error {
	if reason, err := rules.CheckValue(value, limit); err != nil {
		return &queue.FieldError{Field: field, Reason: reason, Err: err}
	}
	return nil
}

// ClaimOptions fills in the defaults. An invalid option returns ErrInvalid.
func ClaimOptions(o queue.ClaimOptions) (queue.ClaimOptions, error) {
	switch {
	case o.Max < 0 || o.Max > rules.MaxClaim:
		return o, fmt.Errorf("option Max is %d, must be from 1 to %d: %w", o.Max, rules.MaxClaim, queue.ErrInvalid)
	case o.MaxBytes < 0:
		return o, fmt.Errorf("MaxBytes is %d, must be positive, or 0 for no limit: %w", o.MaxBytes, queue.ErrInvalid)
	case o.Max == 0:
		o.Max = 1
	}
	if err := rules.CheckText("label", o.Label); err != nil {
		return o, err
	}
	var err error
	o.Lease, err = Lease(o.Lease)
	return o, err
}

// LoadOptions fills in the defaults. An invalid option returns ErrInvalid.
func LoadOptions(o queue.LoadOptions) (queue.LoadOptions, error) {
	if err := rules.CheckText("label", o.Label); err != nil {
		return o, err
	}
	var err error
	o.Lease, err = Lease(o.Lease)
	return o, err
}

// RetryOptions fills in the defaults and truncates Error. An invalid option returns
// ErrInvalid.
func RetryOptions(o queue.RetryOptions) (queue.RetryOptions, error) {
	if err := cmp.Or(checkDelay(o.Delay), checkRange("FirstDelay", o.FirstDelay, rules.MaxLease)); err != nil {
		return o, err
	}
	if o.MaxFailures == 0 {
		o.MaxFailures = rules.DefaultMaxFailures
	}
	o.Error = rules.CutError(o.Error)
	return o, nil
}

// ReleaseOptions truncates Error. It returns ErrInvalid if Delay is out of range,
// or if both Sleep and Unhandled are set.
func ReleaseOptions(o queue.ReleaseOptions) (queue.ReleaseOptions, error) {
	if o.Sleep && o.Unhandled {
		return o, fmt.Errorf("a release is either a sleep or unhandled, not both: %w", queue.ErrInvalid)
	}
	o.Error = rules.CutError(o.Error)
	return o, checkDelay(o.Delay)
}

// PauseOptions returns a *FieldError if an option is invalid.
func PauseOptions(o queue.PauseOptions) error {
	return cmp.Or(Group(o.Group), checkRange("For", o.For, rules.MaxLease))
}

// FailOptions truncates Error. It returns ErrInvalid if As is not a valid ID.
func FailOptions(o queue.FailOptions) (queue.FailOptions, error) {
	if o.As != "" {
		if err := rules.CheckID(o.As); err != nil {
			return o, err
		}
	}
	o.Error = rules.CutError(o.Error)
	return o, nil
}

// ReapOptions fills in the defaults. An invalid option returns ErrInvalid.
func ReapOptions(o queue.ReapOptions) (queue.ReapOptions, error) {
	for _, name := range o.Queues {
		if err := rules.CheckQueue(name); err != nil {
			return o, err
		}
	}
	switch {
	case o.Receipt != nil && len(o.Queues) > 0:
		return o, fmt.Errorf("set either Queues or Receipt, not both: %w", queue.ErrInvalid)
	case o.Limit < 0 || o.Limit > rules.MaxClaim:
		return o, fmt.Errorf("option Limit is %d, must be from 1 to %d: %w", o.Limit, rules.MaxClaim, queue.ErrInvalid)
	case o.Limit == 0:
		o.Limit = rules.DefaultReapLimit
	}
	if o.MaxExpiries == 0 {
		o.MaxExpiries = rules.DefaultMaxExpiries
	}
	if o.Receipt != nil {
		return o, rules.CheckReceipt(*o.Receipt)
	}
	return o, nil
}

// WaitOptions returns ErrInvalid if an option is invalid.
func WaitOptions(o queue.WaitOptions) error {
	for _, name := range o.Queues {
		if err := rules.CheckQueue(name); err != nil {
			return err
		}
	}
	if o.Message == "" {
		return nil
	}
	if len(o.Queues) != 1 {
		return fmt.Errorf("waiting for a message requires exactly one queue: %w", queue.ErrInvalid)
	}
	return rules.CheckID(o.Message)
}

// Lease returns lease, or [DefaultLease] for zero. It returns ErrInvalid
// if lease is out of range.
func Lease(lease time.Duration) (time.Duration, error) {
	switch {
	case lease == 0:
		return queue.DefaultLease, nil
	case lease == queue.NoDeadline:
		return lease, nil
	case lease < time.Millisecond || lease > rules.MaxLease:
		return 0, fmt.Errorf("lease is %s, must be from 1ms to %s, or NoDeadline: %w", lease, rules.MaxLease, queue.ErrInvalid)
	}
	return lease, nil
}

func checkDelay(delay time.Duration) error {
	if delay < 0 || delay > rules.MaxLease {
		return fmt.Errorf("delay is %s, must be from 0 to %s: %w", delay, rules.MaxLease, queue.ErrInvalid)
	}
	return nil
}

// Ref returns ErrInvalid if a field is not a valid name.
func Ref(r queue.Ref) error {
	if err := rules.CheckQueue(r.Queue); err != nil {
		return err
	}
	if err := rules.CheckID(r.ID); err != nil || r.Generation == "" {
		return err
	}
	return rules.CheckComponent("generation", r.Generation)
}

// Settings returns a *FieldError for the first invalid field.
func Settings(s queue.Settings) error {
	return cmp.Or(
		checkRange("Retention", s.Retention, rules.MaxLease),
		checkRange("MaxPending", s.MaxPending, math.MaxInt32),
		checkRange("Concurrency", s.Concurrency, math.MaxInt32),
		checkRate("Rate", s.Rate),
		checkRange("GroupConcurrency", s.GroupConcurrency, math.MaxInt32),
		checkRate("GroupRate", s.GroupRate),
	)
}

// ConfigureOptions returns an error for the first invalid field.
func ConfigureOptions(o queue.ConfigureOptions) error {
	given := queue.Settings{
		Retention: orZero(o.Retention), MaxPending: orZero(o.MaxPending),
		Concurrency: orZero(o.Concurrency), Rate: orZero(o.Rate),
		GroupConcurrency: orZero(o.GroupConcurrency), GroupRate: orZero(o.GroupRate),
	}
	return cmp.Or(Settings(given), rules.CheckNamespace(orZero(o.FailedNamespace)))
}

func orZero[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

func checkRate(field string, r queue.Rate) error {
	count, per := field+".Count", field+".Per"
	if err := cmp.Or(checkRange(count, r.Count, math.MaxInt32), checkRange(per, r.Per, rules.MaxLease)); err != nil {
		return err
	}
	if (r.Count == 0) != (r.Per == 0) {
		return &queue.FieldError{Field: count, Reason: "and " + per + " must be set together", Err: queue.ErrInvalid}
	}
	return nil
}

func checkRange[T int | time.Duration](field string, value, most T) error {
	if value < 0 || value > most {
		return &queue.FieldError{Field: field, Reason: fmt.Sprintf("is %v, must be from 0 to %v", value, most), Err: queue.ErrInvalid}
	}
	return nil
}

// Dereference returns the change that c points to, or c if it is not a pointer.
// A nil pointer is returned unchanged.
func Dereference(c queue.Change) queue.Change {
	v := reflect.ValueOf(c)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return c
	}
	return v.Elem().Interface().(queue.Change)
}
