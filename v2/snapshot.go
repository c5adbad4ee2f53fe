//go:build unix

package holdfast

import (
	"context"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// Snapshot implements core.Snapshotter. Commits continue while f runs, but
// nothing is collected.
func (b backend) Snapshot(ctx context.Context, f func(core.Snapshot) error) error {
	snap, err := b.confirmedSnapshot(ctx)
	if err != nil {
		return err
	}
	defer snap.Release()
	reader := &disk.PayloadReader{Objects: snap.Objects}
	defer reader.Close()
	v := &view{base: snap.State, confirmed: true}
	b.begin(v, snap.State.Commit, snap.Now, reader)
	return f(func(use func(*core.Tx) error) error { return disk.IndexError(use(v.tx)) })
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

// Location tells package transfer where the store is.
func (s admin) Location() (fsguard.FS, string) { return s.fs, s.dir }
