//go:build unix

package holdfast

import (
	"cmp"
	"slices"
	"sync"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// engine implements groupcommit.Engine: it turns a batch into one commit.
type engine struct {
	*Store
	lock *disk.Lock // held from Lock to the end of Serve

	readAhead [32 << 10]byte // for the PayloadReader of each batch
}

func (e *engine) Lock(exclusive, wait bool) (_ bool, err error) {
	e.lock, err = e.session.Lock(exclusive, wait)
	if e.lock == nil && err == nil {
		e.counted.waits.Add(1)
	}
	return e.lock != nil, err
}

func (e *engine) Release() { e.session.Close() }

// Serve applies the calls in order and commits their changes. Reads and
// refusals also wait for that commit and fail with it, because they may depend
// on earlier calls of the batch.
func (e *engine) Serve(batch []*call) {
	defer e.session.Unlock(e.lock)
	if len(batch) == 0 {
		return
	}
	e.counted.served(len(batch))
	if v, err := e.load(batch); err != nil {
		failAll(batch, err)
	} else {
		e.commit(v, batch)
		separate(batch)
	}
}

// load reads the committed state. If the lock is stale and there is consent, it
// recovers first.
func (e *engine) load(batch []*call) (v *view, err error) {
	v = &view{handles: e.lock.Handles, confirmed: true}
	v.base, err = e.session.Current(e.lock)
	if err != nil || !e.lock.Stale {
		return v, err
	}
	owner := e.lock.Found
	consent := v.base.Settings.OnDeadOwner == filestore.AutoRecover || e.opts.OnDeadOwner == AutoRecover ||
		e.session.OwnsRecord(e.lock) || slices.ContainsFunc(batch, func(c *call) bool { return c.recovers })
	switch {
	case !consent || e.readOnly:
		v.confirmed = false
		v.owner = &owner
		return v, nil
	case e.lock.Mode != fsguard.Exclusive:
		return nil, errNeedExclusive
	}
	temps, err := e.session.Recover(e.lock)
	if err != nil {
		return nil, err
	}
	v.recovery = &Recovery{Owner: &owner, Revision: v.base.Revision + 1, TempsRemoved: temps}
	v.base, err = e.session.Current(e.lock)
	return v, err
}

// commit applies the batch and commits it. It starts over with less if space or
// descriptors run out.
func (e *engine) commit(v *view, batch []*call) {
	now := e.now()
	holders := e.newProver(v.handles)
	defer holders.Close()
	var space disk.SpaceLimit
	for {
		commit, err := disk.NewToken(e.rand)
		if err != nil {
			failAll(batch, err)
			return
		}
		reader := &disk.PayloadReader{Objects: v.handles.Objects, Buffer: e.readAhead[:]}
		e.begin(v, commit, now, reader)
		v.tx.Dead = byHolderName(holders.Dead)
		v.tx.Alive = byHolderName(holders.Alive)
		v.tx.DiskFull = space.Full
		space.Kind = e.apply(v, batch)
		space.Collect = v.collect
		v.collect = disk.CollectStep{}
		reader.Close()

		changed := v.tx.Changed() || space.Collect.Compacted || v.next.Settings != v.base.Settings
		if changed {
			err = e.session.Commit(e.lock, v.next, now, space)
		}
		if err == nil {
			// A handle's first reap also removes files left before it was opened.
			if v.reaps && (changed || e.swept == "") {
				holders.Sweep(v.next.HasLease())
			}
			return
		}
		batch, err = e.makeSpace(batch, &space, err)
		if err != nil {
			failCommit(batch, disk.AsFull(err))
			return
		}
		e.counted.retries.Add(1)
	}
}

// apply runs the calls on v. Of those that succeed, it returns the kind that
// needs the most space.
func (e *engine) apply(v *view, batch []*call) (kind core.Kind) {
	checkFloor := sync.OnceValue(func() error { return e.session.CheckFreeSpace(v.handles) })
	for _, c := range batch {
		if !c.buffered { // it may use v.next.Tree directly
			v.tx.Flush()
		}
		switch {
		case c.writes && !v.confirmed:
			c.err = &StaleLockError{Owner: *v.owner}
		case c.kind == core.Enqueue && !c.finishes && checkFloor() != nil:
			c.err = checkFloor()
		default:
			c.err = disk.IndexError(c.apply(v))
			if c.err == nil {
				kind = max(kind, c.kind)
			}
		}
	}
	v.tx.Flush()
	return kind
}

// makeSpace prepares the retry of a commit that failed with cause, and returns
// the calls that remain. It first refuses the calls that write payloads, then
// releases the reserve, and last refuses claims and acks with results. If
// nothing helps, it returns cause.
func (e *engine) makeSpace(batch []*call, space *disk.SpaceLimit, cause error) (_ []*call, err error) {
	h := e.lock.Handles
	full := disk.IsFull(cause)
	switch {
	case !disk.IsExhausted(cause):
		return batch, cause
	case space.Kind == core.Enqueue:
		batch = refuse(batch, cause, func(c *call) bool { return c.kind == core.Enqueue })
	case slices.ContainsFunc(batch, (*call).writesPayload):
		batch = refuse(batch, cause, (*call).writesPayload)
	case full && !space.Full:
		disk.RemoveTemps(h)
		// Measure before releasing the reserve: statfs may report freed blocks late.
		space.Full = true
		space.Available, err = disk.AvailableBytes(h)
		space.ReleaseAhead(h, e.session.Cached.Size)
	case full && disk.ReleaseReserve(h, 0): // released something, so retry
	case space.Kind == core.Grow:
		batch = refuse(batch, cause, func(c *call) bool { return c.kind >= core.Grow })
	case slices.ContainsFunc(batch, (*call).writesResult):
		batch = refuse(batch, cause, (*call).writesResult)
	default:
		return batch, cause
	}
	return batch, cmp.Or(err, h.ReopenObjects())
}
