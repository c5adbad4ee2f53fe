//go:build unix

package holdfast

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// writeOps lists the operations that modify the filesystem.
var writeOps = []fsguard.Op{
	fsguard.OpMkdir, fsguard.OpCreate, fsguard.OpWriteFile, fsguard.OpRename, fsguard.OpRemove,
	fsguard.OpRemoveDir, fsguard.OpWrite, fsguard.OpAllocate,
}

// treeOf describes the metadata and contents of every file under dir.
func treeOf(t testing.TB, dir string) map[string]string {
	t.Helper()
	tree := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		var st unix.Stat_t
		if err := unix.Lstat(path, &st); err != nil {
			return err
		}
		what := fmt.Sprintf("mode %o, inode %d, links %d, size %d, mtime %d", st.Mode, st.Ino, st.Nlink, st.Size, st.Mtim.Nano())
		switch st.Mode & unix.S_IFMT {
		case unix.S_IFREG:
			data, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			what += fmt.Sprintf(", %x", sha256.Sum256(data))
		case unix.S_IFLNK:
			target, err := os.Readlink(path)
			if err != nil {
				return err
			}
			what += " to " + target
		}
		tree[path] = what
		return nil
	})
	mustDo(t, err)
	return tree
}

// unchanged fails the test if the tree is not exactly as it was.
func unchanged(t testing.TB, dir string, before map[string]string) {
	t.Helper()
	after := treeOf(t, dir)
	for path, was := range before {
		if is := after[path]; is != was {
			t.Errorf("%s changed:\n was %s\n  is %q", path, was, is)
		}
	}
	for path := range after {
		if _, ok := before[path]; !ok {
			t.Errorf("%s is new", path)
		}
	}
}

// watched returns options that record operations on the real filesystem. The
// wrapper's violations fail the test.
func watched(t testing.TB) (*Options, *faultfs.Wrapper) {
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	t.Cleanup(func() {
		for _, v := range w.Violations() {
			t.Error(v)
		}
	})
	return &Options{fs: w}, w
}

var readCalls = []struct {
	name string
	do   func(ctx context.Context, s *Store) error
}{
	{"status", func(ctx context.Context, s *Store) error {
		return second(s.Inspect(ctx, InspectOptions{Orphans: true}))
	}},
	{"list", func(ctx context.Context, s *Store) error { return second(s.List(ctx, "mail", queue.ListOptions{})) }},
	{"show", func(ctx context.Context, s *Store) error { return second(s.Show(ctx, "mail", "b")) }},
	{"peek", func(ctx context.Context, s *Store) error { return second(s.Peek(ctx, "mail", 3)) }},
	{"list failed", func(ctx context.Context, s *Store) error {
		return second(s.ListFailed(ctx, queue.FailedFilter{}, queue.ListOptions{}))
	}},
	{"show failed", func(ctx context.Context, s *Store) error {
		return second(s.ShowFailed(ctx, "a", queue.FailedFilter{}))
	}},
	{"settings", func(ctx context.Context, s *Store) error { return second(s.Settings(ctx)) }},
	{"imports", func(ctx context.Context, s *Store) error { return second(s.Imports(ctx)) }},
	{"verify", func(ctx context.Context, s *Store) error { return second(s.Verify(ctx, VerifyOptions{})) }},
}

// anyReceipt is well formed, so that a call with it reaches the store.
var anyReceipt = queue.Receipt{Store: "s", Queue: "mail", ID: "a", Generation: "g", Attempt: 1}

