//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/gc"
	"example.com/holdfast/v2/internal/storetest"
)

// Each hold of the lock deletes a bounded number of entries, and other calls run
// in between.
func TestCollectInSteps(t *testing.T) {
	d, s, w := storetest.SimFixture(t, storetest.WithGarbage)
	other := storetest.OpenSecond(t, d)
	steps := 0
	r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{StepEntries: 2, Progress: func(r filestore.CollectReport) {
		steps++
		if r.Examined > r.Total {
			t.Errorf("progress %+v after %d lock holds", r, steps)
		}
		mustEnqueue(t, other, "mail", small(fmt.Sprint("between-", steps)))
		if steps == 2 { // this orphan is left to the next collection
			mustDo(t, storetest.AckOf(other, "between-1"))
		}
	}})
	if err != nil || r.Objects != garbage || r.Temps != 1 || steps != 3 {
		t.Errorf("collect: %+v, %v; %d progress reports", r, err, steps)
	}
	holds := storetest.Removals(w)
	if len(holds) != 3 {
		t.Errorf("removed in %d holds, want 3", len(holds))
	}
	for _, h := range holds {
		if len(h) > 2*2 { // the file and its directory
			t.Errorf("%d removals in one hold: %v", len(h), h)
		}
	}
	storetest.MustBeClean(t, s, 1, 0)
}

// The bytes of one hold are bounded too.
func TestCollectBoundsWorkPerLockHold(t *testing.T) {
	s, dir := storetest.New(t, nil)
	for i := range 3 {
		at := filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir, disk.Token{byte(i + 1)}.String())
		mustDo(t, os.Mkdir(at, 0o700), os.WriteFile(filepath.Join(at, disk.PayloadFile), nil, 0o600))
		mustDo(t, os.Truncate(filepath.Join(at, disk.PayloadFile), gc.MaxSweepBytes-1))
	}
	var before, most int64
	r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{Progress: func(r filestore.CollectReport) {
		most, before = max(most, r.Bytes-before), r.Bytes
	}})
	if err != nil || r.Objects != 3 || most != 2*(gc.MaxSweepBytes-1) {
		t.Errorf("collect: %+v, %v; at most %d bytes in one hold", r, err, most)
	}
}

// Each hold syncs the directory of state.json before it deletes.
func TestCollectSyncsTheParentFirst(t *testing.T) {
	_, s, w := storetest.SimFixture(t, storetest.WithGarbage)
	parent := func(op fsguard.Op, path string) bool {
		return op == fsguard.OpSyncDir && strings.Contains(path, disk.NamespaceDir)
	}
	w.Arm(faultfs.FailMatching(parent, unix.EIO, 0))
	r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})
	if !errors.Is(err, unix.EIO) || r.Objects+r.Temps > 0 || len(storetest.Removals(w)) > 0 {
		t.Errorf("the parent's sync failed: %+v, %v", r, err)
	}
	w.Arm(faultfs.Plan{})
	_, err = filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{StepEntries: 2})
	mustDo(t, err)
	synced := false
	for _, e := range w.Events() {
		switch {
		case e.Op == fsguard.OpLock && strings.HasSuffix(e.Path, disk.LockFile):
			synced = false
		case parent(e.Op, e.Path):
			synced = true
		case (e.Op == fsguard.OpRemove || e.Op == fsguard.OpRemoveDir) && !synced:
			t.Fatalf("%v before the parent was synced in this hold", e)
		}
	}
}

// Collect makes an unsynced state durable before it deletes what the previous
// state needs.
func TestCollectAfterALostSync(t *testing.T) {
	d, s, _ := storetest.SimFixture(t, storetest.WithThree)
	s.Close()
	d.Settle()
	p := d.Process()
	unsynced, err := holdfast.Open(context.Background(), simDir, storetest.SimOptions(inject.DropDirSync.Wrap(p)))
	mustDo(t, err)
	_, err = unsynced.Clear(t.Context(), "mail", queue.ClearOptions{})
	mustDo(t, err, unsynced.Close())

	other := storetest.OpenSecond(t, d)
	r, err := filestore.Of(other).Collect(t.Context(), filestore.CollectOptions{})
	if err != nil || r.Objects != 1 {
		t.Fatalf("collect: %+v, %v", r, err)
	}
	for image := range d.Images(200, 1) {
		after, err := holdfast.Open(context.Background(), simDir, storetest.SimOptions(image.Process()))
		mustDo(t, err)
		if v, err := filestore.Of(after).Verify(t.Context(), filestore.VerifyOptions{}); err != nil || !v.OK {
			t.Errorf("%s: %+v, %v", image.Describe(), v, err)
		}
		after.Close()
	}
}

// Collect deletes nothing while a reader has pinned the objects.
func TestCollectIsDeferred(t *testing.T) {
	d, s, w := storetest.SimFixture(t, storetest.WithGarbage)
	other := storetest.OpenSecond(t, d)
	var reader fsguard.Dir
	mustDo(t, storetest.Inside(other).Read(t.Context(), func(handles *disk.Handles, _ *core.Tx) (err error) {
		reader, err = handles.ShareObjects()
		return err
	}))
	var second fsguard.Dir
	mustDo(t, storetest.Inside(other).Read(t.Context(), func(handles *disk.Handles, _ *core.Tx) (err error) {
		second, err = handles.ShareObjects()
		return err
	}))
	mustDo(t, second.Close())
	r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})
	if !errors.Is(err, holdfast.ErrDeferred) || !r.Deferred || r.Done || r.Objects+r.Temps > 0 || len(storetest.Removals(w)) > 0 {
		t.Errorf("with an active reader: %+v, %v", r, err)
	}
	mustDo(t, reader.Close())
	if r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{StepEntries: 1, Progress: func(r filestore.CollectReport) {
		if r.Objects == 2 {
			mustDo(t, storetest.Inside(other).Read(t.Context(), func(handles *disk.Handles, _ *core.Tx) (err error) {
				reader, err = handles.ShareObjects()
				return err
			}))
		}
	}}); !errors.Is(err, holdfast.ErrDeferred) || r.Objects != 2 {
		t.Errorf("with a reader between steps: %+v, %v", r, err)
	}
	mustDo(t, reader.Close())
	if r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{}); err != nil || r.Objects != garbage-2 {
		t.Errorf("after the reader closed: %+v, %v", r, err)
	}
	storetest.MustBeClean(t, s, 0, 0)
}

// Collect must not act on another call's uncommitted changes.
func TestCollectIgnoresUncommittedChanges(t *testing.T) {
	d, s, w := storetest.SimFixture(t, storetest.WithThree)
	held := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 3})
	w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool { return op == fsguard.OpRename }, unix.EIO, 1))
	errs := storetest.InOneBatch(t, d, s,
		func() error {
			return second(s.Clear(t.Context(), "mail", queue.ClearOptions{Leased: true}))
		},
		func() error {
			r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{StepEntries: 1})
			if err == nil && r.Objects > 0 {
				err = fmt.Errorf("freed: %+v", r)
			}
			return err
		})
	if !errors.Is(errs[0], unix.EIO) || errs[1] != nil {
		t.Fatalf("clear %v, collect %v", errs[0], errs[1])
	}
	for _, x := range held {
		shown, err := s.Show(t.Context(), queue.Ref{Queue: "mail", ID: x.Receipt.ID})
		if err != nil || string(shown.Payload) != string(x.Payload) {
			t.Errorf("%s: %+v, %v", x.Receipt.ID, shown, err)
		}
	}
}
