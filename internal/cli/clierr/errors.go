//go:build unix

package clierr

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"example.com/holdfast/queue"
)

// The doctor's own errors.
var (
	ErrUnfit            = errors.New("not fit for v2")
	ErrKillTest         = errors.New("the kill test failed")
	ErrPowerTest        = errors.New("the power test failed")
	ErrNoPowerCut       = errors.New("the power was not away")
	ErrNoPowerTest      = errors.New("no power test was prepared here")
	ErrPowerTestExists  = errors.New("a power test is here already")
	ErrPowerTestRunning = errors.New("prepare still works on it")
	ErrPowerMemory      = errors.New("no reboot leaves what is in memory")
	ErrJournal          = errors.New("the journal cannot serve")
	ErrNoDirectory      = errors.New("no directory")
)

// The command's own errors.
var (
	ErrUsage     = errors.New("usage")
	ErrAmbiguous = errors.New("more than one fits")
	ErrEmpty     = errors.New("nothing is due")
	ErrFaults    = errors.New("the store has faults")
	ErrDemo      = errors.New("the demo did not go as it must")
	ErrDeclined  = errors.New("not confirmed")
	errNothing   = errors.New("nothing there")
	ErrTimedOut  = errors.New("timed out")
)

// A UsageError says that the command was called wrongly.
type UsageError string

func (e UsageError) Error() string        { return string(e) }
func (e UsageError) Is(target error) bool { return target == ErrUsage }

func Usagef(format string, args ...any) error { return UsageError(fmt.Sprintf(format, args...)) }

// A nothingError says that there was nothing to do it to.
type nothingError string

func (e nothingError) Error() string        { return string(e) }
func (e nothingError) Is(target error) bool { return target == errNothing }

func Nothingf(format string, args ...any) error { return nothingError(fmt.Sprintf(format, args...)) }

// FileError is what goes wrong with a file that is none of the store's.
func FileError(name string, err error) error {
	var path *fs.PathError
	if errors.As(err, &path) {
		err = path.Err
	}
	if errors.Is(err, fs.ErrNotExist) {
		return With(fmt.Errorf("%s: no such file", name), Details{External: true})
	}
	return With(fmt.Errorf("%s: %w", name, err), Details{External: true})
}

// A StoppedError says how far an interrupted command came.
type StoppedError struct{ Text string }

func (e *StoppedError) Error() string { return e.Text }
func (e *StoppedError) Unwrap() error { return context.Canceled }

// Interrupted reports whether a call was withdrawn before it entered a commit.
func Interrupted(err error) bool {
	return errors.Is(err, context.Canceled) && !errors.Is(err, queue.ErrUncertain)
}

// TimedOut says of a call that was withdrawn for its time what that means.
func TimedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, queue.ErrUncertain)
}
