//go:build unix

package fulldisk

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// fullDiskCalls lists the calls that must work on a full disk.
var fullDiskCalls = map[string]func(t *testing.T, f *storetest.FullStore) error{
	"ack": func(t *testing.T, f *storetest.FullStore) error { return f.Ack(t.Context(), f.Held[0]) },
	"fail": func(t *testing.T, f *storetest.FullStore) error {
		_, err := f.Fail(t.Context(), f.Held[0], queue.FailOptions{Error: strings.Repeat("x", 2000)})
		return err
	},
	"release": func(t *testing.T, f *storetest.FullStore) error {
		return f.Release(t.Context(), f.Held[0], queue.ReleaseOptions{})
	},
	"clear": func(t *testing.T, f *storetest.FullStore) error {
		n, err := f.Clear(t.Context(), "mail", queue.ClearOptions{Leased: true})
		if n < 9 {
			t.Errorf("%d cleared", n)
		}
		mustEmpty(t, f)
		return err
	},
	"purge": func(t *testing.T, f *storetest.FullStore) error {
		return f.Purge(t.Context(), queue.Ref{Queue: "mail", ID: "bad"})
	},
}

func mustEmpty(t *testing.T, f *storetest.FullStore) {
	t.Helper()
	st, err := f.Status(t.Context(), queue.StatusOptions{Queues: []string{"mail"}})
	if err != nil || !st.Complete() {
		t.Errorf("status: %+v, %v; want complete", st, err)
	}
}

// With no free space, enqueues are refused and the rest works from the reserve.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	for _, name := range slices.Sorted(maps.Keys(fullDiskCalls)) {
		t.Run(name, func(t *testing.T) { testFullDisk(t, name) })
	}
}

func testFullDisk(t *testing.T, name string) {
	f := storetest.NewFullStore(t, holdfast.Options{MinFreeBytes: -1})
	f.Disk.SetFree(0)
	f.MustBeFull(t, syscall.ENOSPC)
	if !f.HasReserve() {
		t.Error("an enqueue took the reserve")
	}
	mustDo(t, fullDiskCalls[name](t, f))
	if name != "clear" {
		f.MustBeFull(t, syscall.ENOSPC) // enqueues may not use freed reserve space
		for range 20 {
			d := mustClaim(t, f.Store, "mail", queue.ClaimOptions{})
			if len(d) != 1 {
				t.Fatalf("claimed %d", len(d))
			}
			mustDo(t, f.Release(t.Context(), d[0].Receipt, queue.ReleaseOptions{}))
		}
		mustDo(t, f.Ack(t.Context(), f.Held[1]))
		f.MustBeFull(t, syscall.ENOSPC)
	}
	f.Disk.SetFree(2 << 20)
	mustEnqueue(t, f.Store, "mail", small("more"))
	if got := len(f.Disk.ReadRaw(storetest.InSim(disk.ReserveFile))); got < disk.MinReserveFile {
		t.Errorf("the reserve has %d bytes again", got)
	}
}

// Below MinFreeBytes an enqueue fails without writing. Other calls work without
// the reserve.
func TestFreeSpaceFloor(t *testing.T) {
	f := storetest.NewFullStore(t, holdfast.Options{MinFreeBytes: 1 << 20})
	f.Disk.SetFree(1<<20 - 1)
	f.W.Arm(faultfs.Plan{})
	f.MustBeFull(t)
	if n := f.W.Count(storetest.WriteOps...); n != 0 {
		t.Errorf("a refused enqueue did %d write operations:\n%s", n, f.W.Trace())
	}
	mustDo(t, second(f.Update(t.Context(), queue.AckChange{Receipt: f.Held[1]}, queue.EnqueueChange{Queue: "mail", Message: small("follow-up")})))
	for _, name := range []string{"ack", "purge"} {
		mustDo(t, fullDiskCalls[name](t, f))
	}
	mustClaim(t, f.Store, "mail", queue.ClaimOptions{})
	mustDo(t, fullDiskCalls["clear"](t, f))
	if !f.HasReserve() {
		t.Error("the reserve was released despite free space")
	}
	f.Disk.SetFree(1 << 20)
	mustEnqueue(t, f.Store, "mail", small("more"))

	// The default floor is 8 MiB.
	f = storetest.NewFullStore(t, holdfast.Options{})
	f.Disk.SetFree(filestore.DefaultMinFreeBytes - 1)
	f.MustBeFull(t)
}

