//go:build unix

package holdfast

import (
	"context"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
)

// This file has what only the tests in this directory need. The suites in other
// directories use package seam.

const (
	MaxStepEntries  = maxStepEntries
	MaxCollectPause = maxCollectPause
)

var ErrMoved = errMoved

func (s *Store) OpenedWith() *Options    { return &s.opts }
func (s *Store) IsReadOnly() bool        { return s.readOnly }
func (s *Store) Swept() string           { return s.swept }
func (s *Store) HolderKey() liveness.Key { return s.holderKey(s.session.Handles) }

// SetToken changes the token of an import.
func SetToken(i filestore.Import, t disk.Token) { i.(*importer).token = t }

// ImportWith returns the handle of an import without opening it.
func (s *Store) ImportWith(t disk.Token) filestore.Import { return &importer{s: s, token: t} }

// CommitSomething commits a changed setting and returns the new revision.
func (s *Store) CommitSomething(ctx context.Context) (revision uint64, err error) {
	err = s.submit(ctx, &call{writes: true, apply: func(v *view) error {
		v.next.Settings.OnDeadOwner = filestore.Stop
		if v.base.Settings.OnDeadOwner == filestore.Stop {
			v.next.Settings.OnDeadOwner = filestore.AutoRecover
		}
		revision = v.next.Revision
		return nil
	}})
	return revision, err
}

// SnapshotUnlocked reads the state without the lock, calls meanwhile and then
// takes a snapshot.
func (s *Store) SnapshotUnlocked(meanwhile func()) error {
	_, err := s.readUnlocked(func(v *view) error {
		meanwhile()
		h, err := v.snapshot()
		h.Release()
		return err
	})
	return err
}
