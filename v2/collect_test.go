//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Collect deletes exactly the unreferenced objects and temporary files.
func TestCollect(t *testing.T) {
	_, s, w := simFixture(t, withGarbage)
	before := mustDump(t, s)
	names := objectNames(t, w, crashDir)
	mustBeClean(t, s, garbage, 1)

	want := CollectReport{
		Done: true, Revision: s.session.Cached.State.Revision, Objects: garbage, Bytes: 3 * int64(len(small("m000").Payload)), Temps: 1, TempBytes: int64(len("half")),
		LiveObjects: int64(len(names)) - garbage, Examined: int64(len(names)) + 1, Total: int64(len(names)) + 1, Holds: 2, Kept: []CollectKept{},
	}
	got, err := s.Collect(t.Context(), CollectOptions{})
	want.LiveBytes, want.ReserveBytes, want.FreedBytes = got.LiveBytes, 32<<10, want.Bytes+want.TempBytes
	if fmt.Sprint(got) != fmt.Sprint(want) || err != nil {
		t.Errorf("collect: %+v, %v\nwant %+v", got, err, want)
	}
	mustBeClean(t, s, 0, 0)
	if after := mustDump(t, s); after != before {
		t.Errorf("found\n%swant\n%s", after, before)
	}
	want.Objects, want.Bytes, want.Temps, want.TempBytes, want.FreedBytes = 0, 0, 0, 0, 0
	want.Examined, want.Total = want.LiveObjects, want.LiveObjects
	got, err = s.Collect(t.Context(), CollectOptions{})
	if fmt.Sprint(got) != fmt.Sprint(want) || err != nil {
		t.Errorf("collect again: %+v, %v\nwant %+v", got, err, want)
	}
}

// A dry run works on a read-only handle and predicts the real report.
func TestCollectDryRun(t *testing.T) {
	d, s, w := simFixture(t, withGarbage)
	reader, err := OpenReadOnly(t.Context(), crashDir, crashOptions(d.Process()))
	mustDo(t, err)
	defer reader.Close()
	before := objectNames(t, w, crashDir)
	w.Arm(faultfs.Plan{})
	dry, err := reader.Collect(t.Context(), CollectOptions{DryRun: true})
	mustDo(t, err)
	if after := objectNames(t, w, crashDir); !slices.Equal(after, before) || w.Count(fsguard.OpRemove, fsguard.OpRemoveDir, fsguard.OpWrite, fsguard.OpSyncDir) > 0 {
		t.Errorf("a dry run left %q of %q\n%s", after, before, w.Trace())
	}
	if _, err := reader.Collect(t.Context(), CollectOptions{}); !errors.Is(err, ErrReadOnly) {
		t.Errorf("collect of a store opened read-only: %v", err)
	}
	done, err := s.Collect(t.Context(), CollectOptions{})
	dry.FreedBytes, dry.ReclaimableBytes = dry.ReclaimableBytes, dry.FreedBytes
	if dry.DryRun = false; err != nil || fmt.Sprint(dry) != fmt.Sprint(done) {
		t.Errorf("told %+v\ndone %+v, %v", dry, done, err)
	}
}

func TestCollectRefuses(t *testing.T) {
	_, s, w := simFixture(t, withGarbage)
	for _, n := range []int{-1, maxStepEntries + 1} {
		if _, err := s.Collect(t.Context(), CollectOptions{StepEntries: n}); !errors.Is(err, queue.ErrInvalid) {
			t.Errorf("steps of %d: %v", n, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Collect(ctx, CollectOptions{}); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	mustDo(t, s.Close())
	if _, err := s.Collect(t.Context(), CollectOptions{}); !errors.Is(err, queue.ErrClosed) {
		t.Errorf("closed: %v", err)
	}
	if n := len(removals(w)); n > 0 {
		t.Errorf("%d removals", n)
	}
}

// Collect refuses a store that needs recovery, but resolves an uncertain commit
// of its own handle.
func TestCollectRequiresRecovery(t *testing.T) {
	d, s, w := simFixture(t, withGarbage)
	lock := d.ReadRaw(inCrash(disk.LockFile))
	d.WriteRaw(inCrash(disk.LockFile), disk.EncodeOwner(disk.NewOwner(disk.Token{7}, crashClock.at)))
	for _, dry := range []bool{false, true} {
		if _, err := s.Collect(t.Context(), CollectOptions{DryRun: dry}); !errors.Is(err, ErrStaleLock) {
			t.Errorf("under a dead owner's record, dry %v: %v", dry, err)
		}
	}
	d.WriteRaw(inCrash(disk.LockFile), lock)
	other := openSecond(t, d)

	w.Arm(faultfs.FailMatching(lastSync(), unix.EIO, 1))
	if err := ackOf(s, "m010"); !errors.Is(err, queue.ErrUncertain) {
		t.Fatalf("the commit: %v", err)
	}
	w.Arm(faultfs.Plan{})
	if _, err := other.Collect(t.Context(), CollectOptions{}); !errors.Is(err, ErrStaleLock) {
		t.Errorf("with an uncertain commit: %v", err)
	}
	before := other.session.Cached.State.Revision - 1 // other has read the uncertain commit
	r, err := s.Collect(t.Context(), CollectOptions{})
	if err != nil || r.Revision <= before+1 || r.Objects != garbage {
		t.Errorf("after an uncertain commit at revision %d: %+v, %v", before+1, r, err)
	}
	mustBeClean(t, s, 0, 0)
}

func ackOf(s *Store, id string) error {
	d, err := s.Load(context.Background(), "mail", id, queue.LoadOptions{})
	if err != nil {
		return err
	}
	return s.Ack(context.Background(), d.Receipt)
}

// Deleting needs no space, even if nothing can be written at all.
func TestCollectOnAFullDisk(t *testing.T) {
	d, s, w := simFixture(t, withGarbage)
	s.opts.index.BufferBytes = 100 // make compacting worthwhile
	d.SetFree(0)
	w.Arm(faultfs.FailMatching(func(op fsguard.Op, _ string) bool { return op == fsguard.OpCreate }, unix.ENOSPC, 0))
	r, err := s.Collect(t.Context(), CollectOptions{})
	if err != nil || r.Objects != garbage || !r.OutOfSpace {
		t.Errorf("collect: %+v, %v", r, err)
	}
}