// An ack succeeds although an enqueue in its batch runs out of space.
func TestFullDiskInOneCommit(t *testing.T) {
	for _, errno := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		for _, where := range []struct {
			name  string
			match func(op fsguard.Op, path string) bool
			times int // 2 also fails the retry without the enqueue
		}{
			{"the payload's file", func(op fsguard.Op, path string) bool {
				return op == fsguard.OpCreate && strings.HasSuffix(path, disk.PayloadFile)
			}, 1},
			{"the payload's sync", func(op fsguard.Op, path string) bool {
				return op == fsguard.OpSync && strings.HasSuffix(path, disk.PayloadFile)
			}, 1},
			{"the sync of objects/", func(op fsguard.Op, path string) bool {
				return op == fsguard.OpSyncDir && strings.HasSuffix(path, disk.ObjectsDir)
			}, 1},
			{"the state's temp", func(op fsguard.Op, path string) bool {
				return op == fsguard.OpCreate && strings.Contains(path, disk.StateTempPrefix)
			}, 2},
			{"the state's bytes", func(op fsguard.Op, path string) bool {
				return op == fsguard.OpWrite && strings.Contains(path, disk.StateTempPrefix)
			}, 2},
			{"the state's sync", storetest.IsStateSync, 2},
		} {
			t.Run(fmt.Sprintf("%v at %s", errno, where.name), func(t *testing.T) {
				f := storetest.NewFullStore(t, holdfast.Options{})
				f.W.Arm(faultfs.FailMatching(where.match, errno, where.times))
				errs := storetest.InOneBatch(t, f.Disk, f.Store,
					func() error { return second(f.Enqueue(t.Context(), "mail", small("more"))) },
					func() error { return f.Ack(t.Context(), f.Held[0]) })
				if err := errs[0]; !errors.Is(err, queue.ErrFull) || !errors.Is(err, errno) {
					t.Errorf("enqueue: %v", err)
				}
				if err := errs[1]; err != nil {
					t.Errorf("ack: %v", err)
				}
				st, err := filestore.Of(f).Inspect(t.Context(), filestore.InspectOptions{Queues: []string{"mail"}, Orphans: true})
				if q := st.Queues["mail"]; err != nil || q.Pending != 4 || q.Processing != 5 || q.Counters.Completed != 1 {
					t.Errorf("status: %+v, %v", st, err)
				}
				mustEnqueue(t, f.Store, "mail", small("more"))
			})
		}
	}
}

func TestRecoverOnAFullDisk(t *testing.T) {
	f := storetest.NewFullStore(t, holdfast.Options{MinFreeBytes: -1})
	record := disk.EncodeOwner(holdfast.Owner{Token: storetest.NamedToken("dead").String(), Since: time.UnixMilli(0)})
	f.Disk.WriteRaw(storetest.InSim(disk.LockFile), record)
	f.Disk.SetFree(0)
	if err := f.Ack(t.Context(), f.Held[0]); !errors.Is(err, holdfast.ErrStaleLock) {
		t.Fatalf("ack: %v", err)
	}
	r, err := f.Recover(t.Context())
	if err != nil || r.Owner == nil || r.Owner.Token != storetest.NamedToken("dead").String() {
		t.Fatalf("recover: %+v, %v", r, err)
	}
	mustDo(t, f.Ack(t.Context(), f.Held[0]))
	f.MustBeFull(t)
}

