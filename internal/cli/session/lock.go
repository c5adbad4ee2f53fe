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
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// LockNoticeDelay is how long a command waits for the lock before it says so.
const LockNoticeDelay = 2 * time.Second

// quickReadTimeout is how long a look at who holds the lock waits for the lock itself.
const quickReadTimeout = 50 * time.Millisecond

// WithChange is withStore for a command that makes one change and ends: if it has
// to wait long for the lock it says who holds it, and if it is interrupted, that
// nothing was changed.
func (sess *Session) WithChange(ctx context.Context, do func(s Store) error) error {
	stop := sess.WatchLock(ctx)
	err := sess.WithStore(ctx, do)
	stop()
	var stopped *clierr.StoppedError
	if clierr.Interrupted(err) && !errors.As(err, &stopped) {
		return &clierr.StoppedError{Text: "stopped while waiting for the store's lock; nothing was changed"}
	}
	return err
}

// WatchLock says once, on stderr, that the lock is in other hands for long. The
// function it gives ends the watch.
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

// LockHolder tells whether another process holds the lock, and what its record says.
// One that only looks leaves no record.
func (sess *Session) LockHolder(ctx context.Context) (held bool, who string) {
	var st queue.Status
	err := sess.quickRead(ctx, func(s Store) (err error) {
		st, err = s.Status(ctx, queue.StatusOptions{})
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

// LockOwner gives the record in the lock, which a listing does not carry.
func (sess *Session) LockOwner(ctx context.Context) (o *queue.Owner) {
	sess.quickRead(ctx, func(s Store) error { // without an answer the owner is unknown
		st, err := s.Status(ctx, queue.StatusOptions{})
		o = st.Owner
		return err
	})
	return o
}

// quickRead runs do on the store, opened for a look that hardly waits.
func (sess *Session) quickRead(ctx context.Context, do func(s Store) error) error {
	return sess.ReadWithin(ctx, quickReadTimeout, do)
}

// ReadWithin runs do on the store, opened for looks each of which waits so long for the
// lock at most.
func (sess *Session) ReadWithin(ctx context.Context, wait time.Duration, do func(s Store) error) error {
	o := sess.ReadOptions()
	o.LookAfter = wait
	return Use(ctx, sess.Engine.OpenReadOnly, sess.Dir, o, do)
}

// WarnUnconfirmed says first what keeps a look from being the last word.
func (sess *Session) WarnUnconfirmed(ctx context.Context, settled bool, owner *queue.Owner) {
	switch {
	case settled || sess.JSON: // in JSON every line carries it
	case owner != nil:
		sess.Printf("UNSETTLED: %s\n", display.Printable(sess.DescribeOwner(ctx, *owner)))
	default:
		sess.Printf("UNSETTLED: %s\n", NotUnderLock)
	}
}

const NotUnderLock = "the last committed state; another process holds the lock; try again"

// DescribeOwner says what a record in the lock means. A look that did not get the lock
// cannot tell a dead owner from one at work; recover can: it waits for the lock.
func (sess *Session) DescribeOwner(ctx context.Context, o queue.Owner) string {
	way := "holdfast recover --dir " + display.ShellQuote(sess.Dir)
	var set holdfast.Settings
	err := sess.quickRead(ctx, func(s Store) (err error) {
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
