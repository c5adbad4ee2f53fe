//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

var readCalls = []struct {
	name string
	do   func(ctx context.Context, s *holdfast.Store) error
}{
	{"status", func(ctx context.Context, s *holdfast.Store) error {
		return second(filestore.Of(s).Inspect(ctx, filestore.InspectOptions{Orphans: true}))
	}},
	{"list", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.List(ctx, "mail", queue.ListOptions{State: queue.Live}))
	}},
	{"show", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.Show(ctx, queue.Ref{Queue: "mail", ID: "b"}))
	}},
	{"peek", func(ctx context.Context, s *holdfast.Store) error { return second(s.Peek(ctx, "mail", 3)) }},
	{"list failed", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.List(ctx, "", queue.ListOptions{Namespace: new("")}))
	}},
	{"show failed", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.Show(ctx, queue.Ref{Queue: "mail", ID: "a"}))
	}},
	{"settings", func(ctx context.Context, s *holdfast.Store) error { return second(filestore.Of(s).Settings(ctx)) }},
	{"imports", func(ctx context.Context, s *holdfast.Store) error { return second(filestore.Of(s).Imports(ctx)) }},
	{"verify", func(ctx context.Context, s *holdfast.Store) error {
		return second(filestore.Of(s).Verify(ctx, filestore.VerifyOptions{}))
	}},
}

// anyReceipt is well formed, so that a call with it reaches the store.
var anyReceipt = queue.Receipt{Store: "s", Queue: "mail", ID: "a", Generation: "g", Attempt: 1}

var writeCalls = []struct {
	name string
	do   func(ctx context.Context, s *holdfast.Store) error
}{
	{"enqueue", func(ctx context.Context, s *holdfast.Store) error { return second(s.Enqueue(ctx, "mail", small("z"))) }},
	{"enqueue batch", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.EnqueueBatch(ctx, "mail", storetest.Smalls(2)))
	}},
	{"claim", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.Claim(ctx, "mail", queue.ClaimOptions{}))
	}},
	{"load", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.Load(ctx, "mail", "b", queue.LoadOptions{}))
	}},
	{"ack", func(ctx context.Context, s *holdfast.Store) error { return s.Ack(ctx, anyReceipt) }},
	{"release", func(ctx context.Context, s *holdfast.Store) error {
		return s.Release(ctx, anyReceipt, queue.ReleaseOptions{})
	}},
	{"fail", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.Fail(ctx, anyReceipt, queue.FailOptions{}))
	}},
	{"save a checkpoint", func(ctx context.Context, s *holdfast.Store) error {
		return s.SaveCheckpoint(ctx, anyReceipt, []byte("1"))
	}},
	{"clear", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.Clear(ctx, "mail", queue.ClearOptions{}))
	}},
	{"purge", func(ctx context.Context, s *holdfast.Store) error {
		return s.Purge(ctx, queue.Ref{Queue: "mail", ID: "a"})
	}},
	{"set", func(ctx context.Context, s *holdfast.Store) error {
		return filestore.Of(s).Set(ctx, filestore.Settings{OnDeadOwner: filestore.AutoRecover})
	}},
	{"open an import", func(ctx context.Context, s *holdfast.Store) error {
		return second(filestore.Of(s).OpenImport(ctx, "mail", filestore.NewImportToken()))
	}},
	{"import", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.ImportWith(disk.Token{1}).Add(ctx, storetest.ImportedMessage("z", filestore.ImportedPending)))
	}},
	{"close an import", func(ctx context.Context, s *holdfast.Store) error {
		return s.ImportWith(disk.Token{1}).Close(ctx)
	}},
	{"abandon an import", func(ctx context.Context, s *holdfast.Store) error {
		return s.ImportWith(disk.Token{1}).Abandon(ctx)
	}},
	{"recover", func(ctx context.Context, s *holdfast.Store) error { return second(s.Recover(ctx)) }},
	{"resolve", func(ctx context.Context, s *holdfast.Store) error {
		return second(s.Resolve(ctx, &queue.UncertainError{Commit: s.ID() + ":" + storetest.NamedToken("x").String()}))
	}},
}

