//go:build unix

package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/internal/filestore"
	holdfast "example.com/holdfast/v2"
)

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
			case <-time.After(sess.LockNoticeDelay):
			}
			held, who := sess.LockHolder(ctx)
			if ctx.Err() != nil {
				return
			}
			if held {
				sess.noteWait(who)
				return
			}
		}
	}()
	return func() { cancel(); <-ended }
}

// AwaitLock waits once for a file store's lock and reports a long wait. It suits
// a command that runs too long for WatchLock.
func (sess *Session) AwaitLock(ctx context.Context, s Store) {
	if file, ok := s.(FileStore); ok {
		defer sess.WatchLock(ctx)()
		_, _ = file.Inspect(ctx, filestore.InspectOptions{}) // the command's own calls report errors
	}
}

// LockHolder reports whether another process holds the lock. who is empty if
// there is no owner record, as for a reader.
func (sess *Session) LockHolder(ctx context.Context) (held bool, who string) {
	var st filestore.Inspection
	err := sess.quickRead(ctx, func(s FileStore) (err error) {
		st, err = s.Inspect(ctx, filestore.InspectOptions{})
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
		st, err := s.Inspect(ctx, filestore.InspectOptions{})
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

// noteWait reports that the command is waiting for the lock. Any goroutine may
// call it.
func (sess *Session) noteWait(who string) {
	if !sess.JSON && !sess.notedWait.Swap(true) {
		fmt.Fprintf(sess.Stderr, "holdfast: waiting for the store's lock%s\n", display.Printable(cmp.Or(who, ", held by another process")))
	}
}
