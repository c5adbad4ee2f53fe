//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/internal/groupcommit"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/notify"
)

// A Store is an open store. All methods are safe for concurrent use; any number of
// handles, in one process or many, may be open on one directory.
//
// It implements [queue.Store], which documents the queue methods. Each of them
// may also return ErrStaleLock, ErrImporting, ErrCorrupt or a filesystem error.
type Store struct {
	*operations

	dir      string
	opts     Options
	readOnly bool
	fs       fsguard.FS
	clock    clock
	rand     randReader
	id       disk.Token
	wake     *notify.Notifier

	batcher *groupcommit.Batcher[*call]

	// Owned by run, and by open and Close while it is not alive.
	pins       *disk.Handles
	known      *identities
	cached     *disk.CachedState
	index      *index.Reader
	seen       disk.Outcome     // the newest state that was current under the lock
	text       []byte           // buffer of the encoded state
	open       *uncertainCommit // ours, not resolved yet
	blankLater []string         // owner tokens of records of ours, of which one could not be blanked
	swept      string           // name of the file at which the last sweep of holders/ stopped

	commits, parses atomic.Int64 // of Stats
	counted         counters     // and the rest of it
}

var _ queue.Store = (*Store)(nil)

// identities are what a store was when it was opened. The lock is one of them: under
// another lock file than its other processes, a store would have two owners at once.
type identities struct{ root, space, lock fsguard.Identity }

func identitiesOf(p *disk.Handles) identities { return identities{p.RootID, p.NamespaceID, p.LockID} }

// still says which of them is another than it was, or nil.
func (was *identities) still(dir string, is identities) error {
	for _, x := range []struct {
		name    string
		was, is fsguard.Identity
	}{{dir, was.root, is.root}, {disk.NamespaceDir, was.space, is.space}, {disk.LockFile, was.lock, is.lock}} {
		if x.was != x.is {
			return fmt.Errorf("%s is another than when the store was opened: %w", x.name, ErrReplaced)
		}
	}
	return nil
}

// newStore fills in what the options leave out.
func newStore(dir string, o *Options, readOnly bool) (*Store, error) {
	dir, err := filepath.Abs(dir) // the store stays where it is when the process moves
	if err != nil {
		return nil, err
	}
	s := &Store{dir: dir, readOnly: readOnly}
	if o != nil {
		s.opts = *o
	}
	if err := s.opts.fill(); err != nil {
		return nil, err
	}
	s.fs, s.clock, s.rand = s.opts.fs, s.opts.clock, s.opts.rand
	s.batcher = groupcommit.New[*call](&engine{Store: s}, s.opts.gather)
	s.wake = notify.New(s.fs, s.clock.Now, dir, s.opts.pollOff)
	s.index = disk.NewIndexReader(func() fsguard.Dir {
		s.counted.indexReads.Add(1)
		return s.pins.Objects
	})
	s.operations = core.NewStore(backend{s}, s.opts.MaxPayloadBytes, s.opts.MaxPayloadDepth)
	return s, nil
}

func (o *Options) fill() error {
	if o.LookAfter < 0 {
		return fmt.Errorf("LookAfter is negative: %w", queue.ErrInvalid)
	}
	o.index = cmp.Or(o.index, index.DefaultConfig)
	if o.MaxPayloadBytes < 0 || o.MaxPayloadDepth < 0 {
		return fmt.Errorf("MaxPayloadBytes or MaxPayloadDepth is negative: %w", queue.ErrInvalid)
	}
	if o.MaxPayloadBytes == 0 {
		o.MaxPayloadBytes = DefaultMaxPayloadBytes
	}
	if o.MaxPayloadDepth == 0 {
		o.MaxPayloadDepth = DefaultMaxPayloadDepth
	}
	if o.MinFreeBytes == 0 {
		o.MinFreeBytes = DefaultMinFreeBytes
	}
	if o.OnDeadOwner == "" {
		o.OnDeadOwner = Stop
	}
	if o.fs == nil {
		o.fs = fsguard.OS()
	}
	if o.clock == nil {
		o.clock = systemClock{}
	}
	if o.rand == nil {
		o.rand = rand.Reader
	}
	if o.minReserve == 0 {
		o.minReserve = minReserveFile
	}
	if o.holders == nil {
		o.holders = &processHolders
	}
	return Settings{OnDeadOwner: o.OnDeadOwner}.Check()
}

