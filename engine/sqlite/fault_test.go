package sqlite

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"

	"example.com/holdfast/queue"
)

// fault counts the operations on the log, and fails those of one kind.
type fault struct {
	op    string
	after int // bytes that are written before writes fail
	err   error

	written, syncs int
}

// parameter registers a VFS with the fault, and returns the URI parameter for it.
func (f *fault) parameter(t *testing.T) string {
	name := newToken()
	vfs.Register(name, faultVFS{vfs.Find("os").(vfs.VFSFilename), f})
	t.Cleanup(func() { vfs.Unregister(name) })
	return "vfs=" + name
}

func (f *fault) newStore(t *testing.T) *Store {
	return openOn(t, openSQL(t, newPath(t), f.parameter(t)), nil)
}

type faultVFS struct {
	vfs.VFSFilename
	fault *fault
}

func (v faultVFS) OpenFilename(name *vfs.Filename, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	f, flags, err := v.VFSFilename.OpenFilename(name, flags)
	if err == nil && flags&vfs.OPEN_WAL != 0 {
		f = faultFile{f, v.fault}
	}
	return f, flags, err
}

type faultFile struct {
	vfs.File
	*fault
}

func (f faultFile) WriteAt(p []byte, offset int64) (int, error) {
	if left := f.after - f.written; f.op == "write" && len(p) > left {
		n, _ := f.File.WriteAt(p[:left], offset)
		return n, f.err
	}
	f.written += len(p)
	return f.File.WriteAt(p, offset)
}

func (f faultFile) Sync(flags vfs.SyncFlag) error {
	f.syncs++
	if f.op == "sync" {
		return f.err
	}
	return f.File.Sync(flags)
}

func wantResolved(t *testing.T, s *Store, u *queue.UncertainError, want bool) {
	t.Helper()
	if got, err := s.Resolve(t.Context(), u); got != want || err != nil {
		t.Fatalf("Resolve returned %v, %v, want %v", got, err, want)
	}
}

func TestPartlyWrittenCommit(t *testing.T) {
	for cause, want := range map[error]error{sqlite3.FULL: queue.ErrFull, syscall.EIO: queue.ErrUncertain} {
		var f fault
		s := f.newStore(t)
		must(t, s.add("a"))
		for k := 0; ; k += 3000 {
			f = fault{op: "write", after: k, err: cause}
			err := s.add("b")
			if err == nil && k > 0 {
				break
			}
			wantError(t, err, want)
			wantIDs(t, s, "a")
			wantIDs(t, openStore(t, crashCopy(t, s.db.path), nil), "a")
		}
		wantIDs(t, s, "a", "b")
	}
}

func TestFailedSyncIsUncertain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f fault
		s := f.newStore(t)
		must(t, s.add("a"))

		// Hold the lock until two calls wait, so that they share the commit.
		tx := begin(t, s.db.path)
		must(t, errOf(s.EnqueueTx(t.Context(), tx, queue.EnqueueChange{Queue: "q", Message: message("x")})))
		f = fault{op: "sync", err: syscall.ENOSPC}
		first := background(func() error { return s.add("b") })
		synctest.Wait()
		second := background(func() error { return s.add("b") })
		synctest.Wait()
		must(t, tx.Rollback())
		u, _ := errors.AsType[*queue.UncertainError](<-first)
		duplicate, _ := errors.AsType[*queue.UncertainError](<-second)
		if u == nil || duplicate == nil || u.Result.(queue.Enqueued).ID != "b" || !errors.Is(duplicate.Refused, queue.ErrDuplicate) {
			t.Fatalf("got %#v and %#v", u, duplicate)
		}

		// A crash at this point recovers the commit.
		recovered := openStore(t, crashCopy(t, s.db.path), nil)
		for range 2 * maxWriters {
			wantResolved(t, recovered, u, true)
		}
		wantIDs(t, recovered, "a", "b")

		// Once Resolve has called it lost, it stays lost.
		if _, err := s.Resolve(t.Context(), u); err == nil {
			t.Fatal("Resolve succeeded without an fsync")
		}
		f = fault{}
		wantResolved(t, s, u, false)
		wantResolved(t, s, u, false)
		wantIDs(t, openStore(t, crashCopy(t, s.db.path), nil), "a")

		wantError(t, errOf(newStore(t, nil).Resolve(t.Context(), u)), queue.ErrInvalid)
		for i := range maxWriters - 1 {
			recovered.db.writer.name = fmt.Sprintf("%010d", i)
			wantResolved(t, recovered, u, true)
		}
		wantError(t, errOf(recovered.Resolve(t.Context(), u)), queue.ErrUnresolved)
	})
}

func TestOversizedEnqueueDoesNotFailItsBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, path := t.Context(), newStore(t, nil).db.path
		s := openOn(t, openSQL(t, path, "_pragma=max_page_count(1)"), nil)
		must(t, s.add("a"))
		tx := begin(t, s.db.path)
		must(t, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: message("x")})))
		large := background(func() error { return errOf(s.Enqueue(ctx, "q", sized(1<<16))) })
		drain := background(func() error { return claimAndAck(ctx, s) })
		synctest.Wait()
		must(t, tx.Rollback())
		wantError(t, <-large, queue.ErrFull)
		must(t, <-drain)
		wantIDs(t, s)
	})
}

// The pool keeps no connection here, so the store is not there to prevent the
// recovery of a commit that was never synced.
func TestCommitRecoveredAfterOpenIsSynced(t *testing.T) {
	var dying fault
	writer := dying.newStore(t)
	must(t, writer.add("a"))

	var f fault
	path := crashCopy(t, writer.db.path)
	db := openSQL(t, path, f.parameter(t))
	s := openOn(t, db, nil)
	wantIDs(t, s, "a")
	db.SetMaxIdleConns(0)

	dying = fault{op: "sync", err: syscall.EIO}
	wantError(t, writer.add("b"), queue.ErrUncertain)
	for name, data := range filesBeside(t, writer.db.path) {
		must(t, os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte(data), 0o600))
	}
	db.SetMaxIdleConns(1) // closing the connection would also sync
	f = fault{}
	wantIDs(t, s, "a", "b")
	if f.syncs == 0 {
		t.Error("the store reported a commit that is not durable")
	}
}
