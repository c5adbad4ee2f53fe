//go:build unix

package session

import (
	"context"
	"fmt"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/internal/filestore"
	holdfast "example.com/holdfast/v2"
)

// WithReadOnly opens the store for reading and calls do. On the file engine it
// needs no write permission and does not wait long for a writer. It warns of an
// unconfirmed result, unless do has called WarnUnconfirmed.
func (sess *Session) WithReadOnly(ctx context.Context, do func(s Store) error) error {
	read := func(s Store) error {
		err := do(s)
		// With --json, an error is the only line on stderr.
		if file, ok := s.(FileStore); ok && !sess.notedRead.Load() && (err == nil || !sess.JSON) {
			// A confirmed read also confirms all earlier ones. Any queue will do.
			if st, err := file.Inspect(ctx, filestore.InspectOptions{Queues: []string{"any"}}); err == nil && !st.Confirmed {
				sess.noteUnconfirmed(ctx, st.Owner)
			}
		}
		return err
	}
	return sess.with(ctx, sess.Engine.OpenReadOnly, sess.ReadOptions(), read, readDatabaseOptions(func(waited time.Duration) error {
		if waited >= 2*sess.ReadLockTimeout {
			sess.noteWait("")
		}
		return sess.limitBusy(waited)
	}))
}

// ReadWithin is like WithReadOnly, but prints nothing and waits at most wait for
// the file engine's lock.
func (sess *Session) ReadWithin(ctx context.Context, wait time.Duration, do func(s Store) error) error {
	o := sess.Options()
	o.ReadLockTimeout = wait
	return sess.with(ctx, sess.Engine.OpenReadOnly, o, do, readDatabaseOptions(sess.limitBusy))
}

// limitBusy ends a read of a SQLite database that is locked exclusively. An
// ordinary writer does not block readers.
func (sess *Session) limitBusy(waited time.Duration) error {
	if waited < sess.ConfirmTimeout {
		return nil
	}
	return clierr.With(fmt.Errorf("another process has locked the database: %w", clierr.ErrTimedOut),
		clierr.Details{Advice: "try again when it has finished"})
}

// WarnUnconfirmed prints a warning if a read was not confirmed. With --json, the
// caller's output must have a field for that instead.
func (sess *Session) WarnUnconfirmed(ctx context.Context, confirmed bool, owner *holdfast.Owner) {
	sess.notedRead.Store(true)
	if !confirmed && !sess.JSON {
		sess.noteUnconfirmed(ctx, owner)
	}
}

// noteUnconfirmed explains an unconfirmed read. That cannot distinguish a dead
// writer from a busy one, so the text covers both.
func (sess *Session) noteUnconfirmed(ctx context.Context, o *holdfast.Owner) {
	if o == nil {
		sess.Note("unconfirmed", "unconfirmed: another process holds the store's lock, so this is the last commit")
		return
	}
	reason := fmt.Sprintf("pid %d on %s has not finished the commit it began at %s; if it has died", o.PID, o.Host, display.Time(o.Since))
	if o.Token == "" || o.Uncertain {
		reason = (&holdfast.StaleLockError{Owner: *o}).Reason() + "; if this persists"
	}
	remedy := "run: " + sess.Suggest("holdfast recover {store}")
	sess.quickRead(ctx, func(s FileStore) error { // on error, the command is still right
		set, err := s.Settings(ctx)
		if set.OnDeadOwner == filestore.AutoRecover {
			remedy = "the next write recovers the store"
		}
		return err
	})
	sess.Note("unconfirmed", "unconfirmed: %s, %s", reason, remedy)
}
