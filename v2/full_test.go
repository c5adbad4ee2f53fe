//go:build unix

package holdfast

import (
	"context"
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
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
)

// fullStore is a store on a simulated disk with six processing, four pending and
// one failed message.
type fullStore struct {
	*Store
	disk *simfs.Disk
	w    *faultfs.Wrapper
	held []queue.Receipt
}

func newFullStore(t *testing.T, o Options) *fullStore {
	t.Helper()
	f := &fullStore{disk: simfs.NewDisk()}
	f.disk.MkdirAll("/data")
	p := f.disk.Process()
	f.w = faultfs.Wrap(p, faultfs.Plan{})
	o.fs, o.holders = f.w, &liveness.Registry{}
	s, err := Create(t.Context(), simDir, &o)
	mustDo(t, err)
	f.Store = s
	t.Cleanup(func() {
		mustDo(t, s.Close())
		o.holders.CloseAll()
		for _, v := range f.w.Violations() {
			t.Error(v)
		}
		if n := p.Open(); n != 0 {
			t.Errorf("%d descriptors are left open", n)
		}
		f.check(t)
	})
	mustEnqueue(t, s, "mail", smalls(10)...)
	mustEnqueue(t, s, "mail", small("bad"))
	bad, err := s.Load(t.Context(), "mail", "bad", queue.LoadOptions{})
	mustDo(t, err)
	_, err = s.Fail(t.Context(), bad.Receipt, queue.FailOptions{Cause: "no"})
	mustDo(t, err)
	for _, d := range mustClaim(t, s, "mail", queue.ClaimOptions{Max: 6, Lease: queue.NoDeadline}) {
		f.held = append(f.held, d.Receipt)
	}
	return f
}

// check verifies the store as it is and after a power loss, which may bring back
// an unsynced owner record.
func (f *fullStore) check(t *testing.T) {
	t.Helper()
	verify := func(d *simfs.Disk) Report {
		r, err := VerifyDir(context.Background(), simDir, &Options{fs: d.Process()}, VerifyOptions{})
		if err != nil || !r.OK {
			t.Errorf("verify: %+v, %v\n%s", r, err, d.Describe())
		}
		return r
	}
	now := verify(f.disk)
	if !now.Confirmed || now.Temps > 0 {
		t.Errorf("verify: %+v", now)
	}
	for img := range f.disk.Images(20, 1) {
		if r := verify(img); r.Revision != now.Revision {
			t.Errorf("revision %d, after a power loss %d\n%s", now.Revision, r.Revision, img.Describe())
		}
	}
}

func (f *fullStore) hasReserve() bool { return f.disk.Exists(inSim(disk.ReserveFile)) }

// mustBeFull checks that enqueues fail and change nothing.
func (f *fullStore) mustBeFull(t *testing.T, because ...error) {
	t.Helper()
	before := f.disk.ReadRaw(inSim(disk.StateFile))
	_, err := f.Enqueue(t.Context(), "mail", small("more"))
	for _, want := range append(because, queue.ErrFull) {
		if !errors.Is(err, want) {
			t.Errorf("enqueue: %v, want %v", err, want)
		}
	}
	_, err = f.EnqueueBatch(t.Context(), "mail", smalls(200))
	if !errors.Is(err, queue.ErrFull) && !errors.Is(err, queue.ErrDuplicate) {
		t.Errorf("enqueue of a batch: %v", err)
	}
	if after := f.disk.ReadRaw(inSim(disk.StateFile)); string(after) != string(before) {
		t.Errorf("a refused enqueue changed the state:\n%s\n%s", before, after)
	}
}

// fullDiskCalls lists the calls that must work on a full disk.
var fullDiskCalls = map[string]func(t *testing.T, f *fullStore) error{
	"ack": func(t *testing.T, f *fullStore) error { return f.Ack(t.Context(), f.held[0]) },
	"fail": func(t *testing.T, f *fullStore) error {
		_, err := f.Fail(t.Context(), f.held[0], queue.FailOptions{Cause: strings.Repeat("x", 2000)})
		return err
	},
	"release": func(t *testing.T, f *fullStore) error {
		return f.Release(t.Context(), f.held[0], queue.ReleaseOptions{})
	},
	"clear": func(t *testing.T, f *fullStore) error {
		n, err := f.Clear(t.Context(), "mail", queue.ClearOptions{Leased: true})
		if n < 9 {
			t.Errorf("%d cleared", n)
		}
		mustEmpty(t, f)
		return err
	},
	"purge": func(t *testing.T, f *fullStore) error { return f.Purge(t.Context(), "bad", queue.PurgeOptions{}) },
}

func mustEmpty(t *testing.T, f *fullStore) {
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
	f := newFullStore(t, Options{MinFreeBytes: -1})
	f.disk.SetFree(0)
	f.mustBeFull(t, syscall.ENOSPC)
	if !f.hasReserve() {
		t.Error("an enqueue took the reserve")
	}
	mustDo(t, fullDiskCalls[name](t, f))
	if name != "clear" {
		f.mustBeFull(t, syscall.ENOSPC) // enqueues may not use freed reserve space
		for range 20 {
			d := mustClaim(t, f.Store, "mail", queue.ClaimOptions{})
			if len(d) != 1 {
				t.Fatalf("claimed %d", len(d))
			}
			mustDo(t, f.Release(t.Context(), d[0].Receipt, queue.ReleaseOptions{}))
		}
		mustDo(t, f.Ack(t.Context(), f.held[1]))
		f.mustBeFull(t, syscall.ENOSPC)
	}
	f.disk.SetFree(2 << 20)
	mustEnqueue(t, f.Store, "mail", small("more"))
	if got := len(f.disk.ReadRaw(inSim(disk.ReserveFile))); got < disk.MinReserveFile {
		t.Errorf("the reserve has %d bytes again", got)
	}
}