var writeCalls = []struct {
	name string
	do   func(ctx context.Context, s *Store) error
}{
	{"enqueue", func(ctx context.Context, s *Store) error { return second(s.Enqueue(ctx, "mail", small("z"))) }},
	{"enqueue batch", func(ctx context.Context, s *Store) error { return second(s.EnqueueBatch(ctx, "mail", smalls(2))) }},
	{"claim", func(ctx context.Context, s *Store) error { return second(s.Claim(ctx, "mail", queue.ClaimOptions{})) }},
	{"load", func(ctx context.Context, s *Store) error {
		return second(s.Load(ctx, "mail", "b", queue.LoadOptions{}))
	}},
	{"ack", func(ctx context.Context, s *Store) error { return s.Ack(ctx, anyReceipt) }},
	{"release", func(ctx context.Context, s *Store) error {
		return s.Release(ctx, anyReceipt, queue.ReleaseOptions{})
	}},
	{"fail", func(ctx context.Context, s *Store) error {
		return second(s.Fail(ctx, anyReceipt, queue.FailOptions{}))
	}},
	{"replace payload", func(ctx context.Context, s *Store) error { return s.ReplacePayload(ctx, anyReceipt, []byte("1")) }},
	{"clear", func(ctx context.Context, s *Store) error { return second(s.Clear(ctx, "mail", queue.ClearOptions{})) }},
	{"purge", func(ctx context.Context, s *Store) error { return s.Purge(ctx, "a", queue.PurgeOptions{}) }},
	{"set", func(ctx context.Context, s *Store) error { return s.Set(ctx, Settings{OnDeadOwner: AutoRecover}) }},
	{"open an import", func(ctx context.Context, s *Store) error { return second(s.OpenImport(ctx, "mail", NewImportToken())) }},
	{"import", func(ctx context.Context, s *Store) error {
		return second((&Import{s: s, token: disk.Token{1}}).Add(ctx, importedMessage("z", ImportedPending)))
	}},
	{"close an import", func(ctx context.Context, s *Store) error { return (&Import{s: s, token: disk.Token{1}}).Close(ctx) }},
	{"abandon an import", func(ctx context.Context, s *Store) error { return (&Import{s: s, token: disk.Token{1}}).Abandon(ctx) }},
	{"recover", func(ctx context.Context, s *Store) error { return second(s.Recover(ctx)) }},
	{"resolve", func(ctx context.Context, s *Store) error {
		return second(s.Resolve(ctx, &queue.UncertainError{Commit: s.ID() + ":" + namedToken("x").String()}))
	}},
}

// Reads change no file, and a read-only handle refuses every write.
func TestReadsChangeNothing(t *testing.T) {
	dir, at := copyOf(t, goodStore(t))
	mustDo(t, os.WriteFile(at(disk.StateTemp(namedToken("x"))), []byte("cut o"), 0o600), os.Mkdir(at(disk.ObjectsDir, namedToken("orphan").String()), 0o700))
	before := treeOf(t, dir)
	for name, open := range map[string]func(context.Context, string, *Options) (*Store, error){"Open": Open, "OpenReadOnly": OpenReadOnly} {
		o, w := watched(t)
		s, err := open(t.Context(), dir, o)
		mustDo(t, err)
		for _, reader := range readCalls {
			if err := reader.do(t.Context(), s); err != nil {
				t.Errorf("%s: %s: %v", name, reader.name, err)
			}
		}
		if name == "OpenReadOnly" {
			for _, write := range writeCalls {
				wantError(t, write.name, write.do(t.Context(), s), ErrReadOnly, "")
			}
		}
		mustDo(t, s.Close())
		if n := w.Count(writeOps...); n != 0 {
			t.Errorf("%s: %d write operations:\n%s", name, n, w.Trace())
		}
		if n := w.Syncs(); name == "OpenReadOnly" && n != 0 {
			t.Errorf("%d syncs on a read-only handle:\n%s", n, w.Trace())
		}
	}
	unchanged(t, dir, before)
}

