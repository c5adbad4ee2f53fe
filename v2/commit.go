//go:build unix

package holdfast

import (
	"errors"
	"fmt"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// uncertainCommit is a commit whose rename or directory fsync failed. It may or
// may not survive a power loss.
type uncertainCommit struct {
	owner               string // token of the record that was left in the lock
	store, commit, base token
	revision            uint64
	err                 error
}

func (u *uncertainCommit) Error() string { return "uncertain commit: " + u.err.Error() }
func (u *uncertainCommit) Unwrap() error { return u.err }

// commit makes next the committed state and durable. An error that is not an
// *uncertainCommit says that nothing happened.
func (s *Store) commit(t *tenure, next *state, now instant, space spaceLimit) error {
	owner, err := newToken(s.rand)
	if err != nil {
		return err
	}
	if err := t.sign(newOwner(owner, now)); err != nil {
		return err
	}
	return s.publish(t, next, space, t.pins.space)
}

// publish writes what next names, then next, and syncs parent last. The
// lock's record stands when it is called.
func (s *Store) publish(t *tenure, next *state, space spaceLimit, parent fsguard.Dir) error {
	p := t.pins
	objects, err := s.prepare(p, next, space)
	if err != nil {
		return err
	}
	w := &writing{p: p, temp: stateTemp(next.commit)}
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
	if err := p.space.Rename(w.temp, stateFile); err != nil {
		if info, e := p.space.Lstat(stateFile); e == nil && info.Identity == s.cached.info.Identity {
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
	s.counted.wrote(w, objects, len(s.text), next.revision)
	s.adopt(next, w)
	return nil
}

// prepare encodes next into s.text, returns the objects that it needs, and
// checks that there is space for the commit.
func (s *Store) prepare(p *pins, next *state, space spaceLimit) (objects []object, err error) {
	if next.revision == 0 {
		return nil, fmt.Errorf("the revision number is exhausted: %w", queue.ErrFull)
	}
	// Check the reserve first, to find a full disk before compacting.
	reserved := s.reserveFileSize(s.cached.st, s.cached.size)
	if err := ensureReserve(p, reserved, space); err != nil {
		return nil, err
	}
	if objects, err = s.newObjects(next, !space.full); err != nil {
		return nil, err
	}
	if s.text, err = encodeState(s.text, next); err != nil {
		return nil, err
	}
	size := int64(len(s.text))
	if err := space.check(next, s.cached.size, size); err != nil {
		return nil, err
	}
	if each := s.reserveFileSize(next, size); each > reserved {
		err = ensureReserve(p, each, space)
	}
	return objects, err
}

// stillCurrent re-admits everything right before the commit point.
func (s *Store) stillCurrent(w *writing) error {
	if err := w.p.readmit(s.fs, s.dir); err != nil {
		return err
	}
	info, err := lstatState(w.p)
	return same(stateFile, info, err, s.cached.info.Identity)
}

// leaveOpen records an uncertain commit: the owner record stays, marked, for every
// process to see; all objects are kept; what we hold parsed is no longer trusted.
func (s *Store) leaveOpen(t *tenure, next *state, w *writing, cause error) error {
	w.file.close()
	if !t.written { // publishing over a dead owner's record: it stays that one's
		t.owner = t.found
	}
	s.counted.uncertain.Add(1)
	u := &uncertainCommit{
		owner: t.owner.Token, store: next.store, commit: next.commit, base: s.cached.st.commit,
		revision: next.revision, err: syncError(cause),
	}
	if err := t.leaveUncertain(); err != nil {
		// The record of before still stands as it was: every process stops at it all the same.
		u.err = errors.Join(u.err, err)
	}
	s.open = u
	t.pins.spent = true
	s.forget()
	s.wake.all() // it may be there for everybody to see: whoever looks resolves it
	return u
}

// adopt makes next the state in memory.
func (s *Store) adopt(next *state, w *writing) {
	s.forget()
	s.seen = outcome{next.commit, next.revision}
	s.commits.Add(1)
	s.wake.committed(next.commit)
	info, err := w.file.file.Info()
	if err != nil {
		w.file.close()
		return // the commit is durable; the next call reads the file
	}
	s.cached = &cachedState{
		st: next, file: w.file.file, info: info,
		head: stateHead(next), size: int64(len(s.text)),
	}
}

// syncError types the answer of a filesystem that cannot sync.
func syncError(err error) error {
	var e *fsguard.Error
	if errors.As(err, &e) && e.Op == fsguard.OpSyncDir && isAny(err, syncUnsupported...) {
		return fmt.Errorf("%w: a directory cannot be synced here: %w", err, ErrFilesystem)
	}
	return err
}
