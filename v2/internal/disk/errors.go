//go:build unix

package disk

import (
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// Package holdfast exports and documents these errors.
var (
	ErrInterruptedInit = needsOperator("the creation of this store was interrupted")
	ErrLockMissing     = needsOperator("the store's lock file is missing; no message is lost")
	ErrDirMissing      = needsOperator("a directory of the store is missing; no message is lost")
	ErrFilesystem      = needsOperator("the filesystem is not supported")
	ErrBusy            = errors.New("the store changes too fast to be read without its lock")
	ErrStaleLock       = needsOperator("the store needs recovery after an interrupted commit")
	ErrDeferred        = filestore.ErrDeferred
)

type CorruptError = queue.CorruptError

// needsOperator returns a sentinel that also matches queue.ErrNeedsOperator.
func needsOperator(text string) error { return &operatorError{text} }

type operatorError struct{ text string }

func (e *operatorError) Error() string { return e.text }
func (e *operatorError) Unwrap() error { return queue.ErrNeedsOperator }

// SyncError makes the error of a filesystem that cannot sync directories match
// ErrFilesystem.
func SyncError(err error) error {
	var e *fsguard.Error
	if errors.As(err, &e) && e.Op == fsguard.OpSyncDir && IsAny(err, syncUnsupported...) {
		return fmt.Errorf("%w: directory fsync does not work here: %w", err, ErrFilesystem)
	}
	return err
}

// IsAny reports whether err matches one of targets.
func IsAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// lockUnsupported lists the errors of a filesystem without flock.
var lockUnsupported = []error{unix.ENOSYS, unix.ENOTSUP, unix.EOPNOTSUPP, unix.EINVAL, unix.ENOLCK}

// syncUnsupported lists the errors of a filesystem that cannot sync a
// directory.
var syncUnsupported = []error{unix.ENOSYS, unix.ENOTSUP, unix.EOPNOTSUPP, unix.EINVAL}

type RecoverySpaceError = filestore.RecoverySpaceError
