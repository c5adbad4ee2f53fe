package queue

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"example.com/holdfast/internal/jsoncheck"
)

// All engines validate arguments with the functions in this file.

// Limits and defaults.
const (
	DefaultMaxPayloadBytes = 16 << 20
	DefaultMaxPayloadDepth = 512

	MaxClaim  = 10000 // messages per claim
	MaxUpdate = 10000 // changes per Update

	MaxErrorBytes  = 1024 // a longer last error is truncated
	MaxCursorBytes = 1024 // a longer cursor is refused

	MaxInlineBytes   = 16 << 10 // a result, or the payload of a Periodic
	MaxProgressBytes = 1024
	MaxHeaders       = 32
	MaxHeaderBytes   = 4096 // all names and values of a message
	MaxPriority      = 1000

	DefaultUniqueFor   = 24 * time.Hour
	DefaultMaxFailures = 20
	DefaultMaxExpiries = 10
	DefaultReapLimit   = 100
)

// MaxLease is the longest lease or delay.
const MaxLease = 100 * 365 * 24 * time.Hour

// maxTime is the last millisecond of the year 9999.
var maxTime = time.UnixMilli(253402300799999).UTC()

// Check validates every field except Payload. An empty ID is valid.
func (m Message) Check() error {
	if m.ID != "" {
		if err := CheckID(m.ID); err != nil {
			return err
		}
	}
	if err := CheckText("key", m.Key); err != nil {
		return err
	}
	if m.IfExists < Refuse || m.IfExists > Replace {
		return fmt.Errorf("%v must be Refuse, Keep or Replace: %w", m.IfExists, ErrInvalid)
	}
	if !m.NotBefore.IsZero() && (m.NotBefore.Before(time.UnixMilli(0)) || m.NotBefore.After(maxTime)) {
		return fmt.Errorf("NotBefore must be in the years 1970 to 9999: %w", ErrInvalid)
	}
	if m.Delay != 0 && !m.NotBefore.IsZero() {
		return fmt.Errorf("set either Delay or NotBefore, not both: %w", ErrInvalid)
	}
	if m.UniqueFor != 0 && m.Unique == "" {
		return &FieldError{"UniqueFor", "requires Unique", ErrInvalid}
	}
	if CheckText("kind", m.Kind) != nil {
		return &FieldError{"Kind", "must be " + validText, ErrInvalidName}
	}
	if m.UniqueFor == UniqueWhileLive {
		m.UniqueFor = 0
	}
	return cmp.Or(
		checkDelay(m.Delay), checkHeaders(m.Headers), checkRange("Priority", m.Priority, MaxPriority),
		checkRange("Retention", m.Retention, MaxLease), checkRange("UniqueFor", m.UniqueFor, MaxLease),
	)
}

const validText = "at most 128 bytes of UTF-8 without control characters"

func checkHeaders(headers map[string]string) error {
	size := 0
	for name, value := range headers {
		if name == "" || CheckText("name", name) != nil || !utf8.ValidString(value) {
			return &FieldError{"Headers", "must have UTF-8 values, and non-empty names of " + validText, ErrInvalid}
		}
		size += len(name) + len(value)
	}
	if len(headers) > MaxHeaders || size > MaxHeaderBytes {
		reason := fmt.Sprintf("has %d entries of %d bytes, the limits are %d and %d", len(headers), size, MaxHeaders, MaxHeaderBytes)
		return &FieldError{"Headers", reason, ErrTooLarge}
	}
	return nil
}

// CheckResult returns a *FieldError unless result is empty or one JSON value of
// at most [MaxInlineBytes].
func CheckResult(result []byte) error { return checkValue("Result", result, MaxInlineBytes) }

// CheckProgress is like [CheckResult], with the limit [MaxProgressBytes].
func CheckProgress(progress []byte) error { return checkValue("Progress", progress, MaxProgressBytes) }

func checkValue(field string, value []byte, limit int) error {
	switch {
	case len(value) > limit:
		return &FieldError{field, fmt.Sprintf("has %d bytes, the limit is %d", len(value), limit), ErrTooLarge}
	case len(value) > 0:
		if err := jsoncheck.Check(value, DefaultMaxPayloadDepth); err != nil {
			return &FieldError{field, "must be valid JSON: " + err.Error(), ErrInvalidPayload}
		}
	}
	return nil
}

// Checked fills in the defaults. An invalid option returns ErrInvalid.
func (o ClaimOptions) Checked() (ClaimOptions, error) {
	switch {
	case o.Max < 0 || o.Max > MaxClaim:
		return o, fmt.Errorf("option Max is %d, must be from 1 to %d: %w", o.Max, MaxClaim, ErrInvalid)
	case o.MaxBytes < 0:
		return o, fmt.Errorf("MaxBytes is %d, must be positive, or 0 for no limit: %w", o.MaxBytes, ErrInvalid)
	case o.Max == 0:
		o.Max = 1
	}
	if err := CheckText("label", o.Label); err != nil {
		return o, err
	}
	var err error
	o.Lease, err = CheckLease(o.Lease)
	return o, err
}

