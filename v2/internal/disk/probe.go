//go:build unix

package disk

import (
	"context"
	"time"

	"example.com/holdfast/internal/fsguard"
)

// A Blocker is the kind of process that keeps writers from the transfer lock.
type Blocker int

const (
	NoBlocker Blocker = iota // the lock is free, or its holders make progress
	Writer                   // it holds the lock exclusively
	Reader                   // it holds the lock shared
	Waiter                   // it holds only the turnstile
)

// LockState is the result of ProbeLock.
type LockState struct {
	Blocker Blocker
	Owner   *Owner // the record of the Writer, if it has one
	Dead    *Owner // the record of a writer that did not finish
}

const maxProbePause = 10 * time.Millisecond

// ProbeLock finds out whether a writer could get the transfer lock. It reports a
// Blocker if the lock stays taken and the store shows no progress for the time
// patience. It writes nothing and never blocks in flock, so it needs no
// goroutine. After an error the caller must close p.
func ProbeLock(ctx context.Context, p *Handles, patience time.Duration) (LockState, error) {
	before, err := readProgress(p)
	if err != nil {
		return LockState{}, err
	}
	// Keep the turnstile once it is ours, as a writer does. Otherwise overlapping
	// readers would look like one that never finishes.
	turnstile := false
	defer p.Format.Unlock() // a forked child may still share the descriptor

	// Count the pauses, not the time, in case this process is suspended itself.
	for pause := 100 * time.Microsecond; patience > 0; pause = min(2*pause, maxProbePause) {
		if !turnstile {
			turnstile, err = p.Format.TryLock(fsguard.Exclusive)
			if err != nil {
				return LockState{}, LockError(err)
			}
		}
		if turnstile {
			if free, dead, err := tryLock(p, fsguard.Exclusive); free || err != nil {
				return LockState{Dead: dead}, err
			}
		}
		select {
		case <-ctx.Done():
			return LockState{}, ctx.Err()
		case <-time.After(pause):
		}
		patience -= pause
		if now, err := readProgress(p); now != before || err != nil {
			return LockState{}, err
		}
	}
	return findBlocker(p, turnstile)
}

// findBlocker identifies who holds the lock. turnstile says that p holds that.
func findBlocker(p *Handles, turnstile bool) (LockState, error) {
	free, dead, err := tryLock(p, fsguard.Exclusive)
	switch {
	case err != nil || free && turnstile:
		return LockState{Dead: dead}, err
	case free:
		return LockState{Blocker: Waiter, Dead: dead}, nil
	}
	shared, dead, err := tryLock(p, fsguard.Shared)
	if err != nil || shared {
		return LockState{Blocker: Reader, Dead: dead}, err
	}
	return LockState{Blocker: Writer, Owner: PeekOwner(p)}, nil
}

// tryLock takes and releases the transfer lock, ignoring the turnstile. It
// returns the record that it found there, or nil.
func tryLock(p *Handles, mode fsguard.LockMode) (free bool, dead *Owner, err error) {
	free, err = p.Lock.TryLock(mode)
	if err != nil || !free {
		return false, nil, LockError(err)
	}
	l, err := newLock(p, mode)
	if err != nil {
		return false, nil, err
	}
	l.Release()
	if l.Stale {
		dead = &l.Found
	}
	return true, dead, nil
}

// progress changes when a lock holder starts or publishes a commit, and when it
// creates or deletes an object.
type progress struct {
	commit  Token
	owner   string
	objects int64
}

func readProgress(p *Handles) (progress, error) {
	commit, _, err := PeekCommit(p)
	if err != nil {
		return progress{}, err
	}
	objects, err := p.Objects.Info()
	out := progress{commit: commit, objects: objects.CtimeNanos}
	if owner := PeekOwner(p); owner != nil {
		out.owner = owner.Token
	}
	return out, err
}

// PeekOwner reads the owner record without the lock. It returns nil if the record
// is blank.
func PeekOwner(p *Handles) *Owner {
	var record [RecordSize + 1]byte
	n, _ := p.Lock.ReadAt(record[:], 0) // an unreadable record shows as an unknown owner
	if owner, blank := DecodeOwner(record[:n]); !blank {
		return &owner
	}
	return nil
}