// The reserve is recognized on a filesystem that reports every size as 0.
func TestReserveWithZeroFileSizes(t *testing.T) {
	f := storetest.NewFullStore(t, holdfast.Options{MinFreeBytes: -1})
	f.Disk.SetZeroSizes(true)
	before := f.Disk.ReadRaw(storetest.InSim(disk.ReserveFile))
	f.Disk.SetFree(disk.MinReserveFile / 2) // another one would not fit
	mustEnqueue(t, f.Store, "mail", small("later"))
	if got := f.Disk.ReadRaw(storetest.InSim(disk.ReserveFile)); len(got) != len(before) {
		t.Errorf("the reserve has %d bytes, want %d", len(got), len(before))
	}
}

// A process dies before each operation of a claim and an ack on a full disk. The
// next process must be able to recover and drain the store.
func TestCrashOnAFullDisk(t *testing.T) {
	t.Parallel()
	storetest.SkipUnderRace(t)
	ctx := t.Context()
	drain := func(fsys fsguard.FS) error {
		o := storetest.SimOptions(fsys)
		o.OnDeadOwner = holdfast.AutoRecover
		s, err := holdfast.Open(ctx, simDir, o)
		if err != nil {
			return err
		}
		defer s.Close()
		defer storetest.Seams(o).Holders.CloseAll()
		if _, err := s.Reap(ctx, queue.ReapOptions{}); err != nil {
			return err
		}
		c, err := s.Claim(ctx, "mail", queue.ClaimOptions{Max: 2})
		for _, d := range c.Deliveries {
			err = errors.Join(err, s.Ack(ctx, d.Receipt))
		}
		return err
	}
	for n, stopped := 1, true; stopped; n++ {
		d, s, _ := storetest.SimFixture(t, func(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
			mustEnqueue(t, s, "mail", storetest.Smalls(2)...)
		})
		d.SetFree(0)
		p := d.Process()
		w := faultfs.Wrap(p, faultfs.StopBefore(n))
		_ = drain(w) // fails once stopped
		_, err := w.Stat(simDir)
		stopped = errors.Is(err, faultfs.ErrStopped)
		p.Kill()
		if err := drain(d.Process()); err != nil {
			t.Fatalf("after a kill before operation %d: %v", n, err)
		}
		st, err := s.Status(ctx, queue.StatusOptions{})
		if err != nil || !st.Complete() || st.Queues["mail"].Counters.Completed != 2 {
			t.Fatalf("after a kill before operation %d: %+v, %v", n, st, err)
		}
		if !stopped && n < 40 {
			t.Fatalf("only %d operations were interrupted", n)
		}
	}
}

// A full disk keeps the outcome of a message but not its payload, and a retained
// payload is garbage once its message is gone.
func TestRetainedPayloadsAreFreed(t *testing.T) {
	ctx := t.Context()
	d, s := storetest.OnSmallDisk(t, 0)
	complete := func(id string, full bool) queue.Ref {
		mustEnqueue(t, s, "kept", queue.Message{ID: id, Payload: []byte("1"), Retention: time.Hour})
		r := mustClaim(t, s, "kept", queue.ClaimOptions{})[0].Receipt
		if full {
			d.SetFree(0)
			defer d.SetFree(64 << 20)
		}
		mustDo(t, s.Ack(ctx, r))
		return r.Ref()
	}
	wantPayloads := func(want int) {
		t.Helper()
		mustDo(t, second(s.CollectGarbage(ctx)))
		if got := objectFilePaths(t, d, disk.PayloadFile); len(got) != want {
			t.Fatalf("got the payloads %q, want %d", got, want)
		}
	}
	d.SetFree(64 << 20)
	first := complete("a", false)
	complete("b", false)
	out, err := s.Outcome(ctx, complete("c", true))
	if err != nil || out.State != queue.Completed {
		t.Errorf("outcome on a full disk: %+v, %v", out, err)
	}
	wantPayloads(2)
	mustDo(t, second(s.Update(ctx, queue.ForgetChange{Ref: first})))
	wantPayloads(1)
	mustDo(t, second(s.DeleteQueue(ctx, "kept")))
	wantPayloads(0)
}
