//go:build unix

package holdfast_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// A holder file that cannot be locked is removed, and a retry succeeds.
func TestHolderThatCannotBeLocked(t *testing.T) {
	onSimAndOS(t, func(t *testing.T, b holderFixture) {
		other := b.process(t)
		for _, c := range []struct {
			name string
			err  error
			want error
		}{
			{"no flock here", unix.ENOLCK, holdfast.ErrFilesystem},
			{"a broken disk", unix.EIO, unix.EIO},
		} {
			p := b.process(t)
			w := faultfs.Wrap(b.inner(p), faultfs.FailMatching(func(op fsguard.Op, path string) bool {
				return op == fsguard.OpLock && filepath.Dir(path) == filepath.Join(disk.NamespaceDir, disk.HoldersDir)
			}, c.err, 1))
			s := b.handle(t, p, w)
			name, err := storetest.HoldNow(s)
			storetest.WantError(t, c.name, err, c.want, "holders/")
			if !name.IsZero() {
				t.Errorf("%s: got both a name and an error", c.name)
			}
			b.wantFiles(t)
			name = mustHold(t, s)
			b.wantFiles(t, name)
			p.kill()
			sweepHolders(t, other.Store)
			b.wantFiles(t)
		}
	})
}

// Creating a holder fails if another process locks the file first.
func TestHolderLockedFirstByAnother(t *testing.T) {
	b := simHolderFixture(t)
	d := b.disk
	p := b.process(t)
	var once sync.Once
	w := faultfs.Wrap(p.sim, storetest.Watch(func(op fsguard.Op, path string) {
		if op != fsguard.OpLock || filepath.Dir(path) != filepath.Join(disk.NamespaceDir, disk.HoldersDir) {
			return
		}
		once.Do(func() {
			dir, err := d.Process().OpenRoot(b.at())
			mustDo(t, err)
			file, err := dir.Open(filepath.Base(path))
			mustDo(t, err)
			if ok, err := file.TryLock(fsguard.Shared); !ok || err != nil {
				t.Error(ok, err)
			}
		})
	}))
	other := b.handle(t, p, w)
	_, err := storetest.HoldNow(other)
	storetest.WantError(t, "hold", err, queue.ErrUnsafe, "locked by another process")
	b.wantFiles(t)
	mustHold(t, other)
}

// Holder files may use the reserve, except for the last file, which commits
// need.
func TestHolderOnAFullDisk(t *testing.T) {
	b := simHolderFixture(t)
	for range disk.ReserveFiles - 1 {
		b.disk.SetFree(0)
		mustHold(t, b.process(t).Store)
	}
	b.disk.SetFree(0)
	_, err := storetest.HoldNow(b.process(t).Store)
	storetest.WantError(t, "hold", err, queue.ErrFull, "holders/")
	storetest.WantError(t, "hold", err, unix.ENOSPC, "holders/")
}

var holderFaults = []unix.Errno{unix.EMFILE, unix.EIO, unix.EACCES, unix.ENFILE, unix.EROFS}

// A failure at any operation is returned and registers no holder. A retry works.
func TestHolderFaults(t *testing.T) {
	onSimAndOS(t, func(t *testing.T, b holderFixture) {
		for _, errno := range holderFaults {
			for _, plan := range []func(int, error) faultfs.Plan{faultfs.FailAt, faultfs.FailAfter, faultfs.FailAlwaysFrom} {
				for k, fired := 1, true; fired; k++ {
					fired = holderFault(t, b, plan(k, errno))
				}
			}
		}
	})
}

func holderFault(t *testing.T, b holderFixture, plan faultfs.Plan) (fired bool) {
	p := b.process(t)
	w := faultfs.Wrap(b.inner(p), faultfs.Plan{})
	s := b.handle(t, p, w)
	plan.Reads = true
	what := fmt.Sprintf("%v at %d", plan.Err, plan.N)
	var name disk.Token
	var failed error
	mustDo(t, storetest.Inside(s).Write(t.Context(), func(handles *disk.Handles, _ *core.Tx) error {
		before := w.Open()
		w.Arm(plan)
		name, failed = storetest.Inside(s).Holder(handles)
		fired = w.Fired()
		w.Arm(faultfs.Plan{})
		if after := w.Open(); failed != nil && !slices.Equal(after, before) {
			t.Errorf("%s: %q are open, were %q", what, after, before)
		}
		return nil
	}))
	if failed != nil {
		if !errors.Is(failed, plan.Err) || !name.IsZero() || p.set.Get(p.HolderKey()) != nil {
			t.Errorf("%s: %v, holder %s", what, failed, name)
		}
		if left := b.files(t); len(left) > 1 || len(left) == 1 && plan.Mode == faultfs.FailingAt {
			t.Errorf("%s: left %q", what, left)
		}
		name = mustHold(t, s)
	}
	other := b.process(t)
	wantHolderDead(t, other.Store, name, false)
	sweepHolders(t, other.Store)
	b.wantFiles(t, name)
	p.kill()
	sweepHolders(t, other.Store)
	b.wantFiles(t)
	if v := w.Violations(); len(v) > 0 && b.disk == nil {
		t.Errorf("%s: %q", what, v)
	}
	other.kill()
	return fired
}
