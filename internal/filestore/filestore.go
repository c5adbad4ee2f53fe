// Package filestore is the part of the file engine's API that only the command,
// package migrate and package web use: detailed reports, imports and settings.
// It declares types and links no engine. Package v2 implements them.
package filestore

import (
	"context"
	"errors"
	"os"

	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// StoreDir is the name of the directory that holds all files of a store. It is in
// the directory that users name.
const StoreDir = ".fs-safe-queue-v2"

// DefaultMinFreeBytes is the default of v2's Options.MinFreeBytes.
const DefaultMinFreeBytes = 8 << 20

// ErrDeferred is documented in package v2.
var ErrDeferred = errors.New("garbage collection was postponed; try again later")

// Store is an open file store with its maintenance methods.
type Store interface {
	queue.Store

	// Dir and Recover are documented in package v2.
	Dir() string
	Recover(ctx context.Context) (Recovery, error)

	// Inspect is like Status, but also reports the owner of an unfinished commit.
	// With o.Orphans it reads the whole index, after releasing the lock.
	Inspect(ctx context.Context, o InspectOptions) (Inspection, error)

	// Stats returns the handle's statistics. It does no I/O and works after Close.
	Stats() Stats

	// Settings returns the settings kept in the store.
	Settings(ctx context.Context) (out Settings, err error)

	// Set changes the settings for every process that uses the store. On nil the
	// change is durable.
	Set(ctx context.Context, settings Settings) error

	// Holder returns a file that marks this process's claims as alive. Pass it to a
	// child in exec.Cmd.ExtraFiles: if this process is killed while the child works
	// on, the claims end only at their deadlines or when the child exits.
	//
	// The file's flock lasts until its last descriptor is closed (flock(2)), and
	// covers all claims of this process. Never unlock it. The caller closes the
	// returned file. Errors are those of Claim, or ErrCorrupt if holders/ is
	// missing.
	Holder(ctx context.Context) (*os.File, error)

	// Collect frees disk space. The store never calls it by itself.
	//
	// It first deletes unreferenced objects and leftover temporary files. Then it
	// finishes interrupted removals, repacks small or sparse objects and compacts
	// the index. Those steps are durable commits that change no visible message or
	// receipt. They may use the reserve, so Collect works on a full disk. It commits
	// nothing if there is little to gain. Other calls run between its steps.
	//
	// On an error the report covers the work done so far, and it is always safe to
	// call Collect again. It returns ErrDeferred while a backup, a verification or
	// another Collect runs, ErrStaleLock if the store needs recovery, and a
	// *CorruptError, before deleting anything, if the index is damaged. If single
	// entries cannot be read or deleted, it continues and returns the first such
	// error at the end.
	Collect(ctx context.Context, o CollectOptions) (CollectReport, error)

	// Verify is the public Verify with a full report. Damage appears in
	// Report.Faults. An error means that the check did not finish.
	Verify(ctx context.Context, o VerifyOptions) (Report, error)

	// OpenImport starts or resumes the import t, and creates the queue if needed.
	// On nil the import is durably recorded. If it was already closed, nothing
	// changes and the result reports Closed.
	//
	// Besides the errors of any commit, it returns ErrImporting if the queue has
	// another open import, queue.ErrInvalid if t belongs to another queue, and
	// queue.ErrFull if the disk is full.
	OpenImport(ctx context.Context, queueName string, t ImportToken) (Import, error)

	// Imports returns the open and closed imports, sorted by token.
	Imports(ctx context.Context) ([]ImportInfo, error)
}

// An Engine is v2's *Store, which this package cannot import.
type Engine interface{ Maintenance() Store }

// Of returns the maintenance methods of v2's *Store.
func Of(s Engine) Store { return s.Maintenance() }

// As is like Of for a store of any engine, which may be wrapped. It reports
// whether that is a file store.
func As(s queue.Store) (Store, bool) {
	if file, ok := s.(Store); ok {
		return file, true
	}
	engine, ok := validate.Unwrap[Engine](s)
	if !ok {
		return nil, false
	}
	return engine.Maintenance(), true
}
