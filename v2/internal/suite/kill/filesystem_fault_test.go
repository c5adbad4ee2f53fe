//go:build linux

package kill

import (
	"errors"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// filesystemFault breaks a mounted filesystem.
type filesystemFault struct {
	name        string
	injectFault func(d *mount.Device, m *mount.Mount) error
	errnos      []error // errors expected afterwards
	readable    bool    // reads still work
}

// ext4 can return ENOMEM for a block beyond the end of its device.
var (
	becomesReadOnly = filesystemFault{name: "becomes read-only", readable: true, errnos: []error{unix.EROFS},
		injectFault: func(_ *mount.Device, m *mount.Mount) error { return m.Abort() }}
	shutsDown = filesystemFault{name: "shuts down", errnos: []error{unix.EIO},
		injectFault: func(_ *mount.Device, m *mount.Mount) error { return m.Shutdown() }}
	losesItsDevice = filesystemFault{name: "loses its device", errnos: []error{unix.EIO, unix.EROFS, unix.ENOMEM},
		injectFault: func(d *mount.Device, _ *mount.Mount) error { return d.Break(4096) }}

	// The backing device is full, but the filesystem stays usable.
	backingDeviceFull = filesystemFault{name: "backing device is full", errnos: []error{unix.ENOSPC},
		injectFault: func(d *mount.Device, _ *mount.Mount) error { return d.ExhaustBacking() }}
)

var filesystemFaults = map[string][]filesystemFault{
	mount.Ext4.Name:      {becomesReadOnly, shutsDown, losesItsDevice},
	mount.Writeback.Name: {losesItsDevice},
	mount.XFS.Name:       {shutsDown, losesItsDevice},
	mount.Btrfs.Name:     {losesItsDevice},
}

// A real filesystem fails before each operation of a commit. The call must
// return the kernel's errno, and its result must match the remounted store.
func TestFilesystemFaults(t *testing.T) {
	testrun.NeedFull(t, "mounts filesystems")
	kinds := []mount.Kind{mount.Ext4, mount.Writeback, mount.XFS, mount.Btrfs}
	storetest.OnFilesystems(t, kinds, func(t *testing.T, k mount.Kind) {
		for _, fault := range filesystemFaults[k.Name] {
			for _, f := range storetest.SampleOf(killCasesNamed("ack", "enqueue")) {
				t.Run(fault.name+"/"+f.name, func(t *testing.T) {
					template, base, next := prepared(t, f)
					c := newBaseImage(t, k, template)
					counts := map[string]int{}
					for at, injected := 1, true; injected; at++ {
						var found string
						found, injected = c.injectFault(t, fault, base, next, at)
						counts[found]++
						if t.Failed() {
							t.Fatalf("before operation %d", at)
						}
					}
					if n := sum(counts) - 1; n < 8 {
						t.Errorf("%d faults: too few to be a useful test", n)
					}
					t.Logf("%d faults: %v", sum(counts)-1, counts)
				})
			}
		}
	})
}

// mountedStore is an open store on a filesystem that the test will break.
type mountedStore struct {
	*holdfast.Store
	d   *mount.Device
	m   *mount.Mount
	w   *faultfs.Wrapper
	set *liveness.Registry
	dir string
}

func (c baseImage) open(t *testing.T) *mountedStore {
	t.Helper()
	x := &mountedStore{d: c.before.Copy(), set: &liveness.Registry{}, w: faultfs.Wrap(fsguard.OS(), faultfs.Plan{})}
	x.m = x.d.Mount()
	x.dir = filepath.Join(x.m.Dir, "store")
	var err error
	x.Store, err = holdfast.Open(t.Context(), x.dir, storetest.Options(seam.Options{FS: x.w, Holders: x.set}))
	mustDo(t, err)
	t.Cleanup(func() {
		_ = x.Close()
		x.set.CloseAll()
	})
	return x
}

// end unmounts, and checks that no failed fsync was retried.
func (x *mountedStore) end(t *testing.T) {
	t.Helper()
	mustDo(t, x.Close())
	x.set.CloseAll()
	x.m.Unmount()
	for _, v := range x.w.Violations() {
		t.Error(v)
	}
}

// call runs next with the fault injected before operation at. It returns the
// outcome and whether that operation was reached.
func (x *mountedStore) call(t *testing.T, fault filesystemFault, next history.Step, at int) (e callOutcome, injected bool) {
	t.Helper()
	n := 0
	var failed error
	x.w.Arm(storetest.Watch(func(op fsguard.Op, _ string) {
		if isFaultPoint(op) {
			if n++; n == at {
				failed = fault.injectFault(x.d, x.m)
			}
		}
	}))
	_, err := linPerform(t.Context(), x.Store, next)
	x.w.Arm(faultfs.Plan{})
	mustDo(t, failed)
	injected = n >= at
	if err == nil {
		e.result = resultDone
		return e, injected
	}
	if !fault.explains(err) {
		t.Errorf("%s before operation %d: %v", next.Op, at, err)
	}
	if errors.As(err, &e.uncertain) {
		e.result = resultUncertain
	} else {
		e.result = resultRefused
	}
	return e, injected
}

// isFaultPoint reports whether op writes, syncs, locks or unlocks.
func isFaultPoint(op fsguard.Op) bool {
	others := []fsguard.Op{fsguard.OpSync, fsguard.OpSyncDir, fsguard.OpLock, fsguard.OpUnlock}
	return slices.Contains(storetest.WriteOps, op) || slices.Contains(others, op)
}

func (f filesystemFault) explains(err error) bool {
	return slices.ContainsFunc(f.errnos, func(errno error) bool { return errors.Is(err, errno) })
}

// injectFault injects the fault before operation at, remounts and checks the
// store. It returns a summary and whether that operation was reached.
func (c baseImage) injectFault(t *testing.T, fault filesystemFault, base *history.Model, next history.Step, at int) (found string, injected bool) {
	t.Helper()
	ctx := t.Context()
	x := c.open(t)
	e, injected := x.call(t, fault, next, at)
	var later error
	if injected {
		if _, err := x.Status(ctx, queue.StatusOptions{}); err != nil && !fault.explains(err) {
			t.Errorf("status: %v", err)
		}
		if _, later = x.Enqueue(ctx, "later", small("a")); later == nil || !fault.explains(later) {
			t.Errorf("the next call: %v", later)
		}
		if fault.readable {
			mustBeReadable(t, x.dir)
		}
		e.orphans++
	} else if e.result != resultDone {
		t.Errorf("%s without a fault", e.result)
	}
	x.end(t)

	m := x.d.Mount()
	dir := filepath.Join(m.Dir, "store")
	found = checkAfterFault(t, base.Clone(), dir, next, e)
	if !errors.Is(later, queue.ErrUncertain) {
		mustBeEmpty(t, dir, "later")
	}
	m.Unmount()
	x.d.Remove()
	return found, injected
}

// mustBeReadable checks that the store can be read without write access.
func mustBeReadable(t *testing.T, dir string) {
	t.Helper()
	s, err := holdfast.OpenReadOnly(t.Context(), dir, nil)
	if err != nil {
		t.Errorf("open read-only: %v", err)
		return
	}
	defer s.Close()
	if st, err := s.Status(t.Context(), queue.StatusOptions{}); err != nil || len(st.Queues) == 0 {
		t.Errorf("a read: %+v, %v", st, err)
	}
	page, err := s.List(t.Context(), "mail", queue.ListOptions{State: queue.Live})
	if err != nil || len(page.Entries) < 3 {
		t.Errorf("a list: %+v, %v", page, err)
	}
}

func mustBeEmpty(t *testing.T, dir, name string) {
	t.Helper()
	s, err := holdfast.OpenReadOnly(t.Context(), dir, nil)
	mustDo(t, err)
	defer s.Close()
	page, err := s.List(t.Context(), name, queue.ListOptions{State: queue.Live})
	if err != nil || len(page.Entries) > 0 {
		t.Errorf("queue %s: %+v, %v; want it empty", name, page, err)
	}
}

// The backing device is temporarily full, so file fsyncs fail. The same handle
// continues afterwards, and its commits survive a power loss.
func TestTransientDeviceError(t *testing.T) {
	testrun.NeedFull(t, "mounts filesystems")
	storetest.OnFilesystems(t, []mount.Kind{mount.Ext4Aligned}, func(t *testing.T, k mount.Kind) {
		for _, f := range storetest.SampleOf(killCasesNamed("enqueue", "ack", "claim")) {
			t.Run(f.name, func(t *testing.T) {
				template, base, next := prepared(t, f)
				c := newBaseImage(t, k, template)
				counts := map[string]int{}
				for at, injected := 1, true; injected; at++ {
					var result string
					result, injected = c.pass(t, base, next, at)
					counts[result]++
					if t.Failed() {
						t.Fatalf("before operation %d", at)
					}
				}
				if n := sum(counts) - 1; n < 8 || counts[resultRefused] == 0 {
					t.Errorf("%d faults, %v: too few to be a useful test", n, counts)
				}
				t.Logf("%d faults: %v", sum(counts)-1, counts)
			})
		}
	})
}

// pass fills the device from operation at until the call returns. It returns the
// outcome and whether that operation was reached.
func (c baseImage) pass(t *testing.T, base *history.Model, next history.Step, at int) (result string, injected bool) {
	t.Helper()
	ctx := t.Context()
	x := c.open(t)
	e, injected := x.call(t, backingDeviceFull, next, at)
	mustDo(t, x.d.RestoreBacking())
	m, happened := storetest.MatchModel(t, base.Clone(), x.Store, killQueues, &next)
	if happened != (e.result == resultDone) {
		t.Errorf("%s, committed: %v", e.result, happened)
	}
	if e.result == resultRefused {
		a, err := linPerform(ctx, x.Store, next)
		mustDo(t, err)
		if want, ok := m.Apply(next, &a); !ok {
			t.Errorf("retry: %s, want %s", storetest.JSONOf(a), storetest.JSONOf(want))
		}
	}
	cut := x.d.Copy()
	x.end(t)
	x.d.Remove()

	found := cut.Mount()
	checkAfterFault(t, base.Clone(), filepath.Join(found.Dir, "store"), next, callOutcome{result: resultDone, orphans: 1})
	found.Unmount()
	cut.Remove()
	return e.result, injected
}

// A read-only mount allows only read-only handles. A writable handle blocks a
// read-only remount, because its lock file is open for writing.
func TestReadOnlyFilesystem(t *testing.T) {
	storetest.OnFilesystems(t, firstOf(mount.Ext4, mount.XFS, mount.Btrfs), func(t *testing.T, k mount.Kind) {
		template, _, _ := prepared(t, killCasesNamed("ack")[0])
		c := newBaseImage(t, k, template)
		x := c.open(t)
		if err := x.m.ReadOnly(); !errors.Is(err, syscall.EBUSY) {
			t.Errorf("remount under an open store: %v, want EBUSY", err)
		}
		mustEnqueue(t, x.Store, "later", small("a"))
		mustDo(t, x.Close())
		x.set.CloseAll()
		mustDo(t, x.m.ReadOnly())
		refusedReadOnly(t, x.dir)
		x.m.Unmount()

		m := x.d.MountReadOnly()
		refusedReadOnly(t, filepath.Join(m.Dir, "store"))
		m.Unmount()

		m = x.d.Mount()
		s, err := holdfast.Open(t.Context(), filepath.Join(m.Dir, "store"), nil)
		mustDo(t, err)
		if d := mustClaim(t, s, "later", queue.ClaimOptions{WithoutHolder: true}); len(d) != 1 {
			t.Errorf("claimed %d, want 1", len(d))
		}
		mustDo(t, s.Close())
	})
}

// refusedReadOnly checks that reads work and that Open and Create return EROFS.
func refusedReadOnly(t *testing.T, dir string) {
	t.Helper()
	mustBeReadable(t, dir)
	storetest.MustVerify(t, dir)
	for what, open := range map[string]func() (*holdfast.Store, error){
		"open":   func() (*holdfast.Store, error) { return holdfast.Open(t.Context(), dir, nil) },
		"create": func() (*holdfast.Store, error) { return holdfast.Create(t.Context(), dir+"-new", nil) },
	} {
		if _, err := open(); !errors.Is(err, unix.EROFS) {
			t.Errorf("%s: %v, want EROFS", what, err)
		}
	}
}

// baseImage is the filesystem image that each injected fault starts from.
type baseImage struct{ before *mount.Device }

// newBaseImage formats a device and copies the template store, if any, onto it.
func newBaseImage(t *testing.T, k mount.Kind, template string) baseImage {
	d := mount.NewWorkspace(t).Format(k)
	if template != "" {
		m := d.Mount()
		storetest.CopyTo(t, template, filepath.Join(m.Dir, "store"))
		m.Unmount() // which syncs
	}
	return baseImage{d}
}

func sum(counts map[string]int) (n int) {
	for _, c := range counts {
		n += c
	}
	return n
}

const (
	resultDone      = "done"
	resultRefused   = "refused"
	resultUncertain = "uncertain"
)

// callOutcome is the result of a call during a fault.
type callOutcome struct {
	result    string
	uncertain *queue.UncertainError
	orphans   int64 // number that other calls may have left
}

// checkAfterFault recovers the store, compares it with the outcome of next and
// repeats the call.
func checkAfterFault(t *testing.T, m *history.Model, dir string, next history.Step, e callOutcome) string {
	t.Helper()
	s, exit := storetest.OpenAsProcess(t, dir)
	defer exit()
	r := recoverAfterCut(t, s)
	m, happened := storetest.MatchModel(t, m, s, killQueues, &next)
	if e.result == resultDone && !happened || e.result == resultRefused && happened {
		t.Errorf("%s, committed: %v", e.result, happened)
	}
	if e.uncertain != nil {
		committed, err := s.Resolve(t.Context(), e.uncertain)
		if committed != happened && !errors.Is(err, queue.ErrUnresolved) {
			t.Errorf("resolve: %v, %v, committed: %v", committed, err, happened)
		}
	}
	if next.Op == history.Enqueue && !happened {
		e.orphans++
	}
	if r.Orphans > e.orphans {
		t.Errorf("%d orphans after %s, want at most %d", r.Orphans, next.Op, e.orphans)
	}
	callAgain(t, m, s, next)
	if happened {
		return e.result + ", there"
	}
	return e.result + ", absent"
}

// recoverAfterCut recovers and verifies s. The owner record is never synced, so
// temporary files may exist although it is blank.
func recoverAfterCut(t *testing.T, s *holdfast.Store) filestore.Report {
	t.Helper()
	st, err := s.Status(t.Context(), queue.StatusOptions{})
	mustDo(t, err)
	r, err := filestore.Of(s).Verify(t.Context(), filestore.VerifyOptions{})
	if err != nil || !r.OK || r.Confirmed != st.Confirmed {
		t.Fatalf("verify: %+v %v, status confirmed %v", r, err, st.Confirmed)
	}
	if r.Confirmed && r.Temps == 0 {
		return r
	}
	mustDo(t, second(s.Recover(t.Context())))
	if r, err = filestore.Of(s).Verify(t.Context(), filestore.VerifyOptions{}); err != nil || !r.OK || !r.Confirmed || r.Temps != 0 {
		t.Fatalf("verify after the recovery: %+v %v", r, err)
	}
	return r
}
