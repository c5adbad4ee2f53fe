package worker

import (
	"errors"
	"fmt"

	"example.com/holdfast/queue"
)

// Causes of a handler's cancelled context. The only other cause is an error
// that wraps queue.ErrLost.
var (
	// ErrTimeout means that Options.Timeout has passed. The handler's result is
	// still used.
	ErrTimeout = errors.New("the handler timed out")

	// ErrDraining means that the worker is shutting down. If the handler
	// returns the context's error, its message is released without counting a
	// failure, unless it is too long for the budget of [RunUntilIdle].
	ErrDraining = errors.New("the worker is shutting down")

	// ErrCancelled means that Store.Cancel was called for the message. If the
	// handler returns any error, the message ends as cancelled; nil still acks
	// it. The lease is renewed meanwhile, also after Options.Grace.
	ErrCancelled = errors.New("the message was cancelled")
)

// A storeError is returned when Run stops because store calls fail.
type storeError struct {
	Op       Op  // claim, settle, renew, reap, wait or watch
	Failures int // consecutive; 1 for a fatal error
	Err      error
}

func (e *storeError) Error() string {
	if e.Failures <= 1 {
		return fmt.Sprintf("the worker stopped because %s failed: %v", e.Op, e.Err)
	}
	return fmt.Sprintf("the worker stopped after %s failed %d times in a row: %v", e.Op, e.Failures, e.Err)
}

func (e *storeError) Unwrap() error { return e.Err }

// An UnsettledError is returned when Run had to stop before it could settle
// some claims. Those messages are delivered again after their leases are
// reaped.
type UnsettledError struct {
	Receipts []queue.Receipt
	Err      error // the last settlement error
	Cause    error // why Run ended; nil: its context was cancelled
}

func (e *UnsettledError) Error() string {
	text := fmt.Sprintf("the results of %d messages were not recorded; they will be delivered again after their leases expire: %v", len(e.Receipts), e.Err)
	if e.Cause != nil {
		return e.Cause.Error() + "; " + text
	}
	return text
}

// Unwrap returns Cause and Err, omitting nil.
func (e *UnsettledError) Unwrap() []error {
	var errs []error
	for _, err := range []error{e.Cause, e.Err} {
		if err != nil {
			errs = append(errs, err)
		}
	}
	return errs
}

// A PanicError reports a handler that panicked or called runtime.Goexit. It
// counts as one failure.
type PanicError struct {
	Value  any    // of the panic; nil when Goexit
	Goexit bool   // the handler called runtime.Goexit, as testing's FailNow does
	Stack  string // the innermost calls, the panicking one first
}

func (e *PanicError) Error() string {
	if e.Goexit {
		return "the handler called runtime.Goexit\n" + e.Stack
	}
	value := fmt.Sprint(e.Value)
	if len(value) > maxPanicBytes { // leave room for the stack in a last error
		value = value[:maxPanicBytes] + "…"
	}
	return "the handler panicked: " + value + "\n" + e.Stack
}

const maxPanicBytes = 300

// Unwrap returns the panic value if it is an error.
func (e *PanicError) Unwrap() error {
	err, _ := e.Value.(error)
	return err
}
