//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"errors"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/groupcommit"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// call is one request in a batch.
type call struct {
	// apply runs under the transfer lock. It runs again if the commit is retried.
	apply func(*view) error

	writes   bool      // it may change the state
	buffered bool      // it changes the state only through tx.UpdateBuffered
	recovers bool      // it is consent to recover a stale lock
	finishes bool      // it acks a message, so the free-space floor does not apply
	kind     core.Kind // decides what is refused when space runs out
	bytes    int64     // of the payloads that it adds
	objects  int       // payloads that need an object of their own
	inline   int       // bytes of results and headers that it adds to the records

	// uncertain adds the call's result to the error of an uncertain commit.
	uncertain func(*queue.UncertainError)

	err     error // the result
	noSpace bool  // err says that its commit ran out of space or descriptors
}

// writesPayload reports whether c was applied and adds a payload to the commit.
func (c *call) writesPayload() bool { return c.bytes > 0 && c.err == nil }

// writesResult reports whether c was applied and may add a result to the commit.
func (c *call) writesResult() bool { return c.inline > 0 && c.err == nil }

// view is what the calls of one batch see and change.
type view struct {
	handles *disk.Handles
	base    *disk.State // committed
	next    *disk.State // being built
	tx      *core.Tx    // on next.Tree

	confirmed bool      // base is durable, and the lock is not stale
	unlocked  bool      // base was read without the lock
	owner     *Owner    // the record in the lock, if not confirmed
	recovery  *Recovery // set if this batch began with a recovery

	reaps   bool             // set by a call that reaps: sweep the holder files afterwards
	collect disk.CollectStep // set by Collect
}

// submit runs c in a batch and returns its result. The batcher passes the batch
// to engine.Serve.
func (s *Store) submit(ctx context.Context, c *call) error {
	if c.writes && s.readOnly {
		return cmp.Or(ctx.Err(), queue.ErrReadOnly)
	}
	cost := groupcommit.Cost{Exclusive: c.writes, Bytes: c.bytes, Files: c.objects}
	for {
		if err := s.batcher.Submit(ctx, c, cost); err != nil {
			return err
		}
		switch c.err {
		case errNeedExclusive:
			cost.Exclusive = true
		case errRunAlone:
			cost.Bytes = groupcommit.MaxBytes + 1
		default:
			return c.err
		}
	}
}

// errNeedExclusive makes submit repeat a read under the exclusive lock, so that
// the store can be recovered first.
var errNeedExclusive = errors.New("the exclusive lock is needed")

// errRunAlone makes submit repeat a call in a batch of its own.
var errRunAlone = errors.New("the call must run alone")

// separate has the calls that ran out of space together repeated one by one, so
// that only those fail that do not fit by themselves.
func separate(batch []*call) {
	var failed []*call
	for _, c := range batch {
		if c.noSpace {
			failed = append(failed, c)
		}
		c.noSpace = false
	}
	if len(failed) > 1 {
		failAll(failed, errRunAlone)
	}
}

func failAll(batch []*call, err error) {
	for _, c := range batch {
		c.err = err
	}
}

// refuse fails the calls that match and returns the others.
func refuse(batch []*call, err error, match func(*call) bool) (rest []*call) {
	for _, c := range batch {
		if match(c) {
			c.err = disk.AsFull(err)
			c.noSpace = true
		} else {
			rest = append(rest, c)
		}
	}
	return rest
}

// failCommit fails every call of a failed commit. If the commit is uncertain,
// each error also holds what the call would have returned.
func failCommit(batch []*call, err error) {
	commit, uncertain := errors.AsType[*disk.UncertainCommit](err)
	for _, c := range batch {
		c.noSpace = disk.IsExhausted(err)
		own := err
		if uncertain {
			u := &queue.UncertainError{
				Revision: commit.Revision, Commit: commit.Store.String() + ":" + commit.Commit.String(),
				Err: commit.Err, Refused: c.err,
			}
			if c.err == nil && c.uncertain != nil {
				c.uncertain(u)
			}
			own = u
		}
		c.err = own
		if !c.writes {
			c.err = &voidReadError{own}
		}
	}
}

// voidReadError is the error of a read whose batch failed to commit. The read
// may have seen that batch's changes, and can be repeated.
type voidReadError struct{ err error }

func (e *voidReadError) Error() string { return e.err.Error() }
func (e *voidReadError) Unwrap() error { return e.err }
