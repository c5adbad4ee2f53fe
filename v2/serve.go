//go:build unix

package holdfast

import (
	"errors"
	"fmt"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// serve decides the calls of a batch in order and commits what they change. Every
// answer of the batch is given after that commit, and fails with it: a refusal or
// an empty claim may rest on what the commit holds.
func (s *Store) serve(t *disk.Lock, batch []*call) {
	st, err := s.current(t.Handles)
	if err != nil {
		failAll(batch, err)
		return
	}
	v := &view{settled: true, pins: t.Handles}
	if t.Stale && t.Found.Token != "" && slices.Contains(s.blankLater, t.Found.Token) {
		// Ours: that commit was whole, only the blanking failed. It is made up for now.
		t.Stale, t.Owner, t.Written = false, t.Found, t.Mode == fsguard.Exclusive
	}
	if t.Stale {
		mine := s.open != nil && t.Found.Token != "" && t.Found.Token == s.open.owner
		consent := st.Settings.OnDeadOwner == AutoRecover || s.opts.OnDeadOwner == AutoRecover
		switch {
		case !mine && !consent && !anyMends(batch):
			v.settled = false
		case s.readOnly:
			v.settled = false
		case t.Mode != fsguard.Exclusive:
			failAll(batch, errAgain) // what was left open is closed under the exclusive lock
			return
		default:
			if v.recovery, err = s.recover(t, st); err != nil {
				failAll(batch, err)
				return
			}
			if st, err = s.current(t.Handles); err != nil {
				failAll(batch, err)
				return
			}
		}
		if !v.settled {
			owner := t.Found
			v.owner = &owner
		}
	}
	if !t.Stale {
		s.open = nil // resolved, by us or by another process
		if err := s.advance(st); err != nil {
			failAll(batch, err)
			return
		}
	}
	s.commitAll(t, v, st, batch)
}

// advance refuses a settled state that is older than one that this handle has seen, or
// of the same revision and another commit: somebody put an old copy in its place, and
// receipts of the claims made since then would be given out a second time.
func (s *Store) advance(st *disk.State) error {
	if st.Revision < s.seen.Revision || st.Revision == s.seen.Revision && st.Commit != s.seen.Commit {
		return fmt.Errorf("%s went back from revision %d to %d: %w", disk.StateFile, s.seen.Revision, st.Revision, ErrReplaced)
	}
	s.seen = disk.Outcome{st.Commit, st.Revision}
	return nil
}

func anyMends(batch []*call) bool {
	for _, c := range batch {
		if c.mends {
			return true
		}
	}
	return false
}

// commitAll applies the batch and commits it. If space or descriptors run out,
// it retries: first without the calls that write payloads, then using the
// reserve, and last without the other calls that enlarge the state.
func (s *Store) commitAll(t *disk.Lock, v *view, st *disk.State, batch []*call) {
	now := s.clock.Now()
	holders := newProver(s, t.Handles)
	defer holders.close()
	v.base = st
	var space spaceLimit
	for {
		commit, err := disk.NewToken(s.rand)
		if err != nil {
			failAll(batch, err)
			return
		}
		reader := &disk.PayloadReader{Objects: t.Handles.Objects}
		s.begin(v, commit, now, reader)
		v.tx.Dead = func(name string) (bool, error) {
			holder, _ := disk.ParseToken(name) // the zero token is never dead
			return holders.dead(holder)
		}
		v.tx.MaxCauseBytes = space.maxCauseBytes()
		space.kind = s.decideAll(t, v, batch)
		reader.Close()
		space.collect, v.collect = v.collect, collectStep{}
		if !v.tx.Changed() && !space.collect.compacted && v.next.Settings == st.Settings {
			if v.reaps && s.swept == "" { // files left before this handle was opened
				holders.sweep(st.HasLease())
			}
			return
		}
		err = s.commit(t, v.next, now, space)
		t.ReserveUsed = t.ReserveUsed || isFull(err)
		switch {
		case err == nil:
			if v.reaps {
				holders.sweep(v.next.HasLease())
			}
			return
		case noRoom(err) && space.kind == core.Enqueue:
			batch = refuse(batch, err, func(c *call) bool { return c.kind == core.Enqueue })
		case noRoom(err) && slices.ContainsFunc(batch, (*call).writesPayload):
			batch = refuse(batch, err, (*call).writesPayload)
		case isFull(err) && !space.full:
			space.full = true
			disk.RemoveTemps(t.Handles)
			// Measure before releasing the reserve: statfs may report
			// freed blocks late.
			if space.available, err = availableBytes(t.Handles); err != nil {
				failCommit(batch, err)
				return
			}
		case isFull(err) && freeSpace(t.Handles, 0):
		case isFull(err) && space.collect.active && releaseSpares(t.Handles):
		case noRoom(err) && space.kind == core.Grow:
			batch = refuse(batch, err, func(c *call) bool { return c.kind >= core.Grow })
		default:
			failCommit(batch, asFull(err))
			return
		}
		s.counted.retries.Add(1)
		if err := t.Handles.ReopenObjects(); err != nil {
			failAll(batch, err)
			return
		}
	}
}

// decideAll runs every call of the batch on the draft and reports what room they take.
func (s *Store) decideAll(t *disk.Lock, v *view, batch []*call) (takes core.Kind) {
	var room error
	asked := false
	for _, c := range batch {
		switch {
		case c.writes && !v.settled:
			c.err = &StaleLockError{Owner: t.Found}
			continue
		case c.kind == core.Enqueue && !asked:
			room, asked = s.room(t.Handles), true
		}
		if c.kind == core.Enqueue && room != nil {
			c.err = room
			continue
		}
		if c.err = disk.IndexError(c.decide(v)); c.err == nil {
			takes = max(takes, c.kind)
		}
	}
	return takes
}

// refuse answers the calls that there is no room for and gives the others, which are
// decided again on a draft without them.
func refuse(batch []*call, err error, takesRoom func(*call) bool) (rest []*call) {
	err = asFull(err)
	for _, c := range batch {
		if takesRoom(c) {
			c.err = err
		} else {
			rest = append(rest, c)
		}
	}
	return rest
}

// writesPayload reports whether c was applied and adds a payload to the commit.
func (c *call) writesPayload() bool { return c.bytes > 0 && c.err == nil }

// failCommit gives every call of a failed commit its error: the cause, or, when the
// commit is uncertain, that together with what the call would have returned.
func failCommit(batch []*call, err error) {
	var open *uncertainCommit
	certain := !errors.As(err, &open)
	for _, c := range batch {
		own := err
		if !certain {
			u := &queue.UncertainError{
				Store: open.store.String(), Revision: open.revision,
				Commit: open.commit.String(), Base: open.base.String(), Err: open.err,
			}
			if c.err != nil {
				u.Refused = c.err
			} else if c.uncertain != nil {
				c.uncertain(u)
			}
			own = u
		}
		if c.err = own; !c.writes {
			c.err = &bystanderError{own}
		}
	}
}

// A bystanderError is what a look is told that waited for the commit of others, which
// failed: its answer would rest on that. It may look again.
type bystanderError struct{ err error }

func (e *bystanderError) Error() string { return e.err.Error() }
func (e *bystanderError) Unwrap() error { return e.err }
