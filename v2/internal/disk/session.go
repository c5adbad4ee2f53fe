//go:build unix

package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/index"
)

// Config describes how a Session reaches its store. All fields are required.
type Config struct {
	FS                    fsguard.FS
	Dir                   string
	AllowUnsafe, ReadOnly bool
	Rand                  io.Reader
	Index                 index.Config
	MinReserve            int64 // smallest size of a reserve file
	MinFreeBytes          int64 // negative: no limit

	// OnCommit is called after each durable commit, and with the zero token
	// after an uncertain one.
	OnCommit func(Token)
}

// Session is one handle's access to a store: its descriptors and its cached
// state. Except for Reopen, LeftRecord and Stats, one goroutine uses it at a
// time.
type Session struct {
	Config
	Handles *Handles     // nil after Close; Lock opens them again
	Cached  *CachedState // nil if state.json must be read again
	Stats   Stats

	reader    *index.Reader
	known     identities // as of Open
	seen      Outcome    // the newest confirmed state
	text      []byte     // buffer for the encoded state
	uncertain string     // owner token of our unresolved uncertain commit
	unblanked []string   // owner tokens of our finished commits that may remain in the lock

	leftBehind atomic.Pointer[[]string] // a copy of those tokens, for LeftRecord

	format       []byte    // the content of format.json, as of Open
	formatBuffer [128]byte // longer than that, to show a file that has grown

	freeing sync.WaitGroup // see freeReplacedState
}

// Stats counts what a Session has done. Package holdfast documents the fields.
type Stats struct {
	Commits, Parses                                                                        atomic.Int64
	Uncertain, Syncs, BytesWritten, PayloadObjects, IndexObjects, IndexReads, LastRevision atomic.Uint64
}

// identities are those of the root, the namespace and the lock file. With a
// different lock file, a store could have two owners at once.
type identities [3]fsguard.Identity

func identitiesOf(h *Handles) identities { return identities{h.RootID, h.NamespaceID, h.LockID} }

// Open validates the store and reads its state, without taking the lock. After
// an error the caller must Close.
func (s *Session) Open() (err error) {
	s.Handles, err = OpenHandles(s.FS, s.Dir, s.AllowUnsafe, s.ReadOnly)
	if err != nil {
		return err
	}
	h := s.Handles
	s.known = identitiesOf(h)
	s.reader = NewIndexReader(func() fsguard.Dir {
		s.Stats.IndexReads.Add(1)
		return s.Handles.Objects
	})

	// Find out now whether flock and directory fsync work, not inside a commit.
	locked, err := h.Lock.TryLock(fsguard.Shared)
	if locked && err == nil {
		err = h.Lock.Unlock()
	}
	if err != nil {
		return LockError(err)
	}
	s.Stats.Parses.Add(1)
	s.Cached, err = ReadUnlocked(h, s.reader)
	if err != nil {
		return err
	}
	s.format = EncodeFormat(s.Cached.State.Store)
	if s.ReadOnly {
		return nil
	}
	// The root never changes, so a failure here cannot hide another writer's.
	return SyncError(h.Root.Sync())
}

// Reopen returns new descriptors of the same store, or ErrReplaced.
func (s *Session) Reopen(readOnly bool) (*Handles, error) {
	h, err := OpenHandles(s.FS, s.Dir, s.AllowUnsafe, readOnly)
	if IsAny(err, queue.ErrNoStore, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %w", queue.ErrReplaced, err)
	}
	if err != nil {
		return nil, err
	}
	for i, name := range []string{s.Dir, NamespaceDir, LockFile} {
		if identitiesOf(h)[i] != s.known[i] {
			h.Close()
			return nil, fmt.Errorf("%s changed since the store was opened: %w", name, queue.ErrReplaced)
		}
	}
	return h, nil
}

// Close closes all descriptors and drops the cached state.
func (s *Session) Close() {
	s.freeing.Wait()
	s.dropCache()
	if s.Handles != nil {
		s.Handles.Close()
		s.Handles = nil
	}
}

func (s *Session) dropCache() {
	if s.Cached != nil {
		s.Cached.Close()
		s.Cached = nil
	}
}

// Lock takes the transfer lock. Unless wait is set, it returns nil instead of
// waiting.
func (s *Session) Lock(exclusive, wait bool) (l *Lock, err error) {
	if s.Handles == nil {
		s.Handles, err = s.Reopen(s.ReadOnly)
		if err != nil {
			return nil, err
		}
	}
	mode := fsguard.Shared
	acquire := TryAcquire
	if exclusive {
		mode = fsguard.Exclusive
	}
	if wait {
		acquire = Acquire
	}
	l, err = acquire(s.Handles, mode)
	if err != nil {
		s.Close()
		return nil, err
	}
	if l != nil && l.Found.Token != "" && slices.Contains(s.unblanked, l.Found.Token) {
		// That commit was ours and finished. Only blanking its record failed.
		l.Stale = false
		l.Owner = l.Found
		l.Written = exclusive
	}
	return l, nil
}

// Unlock blanks our owner record and releases the transfer lock.
func (s *Session) Unlock(l *Lock) {
	if l.Blank() {
		// Writing our record may have failed too, which leaves the previous one.
		s.unblanked = []string{l.Owner.Token, l.Found.Token}
	} else if l.Written {
		s.unblanked = nil
	}
	if s.uncertain != "" || s.unblanked != nil {
		s.leftBehind.Store(new(append([]string{s.uncertain}, s.unblanked...)))
	}
	if l.ReserveUsed {
		// After Blank, which needs free space on a copy-on-write filesystem.
		s.RestoreReserve(l.Handles)
	}
	if s.Cached != nil {
		s.Cached.Close() // before the next owner replaces it and needs its space
	}
	l.Release()
	if l.Handles.Poisoned {
		s.Close()
	}
}

// Current validates the store and returns the committed state. It parses
// state.json only if another handle has replaced it.
func (s *Session) Current(l *Lock) (*State, error) {
	if err := s.validate(l.Handles, l.info); err != nil {
		return nil, err
	}
	if err := s.validateFormat(l.Handles); err != nil {
		return nil, err
	}
	file, err := OpenState(l.Handles)
	if err != nil {
		return nil, err
	}
	if err := s.refresh(l.Handles, file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	s.Cached.Close()
	s.Cached.File = file
	st := s.Cached.State
	if l.Stale {
		return st, nil
	}
	// If an old copy was put in place, receipts would be issued a second time.
	if st.Revision < s.seen.Revision || st.Revision == s.seen.Revision && st.Commit != s.seen.Commit {
		return nil, fmt.Errorf("%s went back from revision %d to %d: %w", StateFile, s.seen.Revision, st.Revision, queue.ErrReplaced)
	}
	s.seen = Outcome{st.Commit, st.Revision}
	s.uncertain = ""
	return st, nil
}

// refresh parses file, the current state.json, unless it is the cached one.
func (s *Session) refresh(h *Handles, file fsguard.File) error {
	earlier := s.Cached
	same, err := earlier.Matches(file)
	if err != nil || same {
		return err
	}
	s.dropCache()
	s.Stats.Parses.Add(1)
	s.Cached, err = ReadState(h, file, s.reader)
	if err != nil {
		return err
	}
	if earlier != nil {
		s.Cached.State.Tree.Inherit(earlier.State.Tree)
	}
	return nil
}
