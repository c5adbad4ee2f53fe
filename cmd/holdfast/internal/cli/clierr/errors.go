//go:build unix

package clierr

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"example.com/holdfast/queue"
)

// Errors of the doctor command.
var (
	ErrUnsuitableDir    = errors.New("unsuitable directory")
	ErrKillTest         = errors.New("the kill test failed")
	ErrPowerTest        = errors.New("the power test failed")
	ErrNoPowerCut       = errors.New("there was no power cut")
	ErrNoPowerTest      = errors.New("no power test found")
	ErrPowerTestExists  = errors.New("a power test already exists")
	ErrPowerTestRunning = errors.New("the power test is still running")
	ErrPowerMemory      = errors.New("an in-memory filesystem cannot survive a power cut")
	ErrJournal          = errors.New("unusable journal")
	ErrNoDirectory      = errors.New("no directory")
)

// Errors of the other commands.
var (
	ErrUsage     = errors.New("usage")
	ErrAmbiguous = errors.New("ambiguous; it matches")
	ErrEmpty     = errors.New("nothing to claim")
	ErrFaults    = errors.New("the store has faults")
	ErrDemo      = errors.New("the demo failed")
	ErrDeclined  = errors.New("not confirmed")
	ErrOverlap   = errors.New("the source overlaps a store")
	errNothing   = errors.New("nothing to do")
	ErrTimedOut  = errors.New("timed out")

	ErrDamagedPayloads = errors.New("failed because of a damaged payload")
)

// Errors for a message that has not completed.
var (
	ErrLive      = errors.New("has not finished")
	ErrFailed    = errors.New("failed")
	ErrExpired   = errors.New("was not started in time")
	ErrCancelled = errors.New("was cancelled")
	ErrUnknown   = errors.New("is unknown")
)

// A UsageError reports invalid arguments or flags.
type UsageError string

func (e UsageError) Error() string        { return string(e) }
func (e UsageError) Is(target error) bool { return target == ErrUsage }

// Usagef returns a formatted UsageError.
func Usagef(format string, args ...any) error { return UsageError(fmt.Sprintf(format, args...)) }

// Nothingf returns a formatted error that exits with ExitNothing.
func Nothingf(format string, args ...any) error { return Wrapf(errNothing, format, args...) }

// Wrapf returns an error that wraps err but has only the given text.
func Wrapf(err error, format string, args ...any) error {
	return &rewordedError{fmt.Sprintf(format, args...), err}
}

type rewordedError struct {
	text string
	err  error
}

func (e *rewordedError) Error() string { return e.text }
func (e *rewordedError) Unwrap() error { return e.err }

// FileError wraps an error about a file outside the store.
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

// A StoppedError reports the progress of an interrupted command.
type StoppedError struct{ Text string }

func (e *StoppedError) Error() string { return e.Text }
func (e *StoppedError) Unwrap() error { return context.Canceled }

// Interrupted reports whether a call was canceled before it entered a commit.
func Interrupted(err error) bool {
	return errors.Is(err, context.Canceled) && !enteredCommit(err)
}

// TimedOut reports whether a call timed out before it entered a commit.
func TimedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) && !enteredCommit(err)
}

func enteredCommit(err error) bool {
	return errors.Is(err, queue.ErrUncertain) || errors.Is(err, queue.ErrIncomplete)
}
