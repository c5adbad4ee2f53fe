//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/verify"
)

// VerifyOptions configures Verify. The zero value works.
type VerifyOptions struct {
	// Progress, if set, receives the number of payload bytes checked so far.
	// Calls do not overlap, and are made without the transfer lock.
	Progress func(done, total int64)

	// Workers is the number of goroutines that read payloads, at most 64.
	// Zero: one per CPU, up to 8.
	Workers int
}

// Report is the result of Verify. Its JSON form is stable, and
// docs/reference/errors.md explains the faults. Its fields are:
//
//   - OK, which is set if Faults is empty;
//   - Store, Revision, Confirmed and Owner, as in [Inspection];
//   - Messages (pending and processing), Processing, Overdue (lease expired),
//     Failed, OldestFailed (a time, or nil) and OpenImports;
//   - Objects (all that are referenced), IndexObjects and PayloadBytes;
//   - Orphans and OrphanBytes (-1 if the index is damaged), and Orphaned (the
//     100 oldest);
//   - Temps and TempBytes, for leftover temporary files.
type Report = verify.Report

// Fault describes damage. Its fields are Code ("state", "index", "payload",
// "file" or "lock"), File, Reason and, for a payload, Queue and ID.
type Fault = verify.Fault

// Orphan is a harmless unreferenced object. Its fields are Object (the name),
// Bytes and Modified.
type Orphan = verify.Orphan

// Verify checks one revision of the store and changes nothing. It checks the
// index, the counters, the checksum and JSON of every payload, and the types of
// all other files.
//
// It holds the transfer lock only to take a snapshot and list the directories.
// Commits then continue, but Collect deletes nothing until Verify returns.
//
// Damage appears in Report.Faults. An error means that the check did not finish.
func (s *Store) Verify(ctx context.Context, o VerifyOptions) (Report, error) {
	if err := verify.Options(o).Validate(); err != nil {
		return Report{}, err
	}
	var snap *disk.Snapshot
	var files *verify.Listing
	defer func() { snap.Release() }()
	for range maxReadings {
		err := s.read(ctx, func(v *view) (err error) {
			snap.Release() // from an earlier attempt
			if snap, err = v.snapshot(); err == nil {
				files, err = verify.List(v.handles)
			}
			return err
		})
		switch {
		case err == nil:
			return verify.Run(ctx, snap, files, verify.Options(o))
		case errors.Is(err, ErrCorrupt):
			return verify.CorruptReport(err), nil
		case !errors.Is(err, errMoved):
			return Report{}, err
		}
	}
	return Report{}, fmt.Errorf("%s changed during each of %d reads: %w", disk.StateFile, maxReadings, ErrBusy)
}

// VerifyDir opens the store in dir read-only and verifies it. If the store is
// too corrupt to open, the report has that as its only fault.
func VerifyDir(ctx context.Context, dir string, o *Options, v VerifyOptions) (Report, error) {
	s, err := OpenReadOnly(ctx, dir, o)
	if errors.Is(err, ErrCorrupt) {
		return verify.CorruptReport(err), nil
	}
	if err != nil {
		return Report{}, err
	}
	report, err := s.Verify(ctx, v)
	return report, errors.Join(err, s.Close())
}

// orphans returns the number and size of the unreferenced objects in names.
func orphans(snap *disk.Snapshot, names []string) (count, bytes int64, err error) {
	referenced, err := disk.ReferencedObjects(snap.State)
	if err != nil {
		return 0, 0, err
	}
	list, bytes, err := verify.Orphans(snap.Objects, names, referenced)
	return int64(len(list)), bytes, err
}

// isDamage reports whether err describes a bad file rather than a failed read.
func isDamage(err error) bool { return disk.IsAny(err, ErrCorrupt, ErrUnsafe) }
