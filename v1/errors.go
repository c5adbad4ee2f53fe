//go:build unix

package holdfast

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// A Code is an error code shared with the npm package. Test for one with
// errors.Is, or extract it with errors.As.
type Code string

func (c Code) Error() string { return string(c) }

// Errors that any call may return.
const (
	// ErrHelperUnavailable is returned when the system does not support the
	// chosen Route (see LinkError) or Mechanism. Nothing is lost; the next call
	// with a working route completes a partial claim.
	ErrHelperUnavailable = Code("helper-unavailable")

	// ErrPathMismatch is returned when a claim or directory was replaced, a file
	// has unexpected links, or a retirement record is ambiguous. The file named
	// in the error is left for inspection.
	ErrPathMismatch = Code("path-mismatch")

	// ErrNotFile is returned when an entry is not a regular file.
	ErrNotFile = Code("not-file")

	// ErrLockTimeout is returned when a transfer lock stays busy for 45 s or
	// until the context ends. In the latter case the error also wraps the
	// context's error.
	ErrLockTimeout = Code("file_lock_timeout")

	// ErrLockStale is returned when a transfer lock is older than 30 s. The lock
	// is not removed, since its holder may only be slow. See LockError.
	ErrLockStale = Code("file_lock_stale")
)

// Errors from calls that take an ID or write an entry.
const (
	// ErrInvalidPath is returned when an ID is not a portable file name.
	ErrInvalidPath = Code("invalid-path")

	// ErrTooLarge is returned when an entry exceeds Options.MaxEntryBytes.
	ErrTooLarge = Code("too-large")

	// ErrAlreadyExists is returned by Fail when the failed directory holds another entry
	// of this ID. Both are kept.
	ErrAlreadyExists = Code("already-exists")
)

// Errors with no equivalent code in the npm package.
var (
	// ErrNotFound is returned by Load and Fail when the ID has no entry.
	ErrNotFound = errors.New("no such entry")

	// ErrInvalidJSON is returned when an entry is not one JSON value in UTF-8.
	// The *Error names the defect and its position, and never quotes the entry.
	// Use FailID to move a stored entry out of the queue.
	ErrInvalidJSON = errors.New("invalid entry")

	// ErrMigration is returned when Migrate returns an invalid payload. The
	// stored entry is intact and should not be failed.
	ErrMigration = errors.New("the migration returned an invalid entry")

	// ErrSettled is returned by Ack and Fail when the Claim was already
	// acknowledged, failed or closed. The call has no effect.
	ErrSettled = errors.New("the claim was already acknowledged, failed or closed")

	// ErrChanged is returned when another program replaced a file during a read
	// or removed a temporary file before its rename.
	ErrChanged = errors.New("another process changed the file")

	// ErrUncertain is returned when a directory fsync failed or the outcome of a
	// step is unknown. The change may be visible but not durable. Repeat the
	// call to complete it.
	ErrUncertain = errors.New("the change may be visible but not durable; repeat the call")

	// ErrNoDirectory is returned by Open when a path is missing or is not a
	// directory.
	ErrNoDirectory = errors.New("no such queue directory")

	// ErrImported is returned when an import of the directory into a v2 store
	// has started or finished.
	ErrImported = errors.New("the directory was imported into a v2 store")

	// ErrOptions is returned when an option is invalid, or a call needs
	// Options.FailedDir and it is empty.
	ErrOptions = errors.New("invalid option")
)

var errNoFailedDir = fmt.Errorf("the store has no failed directory; set FailedDir: %w", ErrOptions)

// An Error describes a failure on one file. It wraps What, a sentinel error,
// and Err.
type Error struct {
	File string // relative to the queue directory, or a path
	What error
	Why  string // optional explanation
	Err  error  // underlying error, if any
}

func (e *Error) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %v", e.File, e.What)
	if e.Why != "" {
		fmt.Fprintf(&b, ": %s", e.Why)
	}
	if e.Err != nil {
		fmt.Fprintf(&b, ": %v", e.Err)
	}
	return b.String()
}

func (e *Error) Unwrap() []error {
	if e.Err == nil {
		return []error{e.What}
	}
	return []error{e.What, e.Err}
}

// A LinkError reports that the system call a Route needs is unavailable. It
// wraps ErrHelperUnavailable.
type LinkError struct {
	Route    Route
	From, To string
	Errno    syscall.Errno // 0 if the call reported success
	Emulated bool          // the call created a symlink instead
}

func (e *LinkError) Error() string {
	what := "hard link"
	next := "set ClaimBy to RenameNoReplace to avoid hard links"
	if e.Route == RenameNoReplace {
		what = "rename without replacing"
		next = "this filesystem needs hard links or a v2 store"
	}
	why := "created a different file (this system emulates hard links)"
	if !e.Emulated {
		why = "was refused: " + e.Errno.Error()
	}
	return fmt.Sprintf("%v: the %s from %s to %s %s; %s", ErrHelperUnavailable, what, e.From, e.To, why, next)
}

func (e *LinkError) Unwrap() []error {
	if e.Errno == 0 {
		return []error{ErrHelperUnavailable}
	}
	return []error{ErrHelperUnavailable, e.Errno}
}

// A LockError describes a transfer lock that could not be acquired. It wraps
// ErrLockStale or ErrLockTimeout. If you know that the holder has exited, call
// Store.RemoveLock.
type LockError struct {
	What Code
	Dir  string // the queue directory
	Lock Lock
	Err  error // the context's error, if it ended the wait
}

func (e *LockError) Error() string {
	who := "held by an unknown owner"
	if e.Lock.Owner != "" {
		who = "held by owner " + e.Lock.Owner
	}
	if strings.HasSuffix(e.Lock.File, reclaimSuffix) {
		who = "another process was reclaiming the lock, " + who
	}
	s := fmt.Sprintf("%s: %v: %s for %v", filepath.Join(e.Dir, e.Lock.File), e.What, who, e.Lock.Age.Round(time.Second))
	if e.Lock.Stale() {
		s += "; locks are not removed automatically: make sure that its owner is dead, then remove the file"
	}
	if e.Err != nil {
		s += fmt.Sprintf("; stopped waiting: %v", e.Err)
	}
	return s
}

func (e *LockError) Unwrap() []error {
	if e.Err == nil {
		return []error{e.What}
	}
	return []error{e.What, e.Err}
}
