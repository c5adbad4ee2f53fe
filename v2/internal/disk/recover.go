//go:build unix

package disk

import (
	"fmt"
	"slices"

	"example.com/holdfast/internal/fsguard"
)

// OwnsRecord reports whether the record in a stale lock belongs to this
// session's own uncertain commit, which it may recover without consent.
func (s *Session) OwnsRecord(l *Lock) bool { return s.uncertain != "" && l.Found.Token == s.uncertain }

// LeftRecord reports whether this session left the record o in the lock, so that
// its next commit clears it without consent.
func (s *Session) LeftRecord(o Owner) bool {
	tokens := s.leftBehind.Load()
	return tokens != nil && o.Token != "" && slices.Contains(*tokens, o.Token)
}

// Recover commits the state that Current returned again, as a new revision, and
// returns the number of temporary files it removed. Repeating the fsync alone
// would prove nothing, because it can succeed after a failure without writing.
// On an error the lock stays stale.
func (s *Session) Recover(l *Lock) (temps int, err error) {
	h := l.Handles
	st := s.Cached.State
	namespace, err := h.Namespace.OpenDir(".") // no fsync has failed on this descriptor
	if err != nil {
		return 0, err
	}
	defer namespace.Close()

	// No state refers to a temporary file. Remove them first, or repeatedly
	// killed recoveries would fill the disk with their own.
	temps = RemoveTemps(h)
	if whole, _ := reserveHolds(h, s.MinReserve); !whole { // an error is handled like a gap
		l.ReserveUsed = true // by the dead owner
	}
	for {
		commit, err := NewToken(s.Rand)
		if err != nil {
			return 0, err
		}
		next := st.Next(commit)
		next.Recoveries++
		next.Resolved = remember(st.Resolved, Outcome{st.Commit, st.Revision})

		// Full skips flushing and growing the reserve, which recovery does not need.
		if err = s.publish(l, next, SpaceLimit{Full: true}, namespace); err == nil {
			break
		}
		if !IsFull(err) {
			return 0, fmt.Errorf("recovering: %w", err)
		}
		l.ReserveUsed = true
		if !ReleaseReserve(h, 0) && !ReleaseInodes(h) {
			return 0, &RecoverySpaceError{Bytes: int64(len(s.text)), Err: AsFull(err)}
		}
	}
	// Unlock now blanks the dead owner's record.
	l.Stale = false
	l.Written = true
	s.uncertain = ""
	s.unblanked = nil
	return temps, nil
}

// remember returns a copy of list with o added, dropping the oldest if it is full.
func remember(list []Outcome, o Outcome) []Outcome {
	return slices.Concat(list[max(0, len(list)+1-MaxResolved):], []Outcome{o})
}

// CreateStaleLock creates a missing lock file as needing recovery, because the
// old one may have recorded an unfinished commit. A crash leaves no file or one
// without a blank record, which needs recovery too.
func CreateStaleLock(root fsguard.Dir, allowUnsafe bool) error {
	space, _, err := openNamespace(root, allowUnsafe, false)
	if err != nil {
		return err
	}
	defer space.Close()
	err = CreateSynced(space, LockFile, func(f fsguard.File) error {
		_, err := f.WriteAt(EncodeOwner(Owner{}), 0)
		return err
	})
	if err != nil {
		return err
	}
	return SyncError(space.Sync())
}
