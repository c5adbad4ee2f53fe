//go:build unix

package holdfast

import (
	"context"
	"fmt"
	"slices"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// A Recovery says what Recover found and did.
type Recovery struct {
	Owner        *queue.Owner // whose unfinished work was found; nil: there was none
	Revision     uint64       // the store's revision afterwards
	TempsRemoved int          // leftover temporary files that were removed
}

// Recover is the operator's act after ErrStaleLock: it takes the state that stands
// on the disk for the truth, publishes it as a fresh revision and clears the lock.
// A transition of the dead owner is wholly in that state or wholly absent. On nil
// the fresh revision is durable; on an error the lock's record stays, and Recover
// may be called again. Where there is nothing to recover it only removes leftover
// temporary files.
func (s *Store) Recover(ctx context.Context) (Recovery, error) {
	var out Recovery
	err := s.submit(ctx, &call{writes: true, mends: true, decide: func(v *view) error {
		if v.recovery != nil {
			out = *v.recovery
			return nil
		}
		out = Recovery{Revision: v.base.Revision, TempsRemoved: disk.RemoveTemps(v.pins)}
		return nil
	}})
	return out, err
}

// recover publishes the state found under a record of somebody who did not finish.
// A repeated sync alone would prove nothing: after a failure the kernel may answer
// nil without having written anything. So the state is written anew, as a fresh
// revision, and its rename synced through a newly opened descriptor. Until that has
// succeeded, the record that was found stays in the lock.
func (s *Store) recover(t *disk.Lock, st *disk.State) (*Recovery, error) {
	parent, err := t.Handles.Namespace.OpenDir(".")
	if err != nil {
		return nil, err
	}
	defer parent.Close()
	// No state refers to a temporary file. Remove them first, or repeatedly
	// killed recoveries would fill the disk with their own.
	temps := disk.RemoveTemps(t.Handles)
	if whole, _ := reserveHolds(t.Handles, s.opts.minReserve); !whole { // an error is handled like a gap
		t.ReserveUsed = true // by the dead owner
	}
	var fresh *disk.State
	for {
		commit, err := disk.NewToken(s.rand)
		if err != nil {
			return nil, err
		}
		fresh = st.Next(commit)
		fresh.Recoveries++
		fresh.Resolved = remember(st.Resolved, disk.Outcome{st.Commit, st.Revision})
		err = s.publish(t, fresh, spaceLimit{full: true}, parent)
		if err == nil {
			break
		}
		if !isFull(err) {
			return nil, fmt.Errorf("recovering: %w", err)
		}
		t.ReserveUsed = true
		if !freeSpace(t.Handles, 0) {
			return nil, fmt.Errorf("recovering: %w; the reserve is used up, so free one inode and at least %d bytes on this filesystem", asFull(err), len(s.text))
		}
	}
	owner := t.Found
	t.Stale, t.Written = false, true // what stands in the lock is now ours to blank
	s.open, s.blankLater = nil, nil
	return &Recovery{Owner: &owner, Revision: fresh.Revision, TempsRemoved: temps}, nil
}

// remember appends what a recovery found; the oldest gives way.
func remember(list []disk.Outcome, o disk.Outcome) []disk.Outcome {
	if n := len(list); n > 0 && list[n-1] == o {
		return list
	}
	list = append(slices.Clone(list), o)
	return list[max(0, len(list)-disk.MaxResolved):]
}

// Resolve tells whether the uncertain commit of u happened. Where it is still open,
// it is resolved first, as the next call of this process would. It answers
// ErrStaleLock when another owner's work is open, and ErrUnresolved when the store
// no longer remembers.
func (s *Store) Resolve(ctx context.Context, u *queue.UncertainError) (committed bool, err error) {
	commit, ok := disk.ParseToken(u.Commit)
	if u.Store != s.ID() || !ok {
		return false, fmt.Errorf("the commit is of store %q, this is %s: %w", u.Store, s.id, queue.ErrInvalid)
	}
	err = s.submit(ctx, &call{writes: true, decide: func(v *view) error {
		committed, ok = v.base.Happened(commit, u.Revision)
		if !ok {
			return fmt.Errorf("revision %d is too long ago: %w", u.Revision, ErrUnresolved)
		}
		return nil
	}})
	return committed, err
}
