//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/internal/groupcommit"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/notify"
	"example.com/holdfast/v2/internal/seam"
)

// Store is an open store. All methods are safe for concurrent use; any number of
// handles, in one process or many, may be open on one directory.
//
// It implements [queue.Store], whose rules apply to its methods. Each of them
// may also return ErrStaleLock, queue.ErrImporting, queue.ErrCorrupt or a filesystem error.
//
// Every transaction validates the root, the store directory and format.json. If
// [Open] would now refuse them with this handle's options, the call changes
// nothing and returns that error, or queue.ErrReplaced if one of them was moved,
// removed or replaced. The handle works again once the change is undone.
//
// CollectGarbage works on a full disk. It returns ErrDeferred while a backup, a
// verification or another collection runs. Resolve returns queue.ErrUnresolved
// after 64 later recoveries. After Close, which may be repeated, this process
// still counts as the live holder of its claims.
type Store struct {
	queue.Store

	dir      string
	opts     Options
	readOnly bool
	fs       fsguard.FS
	rand     io.Reader
	id       disk.Token
	wake     *notify.Notifier

	batcher *groupcommit.Batcher[*call]
	stalled atomic.Pointer[disk.Token] // the commit after which a read timed out on the lock

	session *disk.Session // used by the goroutine that serves a batch
	swept   string        // where the last sweep of holders/ stopped
	counted counters

	pressure pressure // decides when WaitGarbage returns
}

// newStore returns a handle that is not attached to its files yet.
func newStore(dir string, o *Options, readOnly bool) (*Store, error) {
	dir, err := filepath.Abs(dir) // the process may change its working directory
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
	s.fs = s.opts.seam.FS
	s.rand = s.opts.seam.Rand
	s.batcher = groupcommit.New[*call](&engine{Store: s}, s.opts.seam.BatchDelay)
	s.wake = notify.New(s.fs, s.now, dir, s.opts.seam.PollOff)
	s.session = &disk.Session{Config: disk.Config{
		FS: s.fs, Dir: dir, AllowUnsafe: s.opts.AllowUnsafeRoot, ReadOnly: readOnly, Rand: s.rand,
		Index: s.opts.seam.Index, MinReserve: s.opts.seam.MinReserve, MinFreeBytes: s.opts.MinFreeBytes,
		OnCommit: s.wake.Committed,
	}}
	s.Store = operations{core.NewStore(backend{s}, s.opts.MaxPayloadBytes, s.opts.MaxPayloadDepth), s}
	return s, nil
}

func (o *Options) fill() error {
	if o.ReadLockTimeout < 0 {
		return fmt.Errorf("ReadLockTimeout is negative: %w", queue.ErrInvalid)
	}
	o.seam.Index = cmp.Or(o.seam.Index, index.DefaultConfig)
	if o.MaxPayloadBytes < 0 || o.MaxPayloadDepth < 0 {
		return fmt.Errorf("MaxPayloadBytes or MaxPayloadDepth is negative: %w", queue.ErrInvalid)
	}
	if o.MaxPayloadBytes == 0 {
		o.MaxPayloadBytes = rules.DefaultMaxPayloadBytes
	}
	if o.MaxPayloadDepth == 0 {
		o.MaxPayloadDepth = rules.DefaultMaxPayloadDepth
	}
	if o.MinFreeBytes == 0 {
		o.MinFreeBytes = filestore.DefaultMinFreeBytes
	}
	if o.OnDeadOwner == "" {
		o.OnDeadOwner = Stop
	}
	if o.seam.FS == nil {
		o.seam.FS = fsguard.OS()
	}
	if o.seam.Clock == nil {
		o.seam.Clock = seam.SystemClock{}
	}
	if o.seam.Rand == nil {
		o.seam.Rand = rand.Reader
	}
	if o.seam.MinReserve == 0 {
		o.seam.MinReserve = disk.MinReserveFile
	}
	if o.seam.Holders == nil {
		o.seam.Holders = &processHolders
	}
	return filestore.Settings{OnDeadOwner: filestore.DeadOwnerPolicy(o.OnDeadOwner)}.Check()
}

// Open opens an existing store. An empty dir is the current directory. It
// creates and repairs nothing. Errors include queue.ErrNoStore, ErrInterruptedInit,
// ErrLockMissing, ErrDirMissing, queue.ErrUnsafe, ErrFilesystem,
// queue.ErrVersion and queue.ErrCorrupt.
//
// A store that needs recovery opens too. Changes then return ErrStaleLock until
// Recover, unless there is consent (Options.OnDeadOwner).
func Open(ctx context.Context, dir string, o *Options) (*Store, error) {
	return open(ctx, dir, o, false)
}

// OpenReadOnly opens a store for reading. It writes nothing and works on a
// read-only mount. Changes return queue.ErrReadOnly.
func OpenReadOnly(ctx context.Context, dir string, o *Options) (*Store, error) {
	return open(ctx, dir, o, true)
}

// OpenOrCreate opens the store at dir, or creates it if there is none. If an
// earlier creation was interrupted, it returns ErrInterruptedInit, unless
// Options.OnDeadOwner is AutoRecover: then it calls ResumeCreate.
func OpenOrCreate(ctx context.Context, dir string, o *Options) (*Store, error) {
	s, err := Open(ctx, dir, o)
	if errors.Is(err, queue.ErrNoStore) {
		s, err = Create(ctx, dir, o)
	}
	if errors.Is(err, ErrInterruptedInit) && o != nil && o.OnDeadOwner == AutoRecover {
		s, err = ResumeCreate(ctx, dir, o)
	}
	if errors.Is(err, queue.ErrExists) { // another process was first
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
	err = s.attach()
	if incomplete(err) {
		// A Create may be running. Wait for it and try again.
		s.session.Close()
		if err = disk.AwaitComplete(ctx, s.fs, s.dir, s.opts.AllowUnsafeRoot, readOnly); err == nil {
			err = s.attach()
		}
	}
	if err != nil {
		s.session.Close()
		return nil, err
	}
	return s, nil
}

// attach opens the store's files and reads its ID.
func (s *Store) attach() error {
	if err := s.session.Open(); err != nil {
		return err
	}
	s.id = s.session.Cached.State.Store
	return nil
}

// incomplete reports whether err may come from a store that is being created.
func incomplete(err error) bool {
	var corrupt *queue.CorruptError
	if errors.As(err, &corrupt) {
		return corrupt.Reason == "missing"
	}
	return errors.Is(err, fs.ErrNotExist) && !errors.Is(err, queue.ErrNoStore)
}

func (s *Store) now() core.Instant { return s.opts.seam.Clock.Now() }

// Dir returns the store's absolute directory.
func (s *Store) Dir() string { return s.dir }

// ID returns the store's random ID, which is part of every receipt.
func (s operations) ID() string { return s.handle.id.String() }

// Close waits for a running commit and makes all other calls return
// queue.ErrClosed. Claims remain, and this process still counts as their live
// holder. Close may be called more than once.
//
// Close does not wait for a lock that another handle holds. If a call was waiting
// for it, the store's files stay open until that handle unlocks.
func (s operations) Close() error {
	s.handle.wake.Close()
	s.handle.batcher.Close()
	return nil
}