// Checked fills in the defaults. An invalid option returns ErrInvalid.
func (o LoadOptions) Checked() (LoadOptions, error) {
	if err := CheckText("label", o.Label); err != nil {
		return o, err
	}
	var err error
	o.Lease, err = CheckLease(o.Lease)
	return o, err
}

// Checked fills in the defaults and truncates Cause. An invalid option returns
// ErrInvalid.
func (o RetryOptions) Checked() (RetryOptions, error) {
	if err := checkDelay(o.Delay); err != nil {
		return o, err
	}
	if o.MaxFailures == 0 {
		o.MaxFailures = DefaultMaxFailures
	}
	o.Cause = CutError(o.Cause)
	return o, nil
}

// Checked returns ErrInvalid if Delay is out of range.
func (o ReleaseOptions) Checked() (ReleaseOptions, error) { return o, checkDelay(o.Delay) }

// Checked truncates Cause. It returns ErrInvalidName if As is not a valid ID.
func (o FailOptions) Checked() (FailOptions, error) {
	if o.As != "" {
		if err := CheckID(o.As); err != nil {
			return o, err
		}
	}
	o.Cause = CutError(o.Cause)
	return o, nil
}

// Checked fills in the defaults. An invalid option returns ErrInvalid.
func (o ReapOptions) Checked() (ReapOptions, error) {
	for _, name := range o.Queues {
		if err := CheckQueue(name); err != nil {
			return o, err
		}
	}
	switch {
	case o.Receipt != nil && len(o.Queues) > 0:
		return o, fmt.Errorf("set either Queues or Receipt, not both: %w", ErrInvalid)
	case o.Limit < 0 || o.Limit > MaxClaim:
		return o, fmt.Errorf("option Limit is %d, must be from 1 to %d: %w", o.Limit, MaxClaim, ErrInvalid)
	case o.Limit == 0:
		o.Limit = DefaultReapLimit
	}
	if o.MaxExpiries == 0 {
		o.MaxExpiries = DefaultMaxExpiries
	}
	if o.Receipt != nil {
		return o, o.Receipt.Check()
	}
	return o, nil
}

// Check returns ErrInvalid if an option is invalid.
func (o WaitOptions) Check() error {
	for _, name := range o.Queues {
		if err := CheckQueue(name); err != nil {
			return err
		}
	}
	if o.Message == "" {
		return nil
	}
	if len(o.Queues) != 1 {
		return fmt.Errorf("waiting for a message requires exactly one queue: %w", ErrInvalid)
	}
	return CheckID(o.Message)
}

// CheckLease returns lease, or [DefaultLease] for zero. It returns ErrInvalid
// if lease is out of range.
func CheckLease(lease time.Duration) (time.Duration, error) {
	switch {
	case lease == 0:
		return DefaultLease, nil
	case lease == NoDeadline:
		return lease, nil
	case lease < time.Millisecond || lease > MaxLease:
		return 0, fmt.Errorf("lease is %s, must be from 1ms to %s, or NoDeadline: %w", lease, MaxLease, ErrInvalid)
	}
	return lease, nil
}

func checkDelay(delay time.Duration) error {
	if delay < 0 || delay > MaxLease {
		return fmt.Errorf("delay is %s, must be from 0 to %s: %w", delay, MaxLease, ErrInvalid)
	}
	return nil
}

// CheckCursor returns ErrInvalid unless s is valid UTF-8 of at most
// [MaxCursorBytes].
func CheckCursor(s string) error {
	if len(s) > MaxCursorBytes {
		return fmt.Errorf("cursor has %d bytes, the limit is %d: %w", len(s), MaxCursorBytes, ErrTooLarge)
	}
	if !utf8.ValidString(s) {
		return fmt.Errorf("cursor is not valid UTF-8: %w", ErrInvalid)
	}
	return nil
}

// CheckNamespace returns ErrInvalidName unless name is empty or a valid queue name.
func CheckNamespace(name string) error {
	if name == "" {
		return nil
	}
	if err := CheckQueue(name); err != nil {
		return fmt.Errorf("a namespace is named like a queue: %w", err)
	}
	return nil
}

// CutError prepares s for storage as a last error. It replaces invalid UTF-8
// and truncates to [MaxErrorBytes] at a rune boundary.
func CutError(s string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if len(s) <= MaxErrorBytes {
		return s
	}
	most := MaxErrorBytes
	for !utf8.RuneStart(s[most]) {
		most--
	}
	return s[:most]
}