// Reads change no file, and a read-only handle refuses every write.
func TestReadsChangeNothing(t *testing.T) {
	dir, at := storetest.CopyOf(t, storetest.GoodStore(t))
	mustDo(t, os.WriteFile(at(disk.StateTemp(storetest.NamedToken("x"))), []byte("cut o"), 0o600), os.Mkdir(at(disk.ObjectsDir, storetest.NamedToken("orphan").String()), 0o700))
	before := storetest.TreeOf(t, dir)
	for name, open := range map[string]func(context.Context, string, *holdfast.Options) (*holdfast.Store, error){"Open": holdfast.Open, "OpenReadOnly": holdfast.OpenReadOnly} {
		o, w := storetest.Watched(t)
		s, err := open(t.Context(), dir, o)
		mustDo(t, err)
		for _, reader := range readCalls {
			if err := reader.do(t.Context(), s); err != nil {
				t.Errorf("%s: %s: %v", name, reader.name, err)
			}
		}
		if name == "OpenReadOnly" {
			for _, write := range writeCalls {
				storetest.WantError(t, write.name, write.do(t.Context(), s), queue.ErrReadOnly, "")
			}
		}
		mustDo(t, s.Close())
		if n := w.Count(storetest.WriteOps...); n != 0 {
			t.Errorf("%s: %d write operations:\n%s", name, n, w.Trace())
		}
		if n := w.Syncs(); name == "OpenReadOnly" && n != 0 {
			t.Errorf("%d syncs on a read-only handle:\n%s", n, w.Trace())
		}
	}
	storetest.Unchanged(t, dir, before)
}

