//go:build unix

package disk

import (
	"errors"
	"fmt"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// UncertainCommit is the error of a commit whose rename or directory fsync
// failed. The commit may or may not survive a power loss.
type UncertainCommit struct {
	Store, Commit Token
	Revision      uint64
	Err           error
}

func (u *UncertainCommit) Error() string { return "uncertain commit: " + u.Err.Error() }
func (u *UncertainCommit) Unwrap() error { return u.Err }

// Commit replaces the state that Current returned with next. On nil, next is
// durable. Any error other than *UncertainCommit means that nothing changed.
func (s *Session) Commit(l *Lock, next *State, now core.Instant, space SpaceLimit) error {
	err := s.signAndPublish(l, next, now, space)
	if IsFull(err) {
		l.ReserveUsed = true
		s.freeing.Wait() // before the caller measures the free space
	}
	return err
}

func (s *Session) signAndPublish(l *Lock, next *State, now core.Instant, space SpaceLimit) error {
	owner, err := NewToken(s.Rand)
	if err != nil {
		return err
	}
	if err := l.Sign(NewOwner(owner, now)); err != nil {
		return err
	}
	return s.publish(l, next, space, l.Handles.Namespace)
}

// publish is the commit protocol. The lock holds an owner record throughout.
// syncDir is a descriptor of the namespace. Recovery passes a new one, because
// an fsync may have failed on the old one.
func (s *Session) publish(l *Lock, next *State, space SpaceLimit, syncDir fsguard.Dir) error {
	h := l.Handles
	objects, err := s.prepare(h, next, space)
	if err != nil {
		return err
	}
	w := &staging{handles: h, fs: s.FS, temp: StateTemp(next.Commit)}
	defer w.close()

	// Write and fsync the objects and the temporary state file. No committed
	// state refers to them, so a crash here leaves only garbage.
	if err := w.write(objects, s.text); err != nil {
		w.remove()
		return err
	}
	if err := w.sync(); err != nil {
		w.remove()
		return err
	}
	if err := s.checkUnchanged(h); err != nil {
		w.remove()
		return err
	}

	// The commit point: readers see the new state from here on.
	if err := h.Namespace.Rename(w.temp, StateFile); err != nil {
		if info, e := h.Namespace.Lstat(StateFile); e == nil && info.Identity == s.Cached.Info.Identity {
			w.remove()
			return err
		}
		return s.markUncertain(l, next, err)
	}

	// A power loss can undo the rename until this fsync returns. If it fails, it
	// must not be retried: the kernel may drop the dirty pages and then succeed.
	if err := syncDir.Sync(); err != nil {
		return s.markUncertain(l, next, err)
	}
	if !space.Full && !l.ReserveUsed { // otherwise the reserve needs the blocks now
		s.freeReplacedState()
	}
	s.committed(next, w)
	return nil
}

// prepare encodes next into s.text, returns the objects that it needs, and
// checks that there is space for the commit.
func (s *Session) prepare(h *Handles, next *State, space SpaceLimit) ([]Object, error) {
	if next.Revision == 0 {
		return nil, fmt.Errorf("the revision number is exhausted: %w", queue.ErrFull)
	}
	// Check the reserve first, to find a full disk before compacting.
	reserved := s.ReserveFileSize(s.Cached.State, s.Cached.Size)
	if err := ensureReserve(h, reserved, space); err != nil {
		return nil, err
	}
	objects, err := PackPayloads(next.Tree, s.Rand)
	if err != nil {
		return nil, IndexError(err)
	}
	segments := space.Collect.Segments
	if !space.Full && !space.Collect.Compacted {
		segments, err = next.Tree.Maintain(s.Index, s.NewObjectName)
		if err != nil {
			return nil, IndexError(err)
		}
	}
	s.text, err = EncodeState(s.text, next)
	if err != nil {
		return nil, IndexError(err)
	}
	size := int64(len(s.text))
	if err := space.check(next, s.Cached.Size, size); err != nil {
		return nil, err
	}
	if each := s.ReserveFileSize(next, size); each > reserved {
		err = ensureReserve(h, each, space)
	}
	return AppendIndexObjects(objects, segments), err
}

// NewObjectName returns a random token as text.
func (s *Session) NewObjectName() (string, error) {
	name, err := NewToken(s.Rand)
	return name.String(), err
}

// checkUnchanged verifies that nobody replaced a part of the store meanwhile, or
// changed it in a way that Open would refuse.
func (s *Session) checkUnchanged(h *Handles) error {
	lock, err := h.statLock()
	if err != nil {
		return err
	}
	if err := s.validate(h, lock); err != nil {
		return err
	}
	info, err := LstatState(h)
	return CheckIdentity(StateFile, info, err, s.Cached.Info.Identity)
}

// markUncertain leaves the owner record in the lock, so that every process stops
// until a recovery. It keeps all objects, because next may be the state.
func (s *Session) markUncertain(l *Lock, next *State, cause error) error {
	if !l.Written { // a recovery: the record remains the dead owner's
		l.Owner = l.Found
	}
	u := &UncertainCommit{next.Store, next.Commit, next.Revision, SyncError(cause)}
	if err := l.MarkUncertain(); err != nil {
		u.Err = errors.Join(u.Err, err) // the unmarked record stops others too
	}
	s.uncertain = l.Owner.Token
	l.Handles.Poisoned = true
	s.dropCache()
	s.Stats.Uncertain.Add(1)
	s.OnCommit(Token{})
	return u
}

// freeReplacedState closes the old state.json in the background. Closing it frees
// its blocks, which took as long as an fsync on ext4 mounted with discard.
func (s *Session) freeReplacedState() {
	s.freeing.Wait() // at most one file at a time
	fsguard.CloseLater(s.Cached.File, &s.freeing)
	s.Cached.File = nil
}

// committed updates the cache and the statistics after a durable commit.
func (s *Session) committed(next *State, w *staging) {
	s.dropCache()
	s.seen = Outcome{next.Commit, next.Revision}
	if info, err := w.state.Info(); err == nil { // otherwise the next call reads the file
		s.Cached = &CachedState{State: next, File: w.state, Info: info, Head: StateHead(next), Size: int64(len(s.text))}
		w.state = nil
	}
	written := len(s.text)
	for _, o := range w.created {
		written += len(o.Data)
		if o.File == IndexFile {
			s.Stats.IndexObjects.Add(1)
		} else {
			s.Stats.PayloadObjects.Add(1)
		}
	}
	s.Stats.BytesWritten.Add(uint64(written))
	s.Stats.Syncs.Add(uint64(w.syncs + 1))
	s.Stats.LastRevision.Store(next.Revision)
	s.Stats.Commits.Add(1)
	s.OnCommit(next.Commit)
}
