//go:build unix

package holdfast

import (
	"context"
	"errors"
	"path"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
)

// pinFixture returns a claim whose transfer lock is busy. During the wait it runs
// meanwhile, replaces the claim with an identical file that gets the lowest
// free inode number, and frees the lock.
func pinFixture(t *testing.T, route Route, meanwhile func(c *Claim)) (identityFixture, *Claim) {
	t.Helper()
	s := identityStore(t, route, crashState{claimed: genA})
	c := mustLoad(t, s.Store, genA)
	lock := namesOf(crashID).lock
	text, _ := newRecord(s.opts.now())
	s.disk.WriteRaw(inQueue(lock), text)
	waited := false
	s.opts.sleep = func(context.Context, time.Duration) error {
		if waited {
			t.Fatal("waited for a free lock")
		}
		waited = true
		meanwhile(c)
		mustDo(t, errors.Join(s.queue.dir.Remove("a.processing"), s.queue.dir.Remove(lock)))
		s.disk.WriteRaw(inQueue("a.processing"), []byte(genA))
		return nil
	}
	return s, c
}

// A Claim closed while Ack or Fail waits for the lock must keep its descriptor,
// or a newer claim could reuse the inode number and be settled by mistake.
func TestHandleStaysOpenDuringLockWait(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		for name, end := range map[string]func(c *Claim){
			"closed":  func(c *Claim) { _ = c.Close() },
			"settled": func(c *Claim) { _ = c.settling(func() error { return nil }) },
		} {
			for settlement, settle := range map[string]func(*Store, *Claim) error{
				"ack":  func(s *Store, c *Claim) error { return s.Ack(t.Context(), c) },
				"fail": func(s *Store, c *Claim) error { return s.Fail(t.Context(), c) },
			} {
				s, c := pinFixture(t, route, end)
				if err := settle(s.Store, c); !errors.Is(err, ErrPathMismatch) {
					t.Errorf("%s, %s: got %v, want %v", name, settlement, err, ErrPathMismatch)
				}
				s.is(t, crashState{claimed: genA})
				if err := s.Ack(t.Context(), c); !errors.Is(err, ErrSettled) {
					t.Errorf("%s, %s, again: got %v, want %v", name, settlement, err, ErrSettled)
				}
				if open := c.file; open != nil {
					t.Errorf("%s, %s: the descriptor is still open", name, settlement)
				}
			}
		}
	})
}

func TestLockIsReleasedWithoutDescriptors(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		s := identityStore(t, route, crashState{claimed: genA})
		c := mustLoad(t, s.Store, genA)
		held := false
		w := faultfs.Wrap(s.w, faultfs.FailMatching(func(op fsguard.Op, at string) bool {
			if op == fsguard.OpCreate && isLock(path.Base(at)) {
				held = true
				return false
			}
			return held && (op == fsguard.OpOpen || op == fsguard.OpOpenDir || op == fsguard.OpCreate)
		}, syscall.EMFILE, 0))
		o := mustOpen(t, w, route)
		if err := o.FailID(t.Context(), crashID); err != nil && !errors.Is(err, syscall.EMFILE) {
			t.Errorf("got %v", err)
		}
		if !held {
			t.Error("no lock was taken")
		}
		held = false
		if locks, err := s.Locks(); err != nil || len(locks) > 0 {
			t.Errorf("left: %+v, %v", locks, err)
		}
		_ = c.Close()
	})
}

// Enqueue reports a definite failure if its temporary file was removed.
func TestEnqueueOfACleanedTemp(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		s := identityStore(t, route, crashState{})
		w := faultfs.Wrap(s.w, faultfs.FailMatching(func(op fsguard.Op, at string) bool {
			if op == fsguard.OpRename {
				names, err := s.queue.dir.ReadDir()
				mustDo(t, err)
				for _, name := range names {
					if isTemp(name) {
						mustDo(t, s.queue.dir.Remove(name))
					}
				}
			}
			return false
		}, nil, 0))
		id, err := mustOpen(t, w, route).Enqueue(t.Context(), crashID, []byte(genA))
		if id != "" || !errors.Is(err, ErrChanged) || errors.Is(err, ErrUncertain) {
			t.Errorf("got %q, %v; want %v", id, err, ErrChanged)
		}
		s.is(t, crashState{})
	})
}

// Load waits for a concurrent Fail and then finds no entry.
func TestLoadDuringQuarantine(t *testing.T) {
	s := identityStore(t, HardLink, crashState{claimed: genA})
	o := s.other(t, HardLink)
	first := true
	w := faultfs.Wrap(s.w, faultfs.FailMatching(func(op fsguard.Op, at string) bool {
		// The claim is about to be read, without the lock.
		if op == fsguard.OpOpen && path.Base(at) == "a.processing" && first {
			first = false
			mustDo(t, o.queue.dir.Link("a.processing", o.fail.dir, "a.json"))
		}
		return false
	}, nil, 0))
	c, err := mustOpen(t, w, HardLink).Load(t.Context(), crashID, nil)
	if c != nil || !errors.Is(err, ErrNotFound) {
		t.Errorf("got %v, %v; want %v", c, err, ErrNotFound)
	}
	s.is(t, crashState{failed: genA})
}
