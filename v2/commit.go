//go:build unix

package holdfast

import (
	"errors"
	"fmt"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// uncertainCommit is a commit whose rename or directory fsync failed. It may or
// may not survive a power loss.
type uncertainCommit struct {
	owner               string // token of the record that was left in the lock
	store, commit, base disk.Token
	revision            uint64
	err                 error
}

func (u *uncertainCommit) Error() string { return "uncertain commit: " + u.err.Error() }
func (u *uncertainCommit) Unwrap() error { return u.err }

// commit makes next the committed state and durable. An error that is not an
// *uncertainCommit says that nothing happened.
func (s *Store) commit(t *disk.Lock, next *disk.State, now instant, space spaceLimit) error {
	owner, err := disk.NewToken(s.rand)
	if err != nil {
		return err
	}
	if err := t.Sign(disk.NewOwner(owner, now)); err != nil {
		return err
	}
	return s.publish(t, next, space, t.Handles.Namespace)
}

// publish writes what next names, then next, and syncs parent last. The
// lock's record stands when it is called.
func (s *Store) publish(t *disk.Lock, next *disk.State, space spaceLimit, parent fsguard.Dir) error {
	p := t.Handles
	objects, err := s.prepare(p, next, space)
	if err != nil {
		return err
	}
	w := &writing{p: p, temp: disk.StateTemp(next.Commit)}
	defer w.closeObjects()
	if err := w.write(objects, s.text); err != nil {
		w.drop()
		return err
	}
	// Nothing orders these syncs against each other: none of what they make durable
	// is named by a committed state yet. If the power goes here, the old state is
	// found, and orphans at most.
	if err := w.sync(s); err != nil {
		w.drop()
		return err
	}
	if err := s.stillCurrent(w); err != nil {
		w.drop()
		return err
	}

	// The commit point. Before it a reader finds the old state, after it the new.
	if err := p.Namespace.Rename(w.temp, disk.StateFile); err != nil {
		if info, e := p.Namespace.Lstat(disk.StateFile); e == nil && info.Identity == s.cached.Info.Identity {
			w.drop()
			return err // the old state stands: nothing happened
		}
		return s.leaveOpen(t, next, w, err)
	}
	// Until this sync returns, the power may still take that back. A failure
	// proves neither that it is durable nor that it is not, and is not repeated:
	// the kernel may have dropped what it could not write and answer nil next time.
	if err := parent.Sync(); err != nil {
		return s.leaveOpen(t, next, w, err)
	}
	w.syncs++
	s.counted.wrote(w, objects, len(s.text), next.Revision)
	s.adopt(next, w)
	return nil
}

// prepare encodes next into s.text, returns the objects that it needs, and
// checks that there is space for the commit.
func (s *Store) prepare(p *disk.Handles, next *disk.State, space spaceLimit) (objects []disk.Object, err error) {
	if next.Revision == 0 {
		return nil, fmt.Errorf("the revision number is exhausted: %w", queue.ErrFull)
	}
	// Check the reserve first, to find a full disk before compacting.
	reserved := s.reserveFileSize(s.cached.State, s.cached.Size)
	if err := ensureReserve(p, reserved, space); err != nil {
		return nil, err
	}
	if space.collect.compacted {
		objects = disk.AppendIndexObjects(nil, space.collect.segments)
	} else if objects, err = s.newObjects(next, !space.full); err != nil {
		return nil, err
	}
	if s.text, err = disk.EncodeState(s.text, next); err != nil {
		return nil, err
	}
	size := int64(len(s.text))
	if err := space.check(next, s.cached.Size, size); err != nil {
		return nil, err
	}
	if each := s.reserveFileSize(next, size); each > reserved {
		err = ensureReserve(p, each, space)
	}
	return objects, err
}

// stillCurrent re-admits everything right before the commit point.
func (s *Store) stillCurrent(w *writing) error {
	if err := w.p.Validate(s.fs, s.dir); err != nil {
		return err
	}
	info, err := disk.LstatState(w.p)
	return disk.CheckIdentity(disk.StateFile, info, err, s.cached.Info.Identity)
}

// leaveOpen records an uncertain commit: the owner record stays, marked, for every
// process to see; all objects are kept; what we hold parsed is no longer trusted.
func (s *Store) leaveOpen(t *disk.Lock, next *disk.State, w *writing, cause error) error {
	w.file.Close()
	if !t.Written { // publishing over a dead owner's record: it stays that one's
		t.Owner = t.Found
	}
	s.counted.uncertain.Add(1)
	u := &uncertainCommit{
		owner: t.Owner.Token, store: next.Store, commit: next.Commit, base: s.cached.State.Commit,
		revision: next.Revision, err: disk.SyncError(cause),
	}
	if err := t.MarkUncertain(); err != nil {
		// The record of before still stands as it was: every process stops at it all the same.
		u.err = errors.Join(u.err, err)
	}
	s.open = u
	t.Handles.Poisoned = true
	s.forget()
	s.wake.all() // it may be there for everybody to see: whoever looks resolves it
	return u
}

// adopt makes next the state in memory.
func (s *Store) adopt(next *disk.State, w *writing) {
	s.forget()
	s.seen = disk.Outcome{next.Commit, next.Revision}
	s.commits.Add(1)
	s.wake.committed(next.Commit)
	info, err := w.file.File.Info()
	if err != nil {
		w.file.Close()
		return // the commit is durable; the next call reads the file
	}
	s.cached = &disk.CachedState{
		State: next, File: w.file.File, Info: info,
		Head: disk.StateHead(next), Size: int64(len(s.text)),
	}
}

// newObjects returns the objects that st needs: its new payloads and, if
// maintain is set, the result of flushing and compacting its index.
func (s *Store) newObjects(st *disk.State, maintain bool) ([]disk.Object, error) {
	objects, err := disk.PackPayloads(st.Tree, s.rand)
	if err != nil || !maintain {
		return objects, err
	}
	segments, err := st.Tree.Maintain(s.opts.index, s.newObjectName)
	return disk.AppendIndexObjects(objects, segments), disk.IndexError(err)
}

func (s *Store) newObjectName() (string, error) {
	name, err := disk.NewToken(s.rand)
	return name.String(), err
}
