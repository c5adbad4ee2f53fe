package sqlite

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/ncruces/go-sqlite3/vfs"

	"example.com/holdfast/queue"
)

// fault counts the operations on the log, and fails those of one kind.
type fault struct {
	op    string
	after int // bytes that a failing write stores
	err   error

	writes, syncs int
}

func (f *fault) options() *Options {
	return &Options{wrapLog: func(file vfs.File) vfs.File { return faultFile{file, f} }}
}

type faultFile struct {
	vfs.File
	*fault
}

func (f faultFile) WriteAt(p []byte, offset int64) (int, error) {
	if f.writes++; f.op == "write" && len(p) > f.after {
		n, _ := f.File.WriteAt(p[:f.after], offset)
		return n, f.err
	}
	return f.File.WriteAt(p, offset)
}

func (f faultFile) Sync(flags vfs.SyncFlag) error {
	if f.syncs++; f.op == "sync" {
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
	for cause, want := range map[error]error{syscall.EDQUOT: queue.ErrFull, syscall.EIO: queue.ErrUncertain} {
		var f fault
		s := newStore(t, f.options())
		must(t, s.add("a"))
		for k := 0; ; k += 1500 {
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
		s := newStore(t, f.options())
		must(t, s.add("a"))

		// Hold the lock until two calls wait, so that they share the commit.
		tx := begin(t, s.db.path)
		must(t, errOf(s.EnqueueTx(t.Context(), tx, "q", message("x"))))
		f = fault{op: "sync", err: syscall.ENOSPC}
		first := background(func() error { return s.add("b") })
		synctest.Wait()
		second := background(func() error { return s.add("b") })
		synctest.Wait()
		must(t, tx.Rollback())
		u, _ := errors.AsType[*queue.UncertainError](<-first)
		duplicate, _ := errors.AsType[*queue.UncertainError](<-second)
		if u == nil || duplicate == nil || u.Enqueued[0].ID != "b" || !errors.Is(duplicate.Refused, queue.ErrDuplicate) {
			t.Fatalf("got %#v and %#v", u, duplicate)
		}

		// A crash at this point recovers the commit.
		recovered := openStore(t, crashCopy(t, s.db.path), nil)
		for range 2 * maxWriters {
			wantResolved(t, recovered, u, true)
		}
		wantIDs(t, recovered, "a", "b")

		// Once Resolve has called it lost, it stays lost.
		wantError(t, errOf(s.Resolve(t.Context(), u)), syscall.ENOSPC)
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
		ctx, s := t.Context(), newStore(t, nil)
		must(t, s.add("a"))
		must(t, s.db.writer.conn.run("PRAGMA max_page_count = 1"))
		tx := begin(t, s.db.path)
		must(t, errOf(s.EnqueueTx(ctx, tx, "q", message("x"))))
		large := background(func() error { return errOf(s.Enqueue(ctx, "q", sized(1<<16))) })
		drain := background(func() error { return claimAndAck(ctx, s) })
		synctest.Wait()
		must(t, tx.Rollback())
		wantError(t, <-large, queue.ErrFull)
		must(t, <-drain)
		wantIDs(t, s)
	})
}

// A transaction that outgrows the page cache writes to the log early. Its COMMIT
// then overwrites frames and reads them back to compute their checksums.
func TestSpilledTransactionIsRecovered(t *testing.T) {
	s := newStore(t, nil)
	must(t, s.db.writer.conn.run("PRAGMA cache_size = 10"))
	var batch []queue.Message
	for range 500 {
		batch = append(batch, message(newToken()))
	}
	must(t, errOf(s.EnqueueBatch(t.Context(), "q", batch)))
	must(t, audit(t.Context(), openStore(t, crashCopy(t, s.db.path), nil), []string{"enqueued " + batch[0].ID}))
}
