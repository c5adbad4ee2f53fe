//go:build unix

package holdfast

import (
	"context"
	"fmt"
	"io"
	"path/filepath"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/backup"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/verify"
)

// Backup copies one revision of the store to dir, which must be empty or
// missing; its parent must exist. Commits continue meanwhile, but nothing
// is collected. It works on a read-only handle. A backup cannot be opened as
// a store; use [Restore].
//
// On nil the backup is complete and durable. After an error, remove dir before
// you try again. Errors include queue.ErrNotEmpty, queue.ErrInvalid (dir is inside
// the store), ErrStaleLock (call Recover first), queue.ErrDamaged (a payload is
// damaged) and queue.ErrCorrupt (the index is damaged).
func (s *Store) Backup(ctx context.Context, dir string) error {
	_, err := admin{s}.Backup(ctx, dir, filestore.BackupOptions{})
	return err
}

// Backup implements filestore.Store.
func (s admin) Backup(ctx context.Context, dir string, o filestore.BackupOptions) (filestore.BackupReport, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return filestore.BackupReport{}, err
	}
	if err := backup.CheckOutside(s.fs, s.dir, dir); err != nil {
		return filestore.BackupReport{}, err
	}
	snap, err := s.confirmedSnapshot(ctx)
	if err != nil {
		return filestore.BackupReport{}, err
	}
	defer snap.Release()
	to, err := backup.DirSink(s.fs, dir, s.opts.AllowUnsafeRoot)
	if err != nil {
		return filestore.BackupReport{}, err
	}
	defer to.Close()
	return backup.Write(ctx, to, snap, o.Progress)
}

// BackupTar implements filestore.Store.
func (s admin) BackupTar(ctx context.Context, w io.Writer, o filestore.BackupOptions) (filestore.BackupReport, error) {
	snap, err := s.confirmedSnapshot(ctx)
	if err != nil {
		return filestore.BackupReport{}, err
	}
	defer snap.Release()
	return backup.Write(ctx, backup.TarSink(w, snap.Now.Wall), snap, o.Progress)
}

// confirmedSnapshot returns a snapshot of a revision that is known to be durable.
func (s *Store) confirmedSnapshot(ctx context.Context) (snap *disk.Snapshot, err error) {
	err = s.submit(ctx, &call{apply: func(v *view) (err error) {
		if !v.confirmed {
			return &StaleLockError{Owner: *v.owner}
		}
		snap.Release() // from an earlier attempt
		snap, err = v.snapshot()
		return err
	}})
	if err != nil {
		snap.Release()
		return nil, err
	}
	return snap, nil
}

// Restore creates a store in dir from the backup in the directory from. dir
// must be empty or missing; its parent must exist. The new store differs from
// the original in three ways:
//
//   - It has a new ID, so it refuses the original's receipts.
//   - Processing messages are released, and those attempts are not counted.
//   - Its fence is 2^32 higher, to exceed what the original has issued since.
//
// Settings, counters, cursors, pauses, schedules and imports are kept.
// Options.OnDeadOwner is ignored.
//
// On nil the store is verified and durable. After an error Restore removes what
// it created, unless the final rename has happened. After a crash, Open, Create
// and Restore may return ErrInterruptedRestore. In both cases empty dir and
// restore again. A bad backup returns ErrBackup, and also queue.ErrVersion if an
// incompatible version wrote it.
func Restore(ctx context.Context, from, dir string, o *Options) error {
	_, err := restore(ctx, from, dir, o, filestore.VerifyOptions{})
	return err
}

func restore(ctx context.Context, from, dir string, o *Options, r filestore.VerifyOptions) (filestore.Restored, error) {
	target, err := restoreTarget(dir, o, r)
	if err != nil {
		return filestore.Restored{}, err
	}
	root, err := target.FS.OpenRoot(from)
	if err != nil {
		return filestore.Restored{}, fmt.Errorf("opening the backup: %w", err)
	}
	defer root.Close()
	source, err := backup.DirSource(root)
	if err != nil {
		return filestore.Restored{}, err
	}
	return backup.Restore(ctx, source, target)
}

// restoreTar is like Restore, but reads a stream that BackupTar wrote. It
// refuses a stream with additional, missing or reordered entries.
func restoreTar(ctx context.Context, from io.Reader, dir string, o *Options, r filestore.VerifyOptions) (filestore.Restored, error) {
	target, err := restoreTarget(dir, o, r)
	if err != nil {
		return filestore.Restored{}, err
	}
	return backup.Restore(ctx, backup.TarSource(from), target)
}

func restoreTarget(dir string, o *Options, r filestore.VerifyOptions) (backup.Target, error) {
	s, err := newStore(dir, o, false) // applies the defaults and opens nothing
	if err != nil {
		return backup.Target{}, err
	}
	return backup.Target{
		FS: s.fs, Dir: s.dir, AllowUnsafe: s.opts.AllowUnsafeRoot,
		Now: s.now(), Rand: s.rand, Index: s.opts.seam.Index, Verify: verify.Options(r),
		CreateReserve: func(namespace fsguard.Dir, st *disk.State, size int64) error {
			return disk.CreateReserve(namespace, s.session.ReserveFileSize(st, size))
		},
	}, nil
}
