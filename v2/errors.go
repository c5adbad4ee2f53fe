//go:build unix

package holdfast

import (
	"fmt"

	"example.com/holdfast/v2/internal/disk"
)

// Errors from opening or creating a store, besides those of package queue.
var (
	// ErrInterruptedInit is returned when Create was interrupted. Such a store
	// has no messages, and ResumeCreate finishes it.
	ErrInterruptedInit = disk.ErrInterruptedInit

	// ErrLockMissing is returned when the store is complete except for its lock
	// file. See RecreateLock.
	ErrLockMissing = disk.ErrLockMissing

	// ErrDirMissing is returned when the store lacks a directory whose contents no
	// record needs, as after a copy that skips empty directories. Open returns it
	// for objects/, and a claim or Verify for holders/. See RecoverDir.
	ErrDirMissing = disk.ErrDirMissing

	// ErrFilesystem is returned for a network filesystem, and for one without
	// flock or directory fsync.
	ErrFilesystem = disk.ErrFilesystem

	// ErrBusy is returned when an unlocked read (Options.ReadLockTimeout) repeatedly
	// races with commits and Collect. The store is healthy; call again.
	ErrBusy = disk.ErrBusy
)

// Errors from calls on an open store.
var (
	// ErrStaleLock is returned when the last owner of the transfer lock died inside
	// a transition or left an uncertain commit. The operator decides: Recover.
	ErrStaleLock = disk.ErrStaleLock

	// ErrDeferred is returned by CollectGarbage while a backup, a verification or
	// another collection is running. Call it again later.
	ErrDeferred = disk.ErrDeferred
)

// A StaleLockError reports that the lock's last owner did not finish. It wraps
// [ErrStaleLock].
type StaleLockError struct{ Owner Owner }

func (e *StaleLockError) Error() string {
	return e.Reason() + `; run "holdfast recover", call Store.Recover, or set Options.OnDeadOwner to AutoRecover`
}

// Reason describes what the lock's last owner left, without the remedy.
func (e *StaleLockError) Reason() string {
	o := e.Owner
	switch {
	case o.Token == "":
		return "a process may have died during a commit (the lock file has no readable record)"
	case o.Uncertain:
		return fmt.Sprintf("a process left a commit that may not be durable (pid %d on %s, at %s)", o.PID, o.Host, o.Since.Format("2006-01-02 15:04:05Z07:00"))
	}
	return fmt.Sprintf("a process died during a commit (pid %d on %s, at %s)", o.PID, o.Host, o.Since.Format("2006-01-02 15:04:05Z07:00"))
}

func (e *StaleLockError) Unwrap() error { return ErrStaleLock }
