//go:build unix

package holdfast_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func TestOtherQueuesWorkBesideADamagedBlock(t *testing.T) {
	ctx := t.Context()
	config := index.Config{BufferBytes: 600, MaxBufferBytes: 1200, BlockBytes: 300, SegmentBytes: 1 << 20, Fanout: 8, StepSegments: 12}
	s, dir := storetest.New(t, storetest.Options(seam.Options{Index: config}))
	storetest.MustEnqueue(t, s, "mail", storetest.Smalls(40)...)
	segment := storetest.StoredIndexOf(t, storetest.StateTextOf(t, dir)).Levels[0].Segments[0].Object
	path := filepath.Join(dir, disk.NamespaceDir, disk.IndexPath(segment))
	whole := storetest.MustRead(t, path)
	id := storetest.Smalls(40)[20].ID
	damaged := slices.Clone(whole)
	damaged[bytes.Index(whole, []byte(`["slot mail `+id+`"`))+3] ^= 1
	mustDo(t, os.WriteFile(path, damaged, 0o600))

	for i := range 30 {
		storetest.MustEnqueue(t, s, "other", storetest.Small(fmt.Sprint("m", i)))
	}
	for range 30 {
		mustDo(t, s.Ack(ctx, storetest.MustClaim(t, s, "other", queue.ClaimOptions{})[0].Receipt))
	}
	storetest.WantError(t, "Show", second(s.Show(ctx, queue.Ref{Queue: "mail", ID: id})), queue.ErrCorrupt, segment)
	health, err := s.Health(ctx, queue.HealthOptions{})
	mustDo(t, err)
	if len(health.Findings) != 1 || health.Findings[0].Code != queue.FindingDamagedIndex {
		t.Fatalf("got findings %+v", health.Findings)
	}
	wantMentions(t, health.Findings[0].Detail, segment)

	mustDo(t, os.WriteFile(path, whole, 0o600))
	health, err = s.Health(ctx, queue.HealthOptions{})
	if err != nil || len(health.Findings) != 0 {
		t.Errorf("after the file was put back: %+v, %v", health.Findings, err)
	}
	mustDo(t, second(s.Load(ctx, "mail", id, queue.LoadOptions{})))
}

func TestRecreatedLockNeedsRecovery(t *testing.T) {
	ctx := t.Context()
	dir, at := storetest.CopyOf(t, storetest.GoodStore(t))
	mustDo(t, holdfast.RecreateLock(ctx, dir, nil))
	if string(storetest.MustRead(t, at(disk.LockFile))) != disk.BlankRecord {
		t.Fatal("an existing lock file was changed")
	}
	running, err := holdfast.Open(ctx, dir, nil)
	mustDo(t, err)
	defer running.Close()

	mustDo(t, os.Remove(at(disk.LockFile)))
	storetest.WantError(t, "Open", second(holdfast.Open(ctx, dir, nil)), holdfast.ErrLockMissing, dir)
	mustDo(t, holdfast.RecreateLock(ctx, dir, nil))
	s, err := holdfast.Open(ctx, dir, nil)
	mustDo(t, err)
	defer s.Close()
	if _, err := s.Enqueue(ctx, "mail", small("d")); !errors.Is(err, holdfast.ErrStaleLock) {
		t.Fatalf("Enqueue before Recover: %v", err)
	}
	mustDo(t, second(s.Recover(ctx)))
	mustDo(t, second(s.Enqueue(ctx, "mail", small("d"))))
	if _, err := running.Enqueue(ctx, "mail", small("e")); !errors.Is(err, queue.ErrReplaced) {
		t.Errorf("Enqueue through the deleted lock file: %v", err)
	}
	storetest.MustVerify(t, dir)
}
