//go:build unix

package holdfast

import (
	"context"
	"fmt"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/internal/groupcommit"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/gc"
)

var gcLayout = gc.Layout{
	ObjectsDir: disk.ObjectsDir, ObjectFiles: []string{disk.PayloadFile, disk.IndexFile},
	IsTemp: disk.IsTemp, IsReserve: disk.IsReserve,
	IsObject: func(name string) bool {
		_, ok := disk.ParseToken(name)
		return ok
	},
}

// gcStore implements gc.Store on the commit pipeline.
type gcStore struct {
	*Store
	report *gc.Report
	own    *disk.Handles // for use without the transfer lock
}

// locked runs f under the transfer lock, in a batch of its own. A dry run on a
// read-only handle may go without the lock, like any read.
func (s gcStore) locked(ctx context.Context, kind core.Kind, f func(*view) error) error {
	var start time.Time
	apply := func(v *view) error {
		if !v.confirmed && !v.unlocked {
			return &StaleLockError{Owner: *v.owner}
		}
		if start.IsZero() && !v.unlocked {
			start = s.now().Wall
		}
		s.report.Revision = v.base.Revision
		return f(v)
	}
	var err error
	if s.readOnly {
		err = s.read(ctx, apply)
	} else {
		err = s.submit(ctx, &call{writes: !s.report.DryRun, kind: kind, objects: groupcommit.MaxFiles + 1, apply: apply})
	}
	if !start.IsZero() {
		s.report.Holds++
		s.report.LongestHold = max(s.report.LongestHold, s.now().Wall.Sub(start))
	}
	return err
}

// runCollection calls gc.Run, unless another collection is running. Two would be
// safe, but each one's snapshots would keep the other from deleting.
func (s *Store) runCollection(ctx context.Context, o gc.Options, r *gc.Report) error {
	if s.batcher.State().Closed {
		return queue.ErrClosed
	}
	p, err := s.session.Reopen(true)
	if err != nil {
		return err
	}
	defer p.Close()
	if !o.DryRun {
		defer s.trackCollection(p, r)()
		if ok, err := p.Namespace.TryLock(fsguard.Exclusive); err != nil {
			return disk.LockError(err)
		} else if !ok {
			return fmt.Errorf("another garbage collection is running: %w", ErrDeferred)
		}
		defer p.Namespace.Unlock() // a forked child may still share the descriptor
	}
	return gc.Run(ctx, gcStore{s, r, p}, o, r)
}

func (s gcStore) Snapshot(ctx context.Context, f func(gc.Snapshot) error) (err error) {
	p := s.own
	// List first. An object created after the snapshot would look unreferenced.
	var snapshot gc.Snapshot
	snapshot.Names, err = p.Namespace.ReadDir()
	if err != nil {
		return err
	}
	snapshot.ObjectNames, err = p.Objects.ReadDir()
	if err != nil {
		return err
	}
	var pinned *disk.Snapshot
	defer func() { pinned.Release() }()
	err = s.locked(ctx, core.Read, func(v *view) (err error) {
		pinned.Release() // from an earlier attempt
		snapshot.LowSpace = !v.unlocked && s.session.LowOnSpace(v.handles)
		pinned, err = v.snapshot()
		return err
	})
	if err != nil {
		return err
	}
	snapshot.State = gc.State{Tree: pinned.State.Tree, Dir: p.Namespace, Objects: pinned.Objects}
	return f(snapshot)
}

func (s gcStore) Exclusive(ctx context.Context, f func(gc.State) error) error {
	return s.locked(ctx, core.Read, func(v *view) error {
		p := v.handles
		state := gc.State{Tree: v.base.Tree, Dir: p.Namespace, Objects: p.Objects}
		if s.report.DryRun {
			return f(state)
		}
		// If locking or unlocking fails, closing the descriptors drops the lock.
		if ok, err := p.OwnObjects(); err != nil {
			p.Poisoned = true
			return err
		} else if !ok {
			return fmt.Errorf("%s/: %w", disk.ObjectsDir, ErrDeferred)
		}
		defer func() { p.Poisoned = p.Objects.Unlock() != nil || p.Poisoned }()

		// A state.json that was put in place by hand may not be durable, and a
		// power loss would bring back a state that needs the deleted objects.
		dir, err := p.Namespace.OpenDir(".")
		if err != nil {
			return err
		}
		defer dir.Close() // nothing to flush
		if err := dir.Sync(); err != nil {
			return disk.SyncError(err)
		}
		defer s.session.RefitReserve(p) // before another program takes the freed space
		return f(state)
	})
}

func (s gcStore) Commit(ctx context.Context, kind core.Kind, f func(*gc.Step) error) error {
	return s.locked(ctx, kind, func(v *view) error {
		step := gc.Step{Tx: v.tx, Tree: v.next.Tree, NewName: s.session.NewObjectName}
		err := f(&step)
		v.collect = disk.CollectStep{Active: true, Compacted: step.Compacted, Segments: step.Segments}
		return err
	})
}
