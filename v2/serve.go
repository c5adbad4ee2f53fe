//go:build unix

package holdfast

import (
	"errors"
	"fmt"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// serve decides the calls of a batch in order and commits what they change. Every
// answer of the batch is given after that commit, and fails with it: a refusal or
// an empty claim may rest on what the commit holds.
func (s *Store) serve(t *tenure, batch []*call) {
	st, err := s.current(t.pins)
	if err != nil {
		failAll(batch, err)
		return
	}
	v := &view{settled: true, pins: t.pins}
	if t.stale && t.found.Token != "" && slices.Contains(s.blankLater, t.found.Token) {
		// Ours: that commit was whole, only the blanking failed. It is made up for now.
		t.stale, t.owner, t.written = false, t.found, t.mode == fsguard.Exclusive
	}
	if t.stale {
		mine := s.open != nil && t.found.Token != "" && t.found.Token == s.open.owner
		consent := st.settings.OnDeadOwner == AutoRecover || s.opts.OnDeadOwner == AutoRecover
		switch {
		case !mine && !consent && !anyMends(batch):
			v.settled = false
		case s.readOnly:
			v.settled = false
		case t.mode != fsguard.Exclusive:
			failAll(batch, errAgain) // what was left open is closed under the exclusive lock
			return
		default:
			if v.recovery, err = s.recover(t, st); err != nil {
				failAll(batch, err)
				return
			}
			if st, err = s.current(t.pins); err != nil {
				failAll(batch, err)
				return
			}
		}
		if !v.settled {
			owner := t.found
			v.owner = &owner
		}
	}
	if !t.stale {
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
func (s *Store) advance(st *state) error {
	if st.revision < s.seen.revision || st.revision == s.seen.revision && st.commit != s.seen.commit {
		return fmt.Errorf("%s went back from revision %d to %d: %w", stateFile, s.seen.revision, st.revision, ErrReplaced)
	}
	s.seen = outcome{st.commit, st.revision}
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
func (s *Store) commitAll(t *tenure, v *view, st *state, batch []*call) {
	now := s.clock.Now()
	holders := newProver(s, t.pins)
	defer holders.close()
	v.base = st
	var space spaceLimit
	for {
		commit, err := newToken(s.rand)
		if err != nil {
			failAll(batch, err)
			return
		}
		reader := &payloads{objects: t.pins.objects}
		s.begin(v, commit, now, reader)
		v.tx.Dead = func(name string) (bool, error) {
			holder, _ := parseToken(name) // the zero token is never dead
			return holders.dead(holder)
		}
		space.kind = s.decideAll(t, v, batch)
		reader.close()
		if !v.tx.Changed() && v.next.settings == st.settings {
			if v.reaps && s.swept == "" { // files left before this handle was opened
				holders.sweep(st.holds())
			}
			return
		}
		err = s.commit(t, v.next, now, space)
		t.reserveUsed = t.reserveUsed || isFull(err)
		switch {
		case err == nil:
			if v.reaps {
				holders.sweep(v.next.holds())
			}
			return
		case noRoom(err) && space.kind == core.Enqueue:
			batch = refuse(batch, err, func(c *call) bool { return c.kind == core.Enqueue })
		case noRoom(err) && slices.ContainsFunc(batch, (*call).writesPayload):
			batch = refuse(batch, err, (*call).writesPayload)
		case isFull(err) && !space.full:
			space.full = true
			removeTemps(t.pins)
			// Measure before releasing the reserve: statfs may report
			// freed blocks late.
			if space.available, err = availableBytes(t.pins); err != nil {
				failCommit(batch, err)
				return
			}
		case isFull(err) && freeSpace(t.pins, 0):
		case noRoom(err) && space.kind == core.Grow:
			batch = refuse(batch, err, func(c *call) bool { return c.kind >= core.Grow })
		default:
			failCommit(batch, asFull(err))
			return
		}
		s.counted.retries.Add(1)
		if err := t.pins.renew(); err != nil {
			failAll(batch, err)
			return
		}
	}
}

// decideAll runs every call of the batch on the draft and reports what room they take.
func (s *Store) decideAll(t *tenure, v *view, batch []*call) (takes core.Kind) {
	var room error
	asked := false
	for _, c := range batch {
		switch {
		case c.writes && !v.settled:
			c.err = &StaleLockError{Owner: t.found}
			continue
		case c.kind == core.Enqueue && !asked:
			room, asked = s.room(t.pins), true
		}
		if c.kind == core.Enqueue && room != nil {
			c.err = room
			continue
		}
		if c.err = indexError(c.decide(v)); c.err == nil {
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
