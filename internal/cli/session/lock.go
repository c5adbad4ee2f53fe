//go:build unix

package session

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	holdfast "example.com/holdfast/v2"
)

// LockNoticeDelay is how long a command waits for the lock before it prints a
// notice.
const LockNoticeDelay = 2 * time.Second

// quickReadTimeout is how long quickRead waits for the lock.
const quickReadTimeout = 50 * time.Millisecond

// WithChange is WithStore for a command that makes one change. It reports a
// long wait for the lock, and after an interrupt it reports that nothing
// changed.
func (sess *Session) WithChange(ctx context.Context, do func(s Store) error) error {
	stop := sess.WatchLock(ctx)
	err := sess.WithStore(ctx, do)
	stop()
	var stopped *clierr.StoppedError
	if clierr.Interrupted(err) && !errors.As(err, &stopped) {
		if !sess.IsFile() {
			return &clierr.StoppedError{Text: "stopped while waiting for the store; nothing was changed"}
		}
		return &clierr.StoppedError{Text: "stopped while waiting for the store's lock; nothing was changed"}
	}
	return err
}

// WatchLock prints one notice if another process holds the lock for long. It
// watches until stop is called.
func (sess *Session) WatchLock(ctx context.Context) (stop func()) {
	if sess.JSON {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-ctx.Done():
				return
			case <-sess.After(LockNoticeDelay):
			}
			held, who := sess.LockHolder(ctx)
			if ctx.Err() != nil {
				return
			}
			if held {
				fmt.Fprintf(sess.Stderr, "holdfast: waiting for the store's lock%s\n", display.Printable(who))
				return
			}
		}
	}()
	return func() { cancel(); <-ended }
}

// LockHolder reports whether another process holds the lock. who is empty if
// there is no owner record, as for a reader.
func (sess *Session) LockHolder(ctx context.Context) (held bool, who string) {
	var st holdfast.Inspection
	err := sess.quickRead(ctx, func(s FileStore) (err error) {
		st, err = s.Inspect(ctx, holdfast.InspectOptions{})
		return err
	})
	switch {
	case err != nil || st.Confirmed:
		return false, ""
	case st.Owner == nil || st.Owner.Token == "":
		return true, ""
	case st.Owner.PID == os.Getpid():
		return false, "" // our own commit is slow
	}
	return true, fmt.Sprintf(", held by pid %d on %s since %s", st.Owner.PID, st.Owner.Host, display.Time(st.Owner.Since))
}

// LockOwner returns the lock's owner record, or nil if it is unknown.
func (sess *Session) LockOwner(ctx context.Context) (o *holdfast.Owner) {
	sess.quickRead(ctx, func(s FileStore) error {
		st, err := s.Inspect(ctx, holdfast.InspectOptions{})
		o = st.Owner
		return err
	})
	return o
}

// quickRead is ReadWithin with a short timeout.
func (sess *Session) quickRead(ctx context.Context, do func(s FileStore) error) error {
	if err := sess.RequireFile("the lock"); err != nil {
		return err
	}
	return sess.ReadWithin(ctx, quickReadTimeout, func(s Store) error { return do(s.(FileStore)) })
}

// ReadWithin is like WithReadOnly, but each read waits at most wait for the
// lock.
func (sess *Session) ReadWithin(ctx context.Context, wait time.Duration, do func(s Store) error) error {
	o := sess.ReadOptions()
	o.ReadLockTimeout = wait
	return sess.With(ctx, sess.Engine.OpenReadOnly, o, do)
}

// WarnUnconfirmed prints a warning if a read was not confirmed.
func (sess *Session) WarnUnconfirmed(ctx context.Context, confirmed bool, owner *holdfast.Owner) {
	switch {
	case confirmed || sess.JSON: // JSON lines have a field for this
	case owner != nil:
		sess.Printf("UNSETTLED: %s\n", display.Printable(sess.DescribeOwner(ctx, *owner)))
	default:
		sess.Printf("UNSETTLED: %s\n", NotUnderLock)
	}
}

// NotUnderLock explains an unconfirmed read that found no owner record.
const NotUnderLock = "the last committed state; another process holds the lock; try again"

// DescribeOwner explains an owner record. An unlocked read cannot distinguish a
// dead owner from a busy one, so the text covers both.
func (sess *Session) DescribeOwner(ctx context.Context, o holdfast.Owner) string {
	way := "holdfast recover --dir " + display.ShellQuote(sess.Dir)
	var set holdfast.Settings
	err := sess.quickRead(ctx, func(s FileStore) (err error) {
		set, err = s.Settings(ctx)
		return err
	})
	if err == nil && set.OnDeadOwner == holdfast.AutoRecover {
		way = "the next change recovers it"
	}
	if o.Token == "" || o.Uncertain {
		return (&holdfast.StaleLockError{Owner: o}).Reason() + ". If it still runs, wait; otherwise: " + way
	}
	return fmt.Sprintf("what pid %d on %s began at %s is not finished. If it still runs, wait; otherwise: %s",
		o.PID, o.Host, display.Time(o.Since), way)
}