// A read-only handle needs neither write access nor free space.
func TestReadWithoutWriteAccess(t *testing.T) {
	for name, lack := range map[string]func(d *simfs.Disk){
		"a read-only mount": func(d *simfs.Disk) { d.SetReadOnly(true) },
		"no write permission": func(d *simfs.Disk) {
			for _, dir := range []string{"/data", simDir, storetest.InSim(), storetest.InSim(disk.ObjectsDir), storetest.InSim(disk.HoldersDir)} {
				d.Chmod(dir, 0o500)
			}
			for _, file := range []string{disk.StateFile, disk.FormatFile, disk.LockFile, disk.ReserveFile} {
				d.Chmod(storetest.InSim(file), 0o400)
			}
		},
		"a full disk": func(d *simfs.Disk) { d.SetFree(0) },
		"another user's": func(d *simfs.Disk) {
			d.Chown(simDir, 4711)
			d.Chmod(simDir, 0o755)
		},
	} {
		t.Run(name, func(t *testing.T) {
			d, s := storetest.SimStore(t, nil)
			mustEnqueue(t, s, "mail", small("a"), small("b"), small("c"))
			_, err := s.Fail(t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt, queue.FailOptions{})
			mustDo(t, err, s.Close())
			lack(d)
			before := d.Tree()
			w := faultfs.Wrap(d.Process(), faultfs.Plan{})
			s, err = holdfast.OpenReadOnly(t.Context(), simDir, storetest.Options(seam.Options{FS: w}))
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
			if n := w.Count(append(storetest.WriteOps, fsguard.OpSync, fsguard.OpSyncDir)...); n != 0 {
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
	d, s := storetest.SimStore(t, nil)
	mustEnqueue(t, s, "mail", small("a"))
	mustDo(t, s.Ack(t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt))
	reader, err := holdfast.OpenReadOnly(t.Context(), simDir, storetest.WithSeams(holdfast.Options{ReadLockTimeout: time.Millisecond}, seam.Options{FS: d.Process()}))
	mustDo(t, err)
	defer reader.Close()
	// A long timeout still gets the lock.
	waiting, err := holdfast.OpenReadOnly(t.Context(), simDir, storetest.WithSeams(holdfast.Options{ReadLockTimeout: time.Hour}, seam.Options{FS: d.Process()}))
	mustDo(t, err)
	defer waiting.Close()
	if st, err := waiting.Status(t.Context(), queue.StatusOptions{}); err != nil || !st.Confirmed || !st.Complete() {
		t.Errorf("status with the lock free: %+v, %v", st, err)
	}

	storetest.WaitIdle(s)
	held, err := disk.Acquire(storetest.Inside(s).Session.Handles, fsguard.Exclusive)
	mustDo(t, err)
	owner := disk.NewOwner(storetest.NamedToken("a writer"), seam.SystemClock{}.Now())
	for _, signed := range []bool{false, true} {
		if signed {
			mustDo(t, held.Sign(owner))
		}
		st, err := filestore.Of(reader).Inspect(t.Context(), filestore.InspectOptions{Queues: []string{"mail"}})
		if err != nil || st.Confirmed || st.Complete() || st.Queues["mail"].Counters.Completed != 1 {
			t.Errorf("status during a commit: %+v, %v", st, err)
		}
		if got := st.Owner != nil; got != signed || got && st.Owner.Token != owner.Token {
			t.Errorf("owner %+v, want %+v: %v", st.Owner, owner, signed)
		}
		reader.OpenedWith().ReadLockTimeout = time.Hour // only the first read waits for this writer
		page, err := reader.List(t.Context(), "mail", queue.ListOptions{State: queue.Live})
		if err != nil || page.Confirmed {
			t.Errorf("list during a commit: %+v, %v", page, err)
		}
		r, err := filestore.Of(reader).Verify(t.Context(), filestore.VerifyOptions{})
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
	storetest.WaitFor(waiting, 1)
	held.Blank()
	held.Release()
	if st := <-waits; !st.Complete() {
		t.Errorf("status after the wait: %+v", st)
	}
}

// With a dead owner, reads are unconfirmed and writes fail. A read-only handle
// never recovers, even with AutoRecover.
func TestReadWithDeadOwner(t *testing.T) {
	dead := holdfast.Owner{Token: storetest.NamedToken("dead").String(), PID: 4711, Host: "localhost", Since: time.UnixMilli(1_767_323_045_678).UTC(), Uncertain: true}
	for _, c := range []struct {
		name   string
		record string
		want   holdfast.Owner
	}{
		{"a record", string(disk.EncodeOwner(dead)), dead},
		{"an unreadable record", strings.Repeat("x", disk.RecordSize), holdfast.Owner{}},
		{"half a record", string(disk.EncodeOwner(dead)[:100]) + strings.Repeat(" ", disk.RecordSize-101) + "\n", holdfast.Owner{}},
	} {
		for _, on := range []holdfast.DeadOwnerPolicy{holdfast.Stop, holdfast.AutoRecover} {
			t.Run(c.name+", "+string(on), func(t *testing.T) {
				d, s := storetest.SimStore(t, &holdfast.Options{OnDeadOwner: on})
				mustEnqueue(t, s, "mail", small("b"))
				mustDo(t, s.Ack(t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt))
				d.WriteRaw(storetest.InSim(disk.LockFile), []byte(c.record))
				before := d.Tree()
				reader, err := holdfast.OpenReadOnly(t.Context(), simDir, storetest.Options(seam.Options{FS: d.Process()}))
				mustDo(t, err)
				defer reader.Close()
				stores := []*holdfast.Store{reader}
				if on == holdfast.Stop {
					stores = append(stores, s)
				}
				for _, s := range stores {
					st, err := filestore.Of(s).Inspect(t.Context(), filestore.InspectOptions{})
					if err != nil || st.Confirmed || st.Complete() || st.Owner == nil || *st.Owner != c.want || st.Queues["mail"].Counters.Completed != 1 {
						t.Errorf("status: %+v, %v", st, err)
					}
					page, err := s.List(t.Context(), "mail", queue.ListOptions{State: queue.Live})
					if err != nil || page.Confirmed {
						t.Errorf("list: %+v, %v", page, err)
					}
				}
				if on == holdfast.Stop {
					for _, write := range writeCalls {
						if strings.Contains("resolve recover", write.name) {
							continue
						}
						err := write.do(t.Context(), s)
						var stale *holdfast.StaleLockError
						if !errors.As(err, &stale) || !errors.Is(err, holdfast.ErrStaleLock) || stale.Owner != c.want {
							t.Errorf("%s: %v", write.name, err)
						}
					}
				}
				if d.Tree() != before {
					t.Errorf("changed:\n%s\nwas\n%s", d.Tree(), before)
				}
				if on == holdfast.AutoRecover {
					st, err := filestore.Of(s).Inspect(t.Context(), filestore.InspectOptions{})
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
