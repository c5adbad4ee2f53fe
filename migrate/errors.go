//go:build unix

package migrate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	v1 "example.com/holdfast/v1"
)

// Import returns these before it starts. At most, it has removed the named
// locks and finished interrupted v1 transitions.
var (
	// ErrLocked is returned, in a *LocksError, when a transfer lock exists that
	// is not in Options.RemoveLocks.
	ErrLocked = errors.New("a transfer lock exists")

	// ErrUnimportable is returned, in a *ProblemsError, when entries are
	// invalid.
	ErrUnimportable = errors.New("some entries cannot be imported")

	// ErrOtherImport is returned, in a *MarkerError, when the marker names
	// another store, queue or failed directory, or gives the directory another role.
	ErrOtherImport = errors.New("the directory belongs to another import")

	// ErrClosedSource is returned, in a *MarkerError, when the directory has
	// already been imported.
	ErrClosedSource = errors.New("the directory was already imported")

	// ErrEmptySource is returned, in a *DirectoryError, when the queue directory
	// holds no v1 files.
	ErrEmptySource = errors.New("not a v1 queue: the directory contains no v1 files")
)

// These errors concern an import that has started.
var (
	// ErrSourceChanged is returned, in a *ProblemsError, when files change
	// during the import. The import stays open, so its messages cannot be claimed.
	ErrSourceChanged = errors.New("a program changed the directory during the import")

	// ErrNoImport is returned when Abandon or RemoveSource finds no import.
	ErrNoImport = errors.New("no import was started")

	// ErrNotClosed is returned when RemoveSource finds the import open. Import
	// and Abandon also return it, with MarkerError.NotInStore set, when the
	// marker is closed but the store has no record of that.
	ErrNotClosed = errors.New("the import has not finished")
)

// These errors give a specific text to a sentinel of another package.
var (
	errNotStopped = rules.Subclass("old programs may still be using the directory; stop them, disable their restart, and set Options.SourceStopped", queue.ErrInvalid)
	errSwapped    = rules.Subclass("the failed directory looks like a queue directory; --from and --failed may be swapped", queue.ErrInvalid)
	errInStore    = rules.Subclass("a v1 directory and a v2 store must not contain each other", queue.ErrInvalid)
	errMarker     = rules.Subclass("the import marker cannot be read", queue.ErrNeedsOperator)
)

// errTaken heads a list of problems that wrap queue.ErrDuplicate or
// queue.ErrFailedExists.
var errTaken = errors.New("the queue has messages with the same IDs")

// LocksError lists existing transfer locks. It unwraps to ErrLocked.
type LocksError struct{ Locks []v1.HeldLock }

func (e *LocksError) Error() string {
	texts := make([]string, len(e.Locks))
	for i, l := range e.Locks {
		texts[i] = LockText(l)
	}
	next := "remove it only if you know that its owner is dead"
	if e.Active() {
		next = "its owner may still be running: stop it and try again"
	}
	return fmt.Sprintf("%v: %s; %s", ErrLocked, summarize(texts), next)
}

// Active reports whether a lock is recent enough to suggest a running owner.
func (e *LocksError) Active() bool {
	return slices.ContainsFunc(e.Locks, func(l v1.HeldLock) bool { return !l.Stale() })
}

func (e *LocksError) Unwrap() error { return ErrLocked }

// LockText describes a lock in one line.
func LockText(l v1.HeldLock) string {
	s := l.File
	if l.ID != "" {
		s += " for entry " + l.ID
	}
	if l.Owner != "" {
		s += ", owner " + l.Owner
	}
	return fmt.Sprintf("%s, created %v ago", s, l.Age.Round(time.Second))
}

// RecordsError lists retirement records that cannot be recovered safely. It
// unwraps to v1.ErrPathMismatch.
type RecordsError struct{ Records []v1.Record }

func (e *RecordsError) Error() string {
	texts := make([]string, len(e.Records))
	for i, r := range e.Records {
		texts[i] = r.File + ": " + r.Why
	}
	return fmt.Sprintf("a retirement record is ambiguous: %s; docs/format-v1.md describes valid records", summarize(texts))
}

func (e *RecordsError) Unwrap() error { return v1.ErrPathMismatch }

// ProblemsError lists files. It unwraps to What and to the error of each file.
// If entries have the IDs of messages in the store, those errors are
// queue.ErrDuplicate and queue.ErrFailedExists.
type ProblemsError struct {
	What     error
	Problems []Problem
}

func (e *ProblemsError) Error() string {
	texts := make([]string, len(e.Problems))
	for i, p := range e.Problems {
		texts[i] = p.String()
	}
	return fmt.Sprintf("%v: %s", e.What, summarize(texts))
}

func (e *ProblemsError) Unwrap() []error {
	errs := []error{e.What}
	for _, p := range e.Problems {
		errs = append(errs, p.Err)
	}
	return errs
}

// String returns the error text, starting with the file name.
func (p Problem) String() string {
	text := p.Err.Error()
	if strings.HasPrefix(text, p.File+": ") {
		return text
	}
	return p.File + ": " + text
}

// summarize joins the first few texts and counts the rest.
func summarize(texts []string) string {
	const most = 3
	if len(texts) <= most {
		return strings.Join(texts, "; ")
	}
	return fmt.Sprintf("%s; and %d more", strings.Join(texts[:most], "; "), len(texts)-most)
}

// MarkerError describes the import that a directory belongs to. It unwraps to
// ErrOtherImport, ErrClosedSource or ErrNotClosed.
type MarkerError struct {
	What                error
	Dir                 string
	Store, Queue, Token string
	OtherStore          bool // Store differs from the store passed to the call

	GivenAsFailed    bool // Dir is Options.Failed, not Options.From
	ImportedAsFailed bool // the marker says that Dir is a failed directory

	NotInStore bool   // the marker is closed, but the store disagrees
	Open       bool   // if forgotten: the import is open in the store
	FailedDir  string // if forgotten: a failed directory with a marker of the same import
	Why        string // may be empty
}

func (e *MarkerError) Error() string {
	which := "store"
	if e.OtherStore {
		which = "a different store"
	}
	s := fmt.Sprintf("%s: %v (%s %s, queue %s, import %s)", e.Dir, e.What, which, e.Store, e.Queue, e.Token)
	if e.Why != "" {
		s += ": " + e.Why
	}
	return s
}

func (e *MarkerError) Unwrap() error { return e.What }

// DirectoryError reports an unsuitable directory. It unwraps to ErrEmptySource, or
// to queue.ErrInvalid if the directory overlaps a v2 store or Swapped is set.
type DirectoryError struct {
	Dir     string
	What    error
	Why     string // may be empty
	Swapped bool   // the failed directory holds files that only a queue directory has
}

func (e *DirectoryError) Error() string {
	s := fmt.Sprintf("%s: %v", e.Dir, e.What)
	if e.Why != "" {
		s += ": " + e.Why
	}
	return s
}

func (e *DirectoryError) Unwrap() error { return e.What }
