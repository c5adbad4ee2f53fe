//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/verify"
)

// Verify checks one revision of the store and changes nothing. It checks the
// index, the counters, the checksum and JSON of every payload, and the types of
// all other files. For damage it returns queue.ErrCorrupt and describes the
// first fault; "holdfast verify" lists them all. If the only fault is a missing
// directory, it returns ErrDirMissing.
//
// It holds the transfer lock only to take a snapshot and list the directories.
// Commits then continue, but nothing is collected until Verify returns.
func (s *Store) Verify(ctx context.Context) error {
	r, err := admin{s}.Verify(ctx, filestore.VerifyOptions{})
	if err != nil || r.OK {
		return err
	}
	first := r.Faults[0]
	if len(r.Faults) == 1 && first.Code == "directory" {
		return &disk.DirMissingError{Name: first.File}
	}
	return fmt.Errorf("%s: %s (fault 1 of %d): %w", first.File, first.Reason, len(r.Faults), queue.ErrCorrupt)
}

// Verify implements filestore.Store.
func (s admin) Verify(ctx context.Context, o filestore.VerifyOptions) (filestore.Report, error) {
	if err := verify.Options(o).Validate(); err != nil {
		return filestore.Report{}, err
	}
	var snap *disk.Snapshot
	var files *verify.Listing
	defer func() { snap.Release() }()
	for range maxReadings {
		err := s.read(ctx, func(v *view) (err error) {
			snap.Release() // from an earlier attempt
			snap, err = v.snapshot()
			if err != nil {
				return err
			}
			files, err = verify.List(v.handles)
			return err
		})
		switch {
		case err == nil:
			return verify.Run(ctx, snap, files, verify.Options(o))
		case errors.Is(err, queue.ErrCorrupt):
			return verify.CorruptReport(err), nil
		case !errors.Is(err, errMoved):
			return filestore.Report{}, err
		}
	}
	return filestore.Report{}, fmt.Errorf("%s changed during each of %d reads: %w", disk.StateFile, maxReadings, ErrBusy)
}

// VerifyDir opens the store in dir read-only and verifies it. If the store is
// too corrupt to open, the report has that as its only fault.
// It serves the command holdfast verify; applications call [Store.Verify].
func VerifyDir(ctx context.Context, dir string, o *Options, v filestore.VerifyOptions) (filestore.Report, error) {
	s, err := OpenReadOnly(ctx, dir, o)
	if errors.Is(err, queue.ErrCorrupt) {
		return verify.CorruptReport(err), nil
	}
	if err != nil {
		return filestore.Report{}, err
	}
	report, err := admin{s}.Verify(ctx, v)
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
func isDamage(err error) bool { return disk.IsAny(err, queue.ErrCorrupt, queue.ErrUnsafe) }
