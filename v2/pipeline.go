//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/internal/groupcommit"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// A call is one request on its way through the pipeline. Its decide function is
// pure but for reading payloads, and may be run again when a commit is tried anew.
type call struct {
	decide func(v *view) error

	writes  bool      // may change the state
	kind    core.Kind // decides what is refused when space runs out
	mends   bool      // is served although the last owner did not finish
	bytes   int64     // of payloads that it brings
	objects int       // that these need of their own

	// uncertain adds what the call would have returned.
	uncertain func(u *queue.UncertainError)

	err error
}

// A view is what a call decides on.
type view struct {
	base     *disk.State // committed
	next     *disk.State // what the batch is building
	tx       *core.Tx    // on next.tree
	reaps    bool        // a call of the batch reaped: holders that nobody needs may go
	settled  bool
	unlocked *disk.State // what state.json held, where that was read without the lock; else nil
	owner    *queue.Owner
	pins     *disk.Handles
	collect  collectStep
	recovery *Recovery // what serving this batch recovered; nil: nothing
}

// submit runs c in a batch and returns its result.
func (s *Store) submit(ctx context.Context, c *call) error {
	if c.writes && s.readOnly {
		return cmp.Or(ctx.Err(), ErrReadOnly)
	}
	for cost := (groupcommit.Cost{Exclusive: c.writes, Bytes: c.bytes, Files: c.objects}); ; cost.Exclusive = true {
		if err := s.batcher.Submit(ctx, c, cost); err != nil {
			return err
		}
		if c.err != errAgain {
			return c.err
		}
	}
}

// errAgain asks submit to repeat a read under the exclusive lock, so that the
// store can be recovered first.
var errAgain = errors.New("the exclusive lock is needed")

// engine implements groupcommit.Engine.
type engine struct {
	*Store
	held *disk.Lock
}

func (e *engine) Lock(exclusive, wait bool) (_ bool, err error) {
	mode, acquire := fsguard.Shared, disk.TryAcquire
	if exclusive {
		mode = fsguard.Exclusive
	}
	if wait {
		acquire = disk.Acquire
	}
	if e.held, err = e.obtain(mode, acquire); e.held == nil && err == nil {
		e.counted.waits.Add(1)
	}
	return e.held != nil, err
}

func (e *engine) Serve(batch []*call) {
	if len(batch) > 0 {
		e.counted.served(len(batch))
		e.serve(e.held, batch)
	}
	e.let(e.held)
}

func (e *engine) Release() { e.drop() }

func failAll(batch []*call, err error) {
	for _, c := range batch {
		c.err = err
	}
}

// obtain gets the lock on usable descriptors.
func (s *Store) obtain(mode fsguard.LockMode, acquire func(*disk.Handles, fsguard.LockMode) (*disk.Lock, error)) (*disk.Lock, error) {
	if s.pins == nil {
		p, err := s.repin(s.readOnly)
		if err != nil {
			return nil, err
		}
		s.pins = p
	}
	t, err := acquire(s.pins, mode)
	if err != nil {
		s.drop()
	}
	return t, err
}

// repin opens and admits the store's files again: they must be the ones that were
// there when it was opened.
func (s *Store) repin(readOnly bool) (*disk.Handles, error) {
	p, err := disk.OpenHandles(s.fs, s.dir, s.opts.AllowUnsafeRoot, readOnly)
	if errors.Is(err, ErrNoStore) || errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %w", ErrReplaced, err)
	}
	if err != nil {
		return nil, err
	}
	if err := s.known.still(s.dir, identitiesOf(p)); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// let releases the lock.
func (s *Store) let(t *disk.Lock) {
	if t.Blank() {
		// The disk may have refused our record too, so that the one before it stands.
		s.blankLater = []string{t.Owner.Token, t.Found.Token}
	} else if t.Written {
		s.blankLater = nil
	}
	if t.ReserveUsed {
		// After blank, which needs free space on a copy-on-write filesystem.
		s.restoreReserve(t.Handles)
	}
	if s.cached != nil {
		s.cached.Close() // before the next owner replaces it and needs its space
	}
	t.Release()
	if t.Handles.Poisoned {
		s.drop()
	}
}

// drop gives up every descriptor: the next call opens and admits them anew.
func (s *Store) drop() {
	s.forget()
	if s.pins != nil {
		s.pins.Close()
		s.pins = nil
	}
}