// Open opens an existing store; an empty dir is the current directory. It creates nothing and repairs nothing. Errors:
// ErrNoStore, ErrInterruptedInit, ErrInterruptedRestore, ErrUnsafe, ErrFilesystem,
// ErrVersion, ErrCorrupt. A store whose last owner did not finish opens; calls that change it
// then return ErrStaleLock until Recover, unless there is consent (Options.OnDeadOwner).
func Open(ctx context.Context, dir string, o *Options) (*Store, error) {
	return open(ctx, dir, o, false)
}

// OpenReadOnly opens a store for looking: status, list, show, peek and verify. It
// writes nothing, needs no write permission and works on a read-only mount. Calls
// that would change the store answer ErrReadOnly.
func OpenReadOnly(ctx context.Context, dir string, o *Options) (*Store, error) {
	return open(ctx, dir, o, true)
}

// OpenOrCreate opens the store at dir, or creates it if there is none. If an
// earlier creation was interrupted, it returns ErrInterruptedInit, unless
// Options.OnDeadOwner is AutoRecover: then it calls ResumeCreate.
func OpenOrCreate(ctx context.Context, dir string, o *Options) (*Store, error) {
	s, err := Open(ctx, dir, o)
	if errors.Is(err, ErrNoStore) {
		s, err = Create(ctx, dir, o)
	}
	if errors.Is(err, ErrInterruptedInit) && o != nil && o.OnDeadOwner == AutoRecover {
		s, err = ResumeCreate(ctx, dir, o)
	}
	if errors.Is(err, ErrExists) { // another process was first
		return Open(ctx, dir, o)
	}
	return s, err
}

func open(ctx context.Context, dir string, o *Options, readOnly bool) (*Store, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	s, err := newStore(dir, o, readOnly)
	if err != nil {
		return nil, err
	}
	err = s.admit()
	if incomplete(err) {
		// Perhaps a Create or a Restore is at work. It holds the root's lock until it is done.
		s.drop()
		if err = disk.AwaitComplete(ctx, s.fs, s.dir, s.opts.AllowUnsafeRoot, readOnly); err == nil {
			err = s.admit()
		}
	}
	if err != nil {
		s.drop()
		return nil, err
	}
	return s, nil
}

// admit pins and checks the store. The lock is not needed for that: a reader finds a
// whole state without it.
func (s *Store) admit() error {
	p, err := disk.OpenHandles(s.fs, s.dir, s.opts.AllowUnsafeRoot, s.readOnly)
	if err != nil {
		return err
	}
	s.pins = p
	ids := identitiesOf(p)
	s.known = &ids
	if ok, err := p.Lock.TryLock(fsguard.Shared); err != nil {
		return disk.LockError(err) // flock does not work here: say so now, not at the first call
	} else if ok {
		if err := p.Lock.Unlock(); err != nil {
			return disk.LockError(err)
		}
	}
	c, err := s.readUnlocked(p)
	if err != nil {
		return err
	}
	s.id = c.State.Store
	s.cached = c
	if !s.readOnly {
		// A directory sync that does not work here is met now, not inside the first
		// commit. The root's names are durable since it was created and never change,
		// so a failure here spoils nothing that another process has still to sync.
		if err := p.Root.Sync(); err != nil {
			return disk.SyncError(err)
		}
	}
	return nil
}

// incomplete reports whether err is what a store in the making answers.
func incomplete(err error) bool {
	var corrupt *CorruptError
	if errors.As(err, &corrupt) {
		return corrupt.Reason == "missing"
	}
	if errors.Is(err, ErrInterruptedRestore) { // perhaps it is at work
		return true
	}
	return errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrNoStore)
}

// Dir is the directory that the store was opened at, absolute.
func (s *Store) Dir() string { return s.dir }

// ID gives the store's id: random, made by Create, part of every receipt.
func (s *Store) ID() string { return s.id.String() }

// Close ends the use of the store. Commits under way are finished and answered;
// calls that have not entered one answer queue.ErrClosed. Claims stay as they are, and
// this process goes on counting as their live holder. Closing twice is no error.
func (s *Store) Close() error {
	s.wake.Close()
	s.batcher.Close()
	return nil
}
