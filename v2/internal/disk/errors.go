//go:build unix

package disk

import (
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// Package holdfast exports and documents these errors.
var (
	ErrInterruptedInit    = needsOperator("the creation of this store was interrupted")
	ErrInterruptedRestore = needsOperator("a restore into this directory was interrupted")
	ErrFilesystem         = needsOperator("the filesystem is not supported")
	ErrBusy               = errors.New("the store changes too fast to be read without its lock")
	ErrBackup             = errors.New("not a complete backup")
	ErrStaleLock          = needsOperator("the store needs recovery after an interrupted commit")
	ErrDeferred           = errors.New("garbage collection was postponed; try again later")
)

// CorruptError reports a file that violates the format.
type CorruptError struct {
	File   string // relative to the store
	Offset int64  // -1: not at one place
	Reason string
	Err    error // queue.ErrCorrupt or queue.ErrVersion
}

func (e *CorruptError) Error() string {
	if e.Offset < 0 {
		return fmt.Sprintf("%s: %s", e.File, e.Reason)
	}
	return fmt.Sprintf("%s: at byte %d: %s", e.File, e.Offset, e.Reason)
}

func (e *CorruptError) Unwrap() error {
	if e.Err == nil {
		return queue.ErrCorrupt
	}
	return e.Err
}

// StaleLockError reports that the lock's last owner did not finish.
type StaleLockError struct{ Owner Owner }

func (e *StaleLockError) Error() string {
	return e.Reason() + `; run "holdfast recover", call Store.Recover, or set Options.OnDeadOwner to AutoRecover`
}

// Reason describes what the lock's last owner left, without the remedy.
func (e *StaleLockError) Reason() string {
	o := e.Owner
	switch {
	case o.Token == "":
		return "a process died during a commit (its record in the lock file is unreadable)"
	case o.Uncertain:
		return fmt.Sprintf("a process left a commit that may not be durable (pid %d on %s, at %s)", o.PID, o.Host, o.Since.Format("2006-01-02 15:04:05Z07:00"))
	}
	return fmt.Sprintf("a process died during a commit (pid %d on %s, at %s)", o.PID, o.Host, o.Since.Format("2006-01-02 15:04:05Z07:00"))
}

func (e *StaleLockError) Unwrap() error { return ErrStaleLock }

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

// RecoverySpaceError reports a recovery that did not fit on the disk.
type RecoverySpaceError struct {
	Bytes int64 // the least space to free
	Err   error
}

func (e *RecoverySpaceError) Error() string {
	return fmt.Sprintf("recovering: %v; the reserve is used up, so free one inode and at least %d bytes on this filesystem", e.Err, e.Bytes)
}

func (e *RecoverySpaceError) Unwrap() error { return e.Err }
