//go:build unix

package holdfast

import (
	"errors"
	"fmt"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/v2/internal/disk"
)

// Opening or creating a store meets these.
var (
	// ErrNoStore is returned when the directory holds no store.
	ErrNoStore = disk.ErrNoStore

	// ErrExists is returned by Create when the directory holds a store already.
	ErrExists = disk.ErrExists

	// ErrNotEmpty is returned by Create when the directory holds anything that is
	// not a store's; the error names it.
	ErrNotEmpty = disk.ErrNotEmpty

	// ErrInterruptedInit is returned when a Create was cut off here. Nothing was
	// ever accepted into such a store; ResumeCreate finishes it.
	ErrInterruptedInit = disk.ErrInterruptedInit

	// ErrInterruptedRestore is returned when a Restore was cut off here. Nothing was ever
	// accepted into this directory; remove what is in it, and restore again.
	ErrInterruptedRestore = disk.ErrInterruptedRestore

	// ErrUnsafe is returned when the directory belongs to somebody else, can be
	// written by others, or holds a symbolic or hard link or another type of file
	// where the store has its own.
	ErrUnsafe = disk.ErrUnsafe

	// ErrFilesystem is returned when the filesystem lacks what the store stands
	// on: flock, or a directory sync; or when it is a network filesystem.
	ErrFilesystem = disk.ErrFilesystem

	// ErrVersion is returned when the store says that it is of another version, or
	// uses a feature that this program does not know. Use a newer program.
	ErrVersion = disk.ErrVersion

	// ErrBusy is returned when an unlocked read (Options.LookAfter) repeatedly
	// races with commits and Collect. The store is healthy; call again.
	ErrBusy = disk.ErrBusy

	// ErrCorrupt is returned when a file of the store is not what the format says.
	// The store stops; nothing is repaired in passing.
	ErrCorrupt = disk.ErrCorrupt
)

// ErrBackup is returned by Restore when what it reads is not a whole copy that Backup has
// made, or not any more: a *BackupError names the file. Nothing was restored.
var ErrBackup = disk.ErrBackup

// Any call on an open store can meet these.
var (
	// ErrStaleLock is returned when the last owner of the transfer lock died inside
	// a transition or left an uncertain commit. The operator decides: Recover.
	ErrStaleLock = disk.ErrStaleLock

	// ErrReplaced is returned when the directory was moved, or a part of the store
	// was replaced under the open store. Close it and open it again.
	ErrReplaced = disk.ErrReplaced

	// ErrDeferred is returned by Collect while a backup, a verification or
	// another collection is using the objects. Call Collect again afterwards.
	ErrDeferred = disk.ErrDeferred

	// ErrReadOnly is returned when a store that was opened for looking is asked to
	// change something.
	ErrReadOnly = disk.ErrReadOnly

	// ErrImporting is returned by every call that would change a queue, or a message of
	// it, while an import into that queue is open: an *ImportingError names the import.
	// Looks go on. Run the import again until it closes, or abandon it.
	ErrImporting = errors.New("an import into the queue is open")

	// ErrNotImporting is returned when an import is gone on with that is not open: it was
	// closed, or abandoned. Nothing happened.
	ErrNotImporting = core.ErrNotImporting

	// ErrUnresolved is returned by Resolve when the store no longer remembers
	// enough to say whether a commit happened. It never guesses.
	ErrUnresolved = errors.New("the store cannot tell any more")
)

// CorruptError reports a file that violates the format. Its fields are File
// (relative to the store), Offset (in bytes, or -1), Reason and Err. It unwraps
// to [ErrCorrupt], or to [ErrVersion] for a file of another version.
type CorruptError = disk.CorruptError

// A BackupError tells which file of a copy is not as it must be. It unwraps to
// [ErrBackup], and to what was found there if that is an error too.
type BackupError struct {
	Entry  string // as it is named in the copy
	Reason string
	Err    error // nil: the reason says it all
}

func (e *BackupError) Error() string {
	return fmt.Sprintf("%.256q in the copy: %s", e.Entry, e.Reason)
}

func (e *BackupError) Unwrap() []error {
	if e.Err == nil {
		return []error{ErrBackup}
	}
	return []error{ErrBackup, e.Err}
}

// StaleLockError reports that the lock's last owner did not finish. Its field
// Owner is that process's record. It unwraps to [ErrStaleLock].
type StaleLockError = disk.StaleLockError

// An ImportingError tells which import is open into which queue. It unwraps to
// [ErrImporting].
type ImportingError struct {
	Queue string
	Token ImportToken
}

func (e *ImportingError) Error() string {
	return fmt.Sprintf("import %s into queue %s is open: run it again until it closes, or abandon it", e.Token, e.Queue)
}

func (e *ImportingError) Unwrap() error { return ErrImporting }
