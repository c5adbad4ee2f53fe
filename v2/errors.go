//go:build unix

package holdfast

import (
	"fmt"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Errors from opening or creating a store.
var (
	// ErrNoStore is returned when the directory holds no store.
	ErrNoStore = queue.ErrNoStore

	// ErrExists is returned by Create when the directory holds a store already.
	ErrExists = queue.ErrExists

	// ErrNotEmpty is returned by Create when the directory holds other files.
	// The error names one.
	ErrNotEmpty = queue.ErrNotEmpty

	// ErrInterruptedInit is returned when Create was interrupted. Such a store
	// has no messages, and ResumeCreate finishes it.
	ErrInterruptedInit = disk.ErrInterruptedInit

	// ErrInterruptedRestore is returned when Restore was interrupted. Empty the
	// directory and restore again.
	ErrInterruptedRestore = disk.ErrInterruptedRestore

	// ErrUnsafe is returned when the directory belongs to somebody else, can be
	// written by others, or holds a symbolic or hard link or another type of file
	// where the store has its own.
	ErrUnsafe = queue.ErrUnsafe

	// ErrFilesystem is returned for a network filesystem, and for one without
	// flock or directory fsync.
	ErrFilesystem = disk.ErrFilesystem

	// ErrVersion is returned when the store has a format that this program does
	// not read. The error names the remedy.
	ErrVersion = queue.ErrVersion

	// ErrBusy is returned when an unlocked read (Options.ReadLockTimeout) repeatedly
	// races with commits and Collect. The store is healthy; call again.
	ErrBusy = disk.ErrBusy

	// ErrCorrupt is returned when a file violates the format. Nothing is
	// repaired automatically.
	ErrCorrupt = queue.ErrCorrupt
)

// ErrBackup is returned by Restore for an incomplete or damaged backup. A
// *BackupError names the file. Nothing was restored.
var ErrBackup = disk.ErrBackup

// Errors from calls on an open store.
var (
	// ErrStaleLock is returned when the last owner of the transfer lock died inside
	// a transition or left an uncertain commit. The operator decides: Recover.
	ErrStaleLock = disk.ErrStaleLock

	// ErrReplaced is returned when the directory was moved, or a part of the store
	// was replaced under the open store. Close it and open it again.
	ErrReplaced = queue.ErrReplaced

	// ErrDeferred is returned by Collect while a backup, a verification or
	// another collection is running. Call it again later.
	ErrDeferred = disk.ErrDeferred

	// ErrReadOnly is returned for a change to a store opened with OpenReadOnly.
	ErrReadOnly = queue.ErrReadOnly

	// ErrImporting is returned for a change to a queue with an open import.
	// Reads still work. Finish or abandon the import.
	ErrImporting = queue.ErrImporting

	// ErrNotImporting is returned for an import that was closed or abandoned.
	ErrNotImporting = core.ErrNotImporting

	// ErrUnresolved is returned by Resolve when the store no longer remembers
	// enough to say whether a commit happened. It never guesses.
	ErrUnresolved = queue.ErrUnresolved
)

// CorruptError reports a file that violates the format. Its fields are File
// (relative to the store), Offset (in bytes, or -1), Reason and Err. It unwraps
// to [ErrCorrupt], or to [ErrVersion] for a file of another version.
type CorruptError = disk.CorruptError

// StaleLockError reports that the lock's last owner did not finish. Its field
// Owner is that process's record. It unwraps to [ErrStaleLock].
type StaleLockError = disk.StaleLockError

// ImportingError names the open import that locks a queue. It unwraps to
// [ErrImporting].
type ImportingError struct {
	Queue string
	Token ImportToken
}

func (e *ImportingError) Error() string {
	return fmt.Sprintf("import %s into queue %s is unfinished; run it again or abandon it", e.Token, e.Queue)
}

func (e *ImportingError) Unwrap() error { return ErrImporting }

// RecoverySpaceError reports that recovery failed because the disk is full and
// the reserve is used up. Collect cannot help, because it needs a recovered
// store. The field Bytes is the least space to free outside the store. The error
// unwraps to its field Err, which matches queue.ErrFull.
type RecoverySpaceError = disk.RecoverySpaceError