// A read-only handle needs neither write access nor free space.
func TestReadWithoutWriteAccess(t *testing.T) {
	for name, lack := range map[string]func(d *simfs.Disk){
		"a read-only mount": func(d *simfs.Disk) { d.SetReadOnly(true) },
		"no write permission": func(d *simfs.Disk) {
			for _, dir := range []string{"/data", simDir, inSim(), inSim(disk.ObjectsDir), inSim(disk.HoldersDir)} {
				d.Chmod(dir, 0o500)
			}
			for _, file := range []string{disk.StateFile, disk.FormatFile, disk.LockFile, disk.ReserveFile} {
				d.Chmod(inSim(file), 0o400)
			}
		},
		"a full disk": func(d *simfs.Disk) { d.SetFree(0) },
		"another user's": func(d *simfs.Disk) {
			d.Chown(simDir, 4711)
			d.Chmod(simDir, 0o755)
		},
	} {
		t.Run(name, func(t *testing.T) {
			d, s := simStore(t, nil)
			mustEnqueue(t, s, "mail", small("a"), small("b"), small("c"))
			_, err := s.Fail(t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt, queue.FailOptions{})
			mustDo(t, err, s.Close())
			lack(d)
			before := d.Tree()
			w := faultfs.Wrap(d.Process(), faultfs.Plan{})
			s, err = OpenReadOnly(t.Context(), simDir, &Options{fs: w})
			mustDo(t, err)
			for _, reader := range readCalls {
				if err := reader.do(t.Context(), s); err != nil {
					t.Errorf("%s: %v", reader.name, err)
				}
			}
			st, err := s.Status(t.Context(), queue.StatusOptions{})
			if q := st.Queues["mail"]; err != nil || !st.Confirmed || q.Pending != 2 || q.Failed != 1 {
				t.Errorf("status: %+v, %v", st, err)
			}
			mustDo(t, s.Close())
			if n := w.Count(append(writeOps, fsguard.OpSync, fsguard.OpSyncDir)...); n != 0 {
				t.Errorf("%d write operations:\n%s", n, w.Trace())
			}
			if d.Tree() != before {
				t.Errorf("changed:\n%s", d.Tree())
			}
		})
	}
}

// After ReadLockTimeout, a read stops waiting for the lock and returns the last
// committed state, unconfirmed, with the lock's owner.
func TestUnlockedReadAfterTimeout(t *testing.T) {
	d, s := simStore(t, nil)
	mustEnqueue(t, s, "mail", small("a"))
	mustDo(t, s.Ack(t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt))
	reader, err := OpenReadOnly(t.Context(), simDir, &Options{fs: d.Process(), ReadLockTimeout: time.Millisecond})
	mustDo(t, err)
	defer reader.Close()
	// A long timeout still gets the lock.
	waiting, err := OpenReadOnly(t.Context(), simDir, &Options{fs: d.Process(), ReadLockTimeout: time.Hour})
	mustDo(t, err)
	defer waiting.Close()
	if st, err := waiting.Status(t.Context(), queue.StatusOptions{}); err != nil || !st.Confirmed || !st.Complete() {
		t.Errorf("status with the lock free: %+v, %v", st, err)
	}

	waitIdle(s)
	held, err := disk.Acquire(s.session.Handles, fsguard.Exclusive)
	mustDo(t, err)
	owner := disk.NewOwner(namedToken("a writer"), systemClock{}.Now())
	for _, signed := range []bool{false, true} {
		if signed {
			mustDo(t, held.Sign(owner))
		}
		st, err := reader.Inspect(t.Context(), InspectOptions{Queues: []string{"mail"}})
		if err != nil || st.Confirmed || st.Complete() || st.Queues["mail"].Counters.Completed != 1 {
			t.Errorf("status during a commit: %+v, %v", st, err)
		}
		if got := st.Owner != nil; got != signed || got && st.Owner.Token != owner.Token {
			t.Errorf("owner %+v, want %+v: %v", st.Owner, owner, signed)
		}
		reader.opts.ReadLockTimeout = time.Hour // only the first read waits for this writer
		page, err := reader.List(t.Context(), "mail", queue.ListOptions{})
		if err != nil || page.Confirmed {
			t.Errorf("list during a commit: %+v, %v", page, err)
		}
		r, err := reader.Verify(t.Context(), VerifyOptions{})
		if err != nil || r.Confirmed || !r.OK {
			t.Errorf("verify during a commit: %+v, %v", r, err)
		}
	}
	// The context takes precedence.
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := reader.Status(ctx, queue.StatusOptions{}); !errors.Is(err, context.Canceled) {
		t.Errorf("status with a cancelled context: %v", err)
	}
	waits := make(chan queue.Status)
	go func() {
		st, err := waiting.Status(t.Context(), queue.StatusOptions{})
		if err != nil {
			t.Error(err)
		}
		waits <- st
	}()
	waitFor(waiting, 1)
	held.Blank()
	held.Release()
	if st := <-waits; !st.Complete() {
		t.Errorf("status after the wait: %+v", st)
	}
}

