//go:build unix

package session

import (
	"context"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// A Store is an open store of any engine.
type Store = queue.Store

// WithStore opens the store for writing and calls do. See also WithChange.
func (sess *Session) WithStore(ctx context.Context, do func(s Store) error) error {
	return sess.With(ctx, sess.Engine.Open, sess.Options(), do)
}

// WithWait opens the store for writing, so that automatic recovery can
// run, or read-only if writing is denied. Reads wait for the lock, because only
// a confirmed state can be complete.
func (sess *Session) WithWait(ctx context.Context, do func(Store) error) error {
	open := func(ctx context.Context, dir string, o *holdfast.Options) (FileStore, error) {
		s, err := sess.Engine.Open(ctx, dir, o)
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
			return sess.Engine.OpenReadOnly(ctx, dir, o)
		}
		return s, err
	}
	err := sess.with(ctx, open, sess.Options(), func(s Store) error {
		sess.AwaitLock(ctx, s)
		return do(s)
	}, readDatabaseOptions(sess.noteBusy))
	// A dial can notice the deadline before ctx does.
	if deadline, ok := ctx.Deadline(); ok && errors.Is(err, queue.ErrUnavailable) && time.Until(deadline) <= 0 {
		<-ctx.Done()
		return ctx.Err()
	}
	return err
}

// With opens the existing store, calls do and closes the store. openFile and o
// apply to the file engine.
func (sess *Session) With(ctx context.Context, openFile openFunc, o *holdfast.Options, do func(s Store) error) error {
	return sess.with(ctx, openFile, o, do, databaseOptions(sess.noteBusy))
}

// WithSource is like WithReadOnly, but waits for locks as a writer does.
func (sess *Session) WithSource(ctx context.Context, do func(s Store) error) error {
	return sess.with(ctx, sess.Engine.OpenReadOnly, sess.Options(), do, readDatabaseOptions(sess.noteBusy))
}

// StoreOptions returns the options for opening a store of any engine for writing.
func (sess *Session) StoreOptions() *storeurl.Options {
	o := sess.withLog(databaseOptions(sess.noteBusy))
	o.File = sess.Options()
	return o
}

// noteBusy reports a long wait for SQLite's lock, and keeps waiting.
func (sess *Session) noteBusy(waited time.Duration) error {
	if waited >= sess.LockNoticeDelay {
		sess.noteWait("")
	}
	return nil
}

// with is like With, and passes database to the other engines.
func (sess *Session) with(ctx context.Context, openFile openFunc, o *holdfast.Options, do func(s Store) error, database *storeurl.Options) error {
	if sess.IsFile() {
		return Use(ctx, openFile, sess.Dir, o, func(s FileStore) error { return do(s) })
	}
	return Use(ctx, storeurl.Open, sess.URL.Raw(), sess.withLog(database), do)
}

// Use opens a store, calls do and closes the store.
func Use[S Store, O any](ctx context.Context, open func(context.Context, string, *O) (S, error), location string, o *O, do func(s S) error) error {
	s, err := open(ctx, location, o)
	if err != nil {
		return err
	}
	if err := do(s); err != nil {
		s.Close() // keep the first error
		return err
	}
	return s.Close()
}

// Inspect returns the status of s, with the file engine's details if it has them.
func Inspect(ctx context.Context, s Store, o filestore.InspectOptions) (filestore.Inspection, error) {
	if file, ok := s.(FileStore); ok {
		return file.Inspect(ctx, o)
	}
	st, err := s.Status(ctx, queue.StatusOptions{Queues: o.Queues})
	return filestore.Inspection{Status: st, Orphans: -1, OrphanBytes: -1}, err
}

// reconnectDelay is the pause before Wait asks an unavailable server again.
const reconnectDelay = 250 * time.Millisecond

// Wait is like s.Wait, but keeps waiting while the server is unavailable.
func Wait(ctx context.Context, s Store, o queue.WaitOptions, warn func(error)) (queue.Status, error) {
	return WhileUnavailable(ctx, warn, func() (queue.Status, error) { return s.Wait(ctx, o) })
}

// WhileUnavailable repeats call until it no longer returns ErrUnavailable. It
// passes the first such error to warn.
func WhileUnavailable[T any](ctx context.Context, warn func(error), call func() (T, error)) (T, error) {
	for first := true; ; first = false {
		out, err := call()
		if !errors.Is(err, queue.ErrUnavailable) {
			return out, err
		}
		if first {
			warn(err)
		}
		select {
		case <-ctx.Done():
			return out, ctx.Err()
		case <-time.After(reconnectDelay):
		}
	}
}

// NoteUnavailable reports an outage that the command will wait out.
func (sess *Session) NoteUnavailable(err error) {
	sess.Note("unavailable", "%v; still trying", err)
}
