//go:build unix

package clierr

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// CountsText counts what a queue holds though nothing is due; what is overdue is among what
// is processing.
func (f Details) CountsText() string {
	var parts []string
	for _, part := range []struct {
		n    uint64
		what string
	}{{f.Ready, "ready"}, {f.Processing, "processing"}, {f.Blocked, "blocked"}, {f.Scheduled, "scheduled"}, {f.Overdue, "overdue"}} {
		if part.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", part.n, part.what))
		}
	}
	return strings.Join(parts, ", ")
}

// Details are what an error is about. They fill in the next command, and stand
// beside the error in its JSON form.
type Details struct {
	Queue, ID, Receipt string
	FailedName         string // of a failed message
	Namespace          string // its failed namespace; empty: the default one
	Line               int    // of an NDJSON stream, from 1
	Accepted           *int64 // messages of a stream that were accepted before it
	Run                string // the next command, where the kind of error does not know it
	Advice             string // stands in the place of a next command
	External           bool   // it is not about the store: no path and no next command
	Path               string // what it is about where that is not the store's directory
	Ready, Processing  uint64 // with the next three, what a queue holds though nothing is due
	Blocked, Scheduled uint64
	Overdue            uint64
	Receipts           []string // of claims that happened and could not be printed
}

// A detailedError is an error with its facts.
type detailedError struct {
	err     error
	details Details
}

func (e *detailedError) Error() string { return e.err.Error() }
func (e *detailedError) Unwrap() error { return e.err }

// With joins facts to an error. A nil error stays nil.
func With(err error, f Details) error {
	if err == nil {
		return nil
	}
	return &detailedError{err, f}
}

// DetailsOf collects what is known along the chain; what is nearer to the cause
// was said first and stays.
func DetailsOf(err error) Details {
	var f Details
	var fe *detailedError
	if errors.As(err, &fe) {
		f = fe.details
		inner := DetailsOf(fe.err)
		f.Queue, f.ID = cmp.Or(inner.Queue, f.Queue), cmp.Or(inner.ID, f.ID)
		f.Receipt, f.FailedName = cmp.Or(inner.Receipt, f.Receipt), cmp.Or(inner.FailedName, f.FailedName)
		f.Namespace = cmp.Or(inner.Namespace, f.Namespace)
		f.Run, f.Advice = cmp.Or(inner.Run, f.Run), cmp.Or(inner.Advice, f.Advice)
		f.External = f.External || inner.External
		f.Path = cmp.Or(inner.Path, f.Path)
		f.Ready, f.Processing, f.Blocked = max(f.Ready, inner.Ready), max(f.Processing, inner.Processing), max(f.Blocked, inner.Blocked)
		f.Scheduled, f.Overdue = max(f.Scheduled, inner.Scheduled), max(f.Overdue, inner.Overdue)
		f.Receipts = append(f.Receipts, inner.Receipts...)
		if inner.Line != 0 {
			f.Line = inner.Line
		}
		if inner.Accepted != nil {
			f.Accepted = inner.Accepted
		}
	}
	var lost *queue.LostError
	if errors.As(err, &lost) {
		f.Queue, f.ID = lost.Queue, lost.ID
	}
	var importing *holdfast.ImportingError
	if errors.As(err, &importing) {
		f.Queue = importing.Queue
	}
	var damaged *queue.DamagedError
	if errors.As(err, &damaged) {
		f.Queue, f.ID, f.FailedName = damaged.Queue, damaged.ID, damaged.FailedName
	}
	return f
}
