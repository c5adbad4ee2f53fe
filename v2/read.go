//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// maxReadings limits the retries of an unlocked read that races with Collect.
const maxReadings = 100

// errMoved reports that a commit replaced the state of an unlocked read.
var errMoved = errors.New("the state changed during an unlocked read")

// read runs a call that changes nothing. If Options.ReadLockTimeout passes before it
// gets the lock, it reads without the lock and the result is unconfirmed.
func (s *Store) read(ctx context.Context, apply func(*view) error) error {
	if s.opts.ReadLockTimeout <= 0 || !s.readOnly {
		return s.submit(ctx, &call{apply: apply})
	}
	wait := s.opts.ReadLockTimeout
	stalled := s.stalled.Load()
	if stalled != nil {
		wait = min(wait, time.Millisecond)
	}
	if done, err := s.readLocked(ctx, wait, apply); done {
		s.stalled.Store(nil)
		return err
	}
	unlocked := func(v *view) error {
		if stalled == nil {
			s.stalled.Store(new(v.base.Commit))
		} else if *stalled != v.base.Commit {
			s.stalled.Store(nil) // writers are making progress again
		}
		return apply(v)
	}
	for range maxReadings {
		if retry, err := s.readUnlocked(unlocked); !retry {
			return err
		}
	}
	return fmt.Errorf("%s changed during each of %d reads: %w", disk.StateFile, maxReadings, ErrBusy)
}

// readLocked runs apply under the lock, unless another process holds that for
// longer than wait.
func (s *Store) readLocked(ctx context.Context, wait time.Duration, apply func(*view) error) (done bool, err error) {
	for ; ; wait *= 2 {
		short, cancel := context.WithTimeout(ctx, wait)
		err := s.submit(short, &call{apply: apply})
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return true, err
		}
		if !s.lockIsFree() { // otherwise this process was only slow
			return false, nil
		}
	}
}

// lockIsFree reports whether a reader could take the lock now. It leaves errors
// for the read itself to report.
func (s *Store) lockIsFree() bool {
	h, err := s.session.Reopen(true)
	if err != nil {
		return false
	}
	defer h.Close()
	lock, _ := disk.TryAcquire(h, fsguard.Shared)
	if lock != nil {
		lock.Release()
	}
	return lock != nil
}

// readUnlocked runs apply on the current state.json. It asks for a retry if
// Collect may have deleted objects of that state meanwhile.
func (s *Store) readUnlocked(apply func(*view) error) (retry bool, err error) {
	h, err := s.session.Reopen(true)
	if err != nil {
		return false, err
	}
	defer h.Close()
	// This lock keeps Collect out. Without it, the result is valid only if the
	// state is still current afterwards.
	protected, _ := h.Objects.TryLock(fsguard.Shared) // false on error
	v, err := s.unlockedView(h)
	if err != nil {
		return false, err
	}
	err = s.applyUnlocked(v, apply)
	return !protected && errors.Is(v.checkCurrent(), errMoved), err
}

// unlockedView reads state.json and the owner record without any lock.
func (s *Store) unlockedView(h *disk.Handles) (*view, error) {
	c, err := disk.ReadUnlocked(h, disk.NewIndexReader(func() fsguard.Dir { return h.Objects }))
	if err != nil {
		return nil, err
	}
	if c.State.Store != s.id {
		return nil, fmt.Errorf("%s now holds a different store from the one that was opened: %w", s.dir, queue.ErrReplaced)
	}
	return &view{base: c.State, handles: h, unlocked: true, owner: disk.PeekOwner(h)}, nil
}

// applyUnlocked runs apply in a new transaction on a view from unlockedView.
func (s *Store) applyUnlocked(v *view, apply func(*view) error) error {
	reader := &disk.PayloadReader{Objects: v.handles.Objects}
	defer reader.Close()
	s.begin(v, v.base.Commit, s.now(), reader)
	return disk.IndexError(apply(v))
}

// checkCurrent returns errMoved if state.json no longer holds v.base.
func (v *view) checkCurrent() error {
	file, err := disk.OpenState(v.handles)
	if err != nil {
		return err
	}
	defer file.Close() // read-only
	same, err := disk.BeginsWith(file, disk.StateHead(v.base))
	if err != nil {
		return err
	}
	if !same {
		return errMoved
	}
	return nil
}

// snapshot returns a snapshot of v.base, which the caller must release.
func (v *view) snapshot() (*disk.Snapshot, error) {
	objects, err := v.handles.ShareObjects()
	if err != nil {
		return nil, err
	}
	s := &disk.Snapshot{Objects: objects, Now: v.tx.Now, Confirmed: v.confirmed, Owner: v.owner}
	if v.unlocked {
		if err := v.checkCurrent(); err != nil {
			s.Release()
			return nil, err
		}
	}
	s.State = s.WithOwnReader(v.base)
	return s, nil
}