// Below MinFreeBytes an enqueue fails without writing. Other calls work without
// the reserve.
func TestFreeSpaceFloor(t *testing.T) {
	f := newFullStore(t, Options{MinFreeBytes: 1 << 20})
	f.disk.SetFree(1<<20 - 1)
	f.w.Arm(faultfs.Plan{})
	f.mustBeFull(t)
	if n := f.w.Count(writeOps...); n != 0 {
		t.Errorf("a refused enqueue did %d write operations:\n%s", n, f.w.Trace())
	}
	mustDo(t, second(f.Update(t.Context(), queue.AckChange{Receipt: f.held[1]}, queue.EnqueueChange{Queue: "mail", Message: small("follow-up")})))
	for _, name := range []string{"ack", "purge"} {
		mustDo(t, fullDiskCalls[name](t, f))
	}
	mustClaim(t, f.Store, "mail", queue.ClaimOptions{})
	mustDo(t, fullDiskCalls["clear"](t, f))
	if !f.hasReserve() {
		t.Error("the reserve was released despite free space")
	}
	f.disk.SetFree(1 << 20)
	mustEnqueue(t, f.Store, "mail", small("more"))

	// The default floor is 8 MiB.
	f = newFullStore(t, Options{})
	f.disk.SetFree(DefaultMinFreeBytes - 1)
	f.mustBeFull(t)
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
			{"the state's sync", isStateSync, 2},
		} {
			t.Run(fmt.Sprintf("%v at %s", errno, where.name), func(t *testing.T) {
				f := newFullStore(t, Options{})
				f.w.Arm(faultfs.FailMatching(where.match, errno, where.times))
				errs := inOneBatch(t, f.disk, f.Store,
					func() error { return second(f.Enqueue(t.Context(), "mail", small("more"))) },
					func() error { return f.Ack(t.Context(), f.held[0]) })
				if err := errs[0]; !errors.Is(err, queue.ErrFull) || !errors.Is(err, errno) {
					t.Errorf("enqueue: %v", err)
				}
				if err := errs[1]; err != nil {
					t.Errorf("ack: %v", err)
				}
				st, err := f.Inspect(t.Context(), InspectOptions{Queues: []string{"mail"}, Orphans: true})
				if q := st.Queues["mail"]; err != nil || q.Pending != 4 || q.Processing != 5 || q.Counters.Completed != 1 {
					t.Errorf("status: %+v, %v", st, err)
				}
				mustEnqueue(t, f.Store, "mail", small("more"))
			})
		}
	}
}

func second[T any](_ T, err error) error { return err }

func TestRecoverOnAFullDisk(t *testing.T) {
	f := newFullStore(t, Options{MinFreeBytes: -1})
	record := disk.EncodeOwner(Owner{Token: namedToken("dead").String(), Since: time.UnixMilli(0)})
	f.disk.WriteRaw(inSim(disk.LockFile), record)
	f.disk.SetFree(0)
	if err := f.Ack(t.Context(), f.held[0]); !errors.Is(err, ErrStaleLock) {
		t.Fatalf("ack: %v", err)
	}
	r, err := f.Recover(t.Context())
	if err != nil || r.Owner == nil || r.Owner.Token != namedToken("dead").String() {
		t.Fatalf("recover: %+v, %v", r, err)
	}
	mustDo(t, f.Ack(t.Context(), f.held[0]))
	f.mustBeFull(t)
}

// The reserve is recognized on a filesystem that reports every size as 0.
func TestReserveWithZeroFileSizes(t *testing.T) {
	f := newFullStore(t, Options{MinFreeBytes: -1})
	f.disk.SetZeroSizes(true)
	before := f.disk.ReadRaw(inSim(disk.ReserveFile))
	f.disk.SetFree(disk.MinReserveFile / 2) // another one would not fit
	mustEnqueue(t, f.Store, "mail", small("later"))
	if got := f.disk.ReadRaw(inSim(disk.ReserveFile)); len(got) != len(before) {
		t.Errorf("the reserve has %d bytes, want %d", len(got), len(before))
	}
}

// A process dies before each operation of a claim and an ack on a full disk. The
// next process must be able to recover and drain the store.
func TestCrashOnAFullDisk(t *testing.T) {
	t.Parallel()
	skipUnderRace(t)
	ctx := t.Context()
	drain := func(fsys fsguard.FS) error {
		o := crashOptions(fsys)
		o.OnDeadOwner = AutoRecover
		s, err := Open(ctx, simDir, o)
		if err != nil {
			return err
		}
		defer s.Close()
		defer o.holders.CloseAll()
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
		d, s, _ := simFixture(t, func(t testing.TB, _ *simfs.Disk, s *Store) {
			mustEnqueue(t, s, "mail", smalls(2)...)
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
