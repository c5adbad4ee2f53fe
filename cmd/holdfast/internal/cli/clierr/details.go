//go:build unix

package clierr

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// CountsText lists the nonzero message counts. Overdue messages also count as
// processing.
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

// Details describe the subject of an error. They fill the placeholders of the
// suggested command and appear in the JSON output.
type Details struct {
	Queue, ID, Receipt string
	Generation         string
	FailedName         string
	Namespace          string // empty means the default
	Line               int    // NDJSON line number, from 1
	Accepted           *int64 // NDJSON messages accepted before the error
	Run                string // a result of Session.Suggest; overrides Kind.Next
	Advice             string // printed instead of a command
	External           bool   // not a store error: print no path or command
	Path               string // overrides the store directory
	Ready, Processing  uint64 // message counts when nothing is due
	Blocked, Scheduled uint64
	Overdue            uint64
	Receipts           []string // committed claims that could not be printed
}

// A detailedError attaches Details to an error.
type detailedError struct {
	err     error
	details Details
}

func (e *detailedError) Error() string { return e.err.Error() }
func (e *detailedError) Unwrap() error { return e.err }

// With attaches details to err. It returns nil if err is nil.
func With(err error, f Details) error {
	if err == nil {
		return nil
	}
	return &detailedError{err, f}
}

// DetailsOf merges the details in err's chain. The innermost value wins.
func DetailsOf(err error) Details {
	var f Details
	var fe *detailedError
	if errors.As(err, &fe) {
		f = fe.details
		inner := DetailsOf(fe.err)
		f.Queue = cmp.Or(inner.Queue, f.Queue)
		f.ID = cmp.Or(inner.ID, f.ID)
		f.Generation = cmp.Or(inner.Generation, f.Generation)
		f.Receipt = cmp.Or(inner.Receipt, f.Receipt)
		f.FailedName = cmp.Or(inner.FailedName, f.FailedName)
		f.Namespace = cmp.Or(inner.Namespace, f.Namespace)
		f.Run = cmp.Or(inner.Run, f.Run)
		f.Advice = cmp.Or(inner.Advice, f.Advice)
		f.External = f.External || inner.External
		f.Path = cmp.Or(inner.Path, f.Path)
		f.Ready = max(f.Ready, inner.Ready)
		f.Processing = max(f.Processing, inner.Processing)
		f.Blocked = max(f.Blocked, inner.Blocked)
		f.Scheduled = max(f.Scheduled, inner.Scheduled)
		f.Overdue = max(f.Overdue, inner.Overdue)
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
		f.Queue = lost.Queue
		f.ID = lost.ID
	}
	var importing *filestore.ImportingError
	if errors.As(err, &importing) {
		f.Queue = importing.Queue
	}
	var damaged *queue.DamagedError
	if errors.As(err, &damaged) {
		f.Queue = damaged.Queue
		f.ID = damaged.ID
		f.FailedName = damaged.FailedName
	}
	var flow *queue.FailedFlowError
	if errors.As(err, &flow) {
		f.Queue = flow.Root.Queue
		f.ID = flow.Root.ID
		f.FailedName = flow.FailedName
		f.Namespace = flow.Namespace
	}
	return f
}