// With a dead owner, reads are unconfirmed and writes fail. A read-only handle
// never recovers, even with AutoRecover.
func TestReadWithDeadOwner(t *testing.T) {
	dead := Owner{Token: namedToken("dead").String(), PID: 4711, Host: "localhost", Since: time.UnixMilli(1_767_323_045_678).UTC(), Uncertain: true}
	for _, c := range []struct {
		name   string
		record string
		want   Owner
	}{
		{"a record", string(disk.EncodeOwner(dead)), dead},
		{"an unreadable record", strings.Repeat("x", disk.RecordSize), Owner{}},
		{"half a record", string(disk.EncodeOwner(dead)[:100]) + strings.Repeat(" ", disk.RecordSize-101) + "\n", Owner{}},
	} {
		for _, on := range []OnDeadOwner{Stop, AutoRecover} {
			t.Run(c.name+", "+string(on), func(t *testing.T) {
				d, s := simStore(t, &Options{OnDeadOwner: on})
				mustEnqueue(t, s, "mail", small("b"))
				mustDo(t, s.Ack(t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt))
				d.WriteRaw(inSim(disk.LockFile), []byte(c.record))
				before := d.Tree()
				reader, err := OpenReadOnly(t.Context(), simDir, &Options{fs: d.Process()})
				mustDo(t, err)
				defer reader.Close()
				stores := []*Store{reader}
				if on == Stop {
					stores = append(stores, s)
				}
				for _, s := range stores {
					st, err := s.Inspect(t.Context(), InspectOptions{})
					if err != nil || st.Confirmed || st.Complete() || st.Owner == nil || *st.Owner != c.want || st.Queues["mail"].Counters.Completed != 1 {
						t.Errorf("status: %+v, %v", st, err)
					}
					page, err := s.List(t.Context(), "mail", queue.ListOptions{})
					if err != nil || page.Confirmed {
						t.Errorf("list: %+v, %v", page, err)
					}
				}
				if on == Stop {
					for _, write := range writeCalls {
						if strings.Contains("resolve recover", write.name) {
							continue
						}
						err := write.do(t.Context(), s)
						var stale *StaleLockError
						if !errors.As(err, &stale) || !errors.Is(err, ErrStaleLock) || stale.Owner != c.want {
							t.Errorf("%s: %v", write.name, err)
						}
					}
				}
				if d.Tree() != before {
					t.Errorf("changed:\n%s\nwas\n%s", d.Tree(), before)
				}
				if on == AutoRecover {
					st, err := s.Inspect(t.Context(), InspectOptions{})
					if err != nil || !st.Complete() || st.Owner != nil {
						t.Errorf("status with consent: %+v, %v", st, err)
					}
				} else if _, err := s.Recover(t.Context()); err != nil {
					t.Error(err)
				}
				if st, err := reader.Status(t.Context(), queue.StatusOptions{}); err != nil || !st.Complete() {
					t.Errorf("status after the recovery: %+v, %v", st, err)
				}
			})
		}
	}
}
