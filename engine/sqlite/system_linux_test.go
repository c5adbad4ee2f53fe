package sqlite

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

func TestFullDisk(t *testing.T) {
	mount.Need(t)
	if !mount.Isolate(t) {
		return
	}
	tmpfs := mount.Tmpfs
	tmpfs.Options = "size=16m"
	for _, k := range []mount.Kind{tmpfs, mount.Ext4.Sized(24 << 20)} {
		for _, by := range []string{"messages", "another file"} {
			t.Run(k.Name+" filled by "+by, func(t *testing.T) {
				mount.NeedKind(t, k)
				ctx, dir := t.Context(), mount.NewWorkspace(t).Mount(k).Dir
				s := openStore(t, filepath.Join(dir, "queue.db"), nil)
				filler, accepted := filepath.Join(dir, "filler"), 100
				must(t, errOf(s.EnqueueBatch(ctx, "q", slices.Repeat([]queue.Message{sized(512)}, accepted))))
				if by == "another file" {
					wantError(t, os.WriteFile(filler, make([]byte, 24<<20), 0o600), syscall.ENOSPC)
				}
				for size := 1 << 20; size >= 16; {
					if _, err := s.Enqueue(ctx, "q", sized(size)); err == nil {
						accepted++
					} else {
						wantError(t, err, queue.ErrFull)
						size /= 4
					}
				}
				user := map[string]string{"messages": "pending", "another file": "other files"}[by]
				if text := wantHealth(t, s, "problem low_space"); !strings.Contains(text, "MiB of "+user) {
					t.Errorf("%q is not named as a large use: %s", user, text)
				}
				if by == "messages" {
					must(t, s.Close())
					s = openStore(t, s.db.path, nil)
				} else {
					// The log may hold pages for which the database file has no space.
					must(t, os.Truncate(filler, 0))
				}
				for range accepted {
					must(t, claimAndAck(ctx, s))
				}
				wantError(t, claimAndAck(ctx, s), errEmpty)
				must(t, s.add("fits-again"))
				must(t, s.Verify(ctx))
				if by == "messages" {
					wantHealth(t, s) // the file is as large as before, but its pages are free
				}
			})
		}
	}
}

// A reader makes the log fill the disk. The database file must still be able to
// take the pages that only the log has, or nothing could ever be committed again.
func TestLongReaderFillsTheDisk(t *testing.T) {
	testrun.NeedFull(t, "fills a filesystem")
	mount.Need(t)
	if !mount.Isolate(t) {
		return
	}
	tmpfs := mount.Tmpfs
	tmpfs.Options = "size=20m"
	ctx, dir := t.Context(), mount.NewWorkspace(t).Mount(tmpfs).Dir
	s := openStore(t, filepath.Join(dir, "queue.db"), nil)
	// A reader that starts on an empty log allows no checkpoint at all.
	execSQL(t, s.db.path, "PRAGMA wal_checkpoint(TRUNCATE)")
	end := startReader(t, s)
	must(t, errOf(s.Enqueue(ctx, "kept", sized(3<<20))))
	wantRefusal := func(err error) {
		t.Helper()
		wantError(t, err, queue.ErrFull)
		if !strings.Contains(err.Error(), "long reader") {
			t.Fatalf("the error does not name the reader: %v", err)
		}
	}
	var err error
	for err == nil {
		err = cycle(ctx, s, sized(256<<10))
	}
	wantRefusal(err)
	wantRefusal(errOf(s.Enqueue(ctx, "q", sized(15<<20))))

	// Commits that add no pages go on for longer.
	for err = nil; err == nil; {
		err = cmp.Or(s.Pause(ctx, "q", queue.PauseOptions{}), s.Resume(ctx, "q", queue.ResumeOptions{}))
	}
	wantRefusal(err)
	h, err := s.Health(ctx, queue.HealthOptions{})
	must(t, err)
	if len(h.Findings) != 2 || h.Severity() != queue.Problem {
		t.Fatalf("got %+v, want low_space and long_reader", h.Findings)
	}
	for _, f := range h.Findings {
		if !strings.Contains(f.Detail, "long reader") || !strings.HasPrefix(f.Remedy, endReader) || strings.Contains(f.Remedy, "enlarge") {
			t.Errorf("got %+v, want only the advice to end the reader", f)
		}
	}

	end()
	commitUntilShrunk(t, s)
	must(t, s.Verify(ctx))
}

// A write that fails leaves the log's file longer.
func TestOversizedEnqueueLeavesRoomForACheckpoint(t *testing.T) {
	testrun.NeedFull(t, "fills a second disk")
	mount.Need(t)
	if !mount.Isolate(t) {
		return
	}
	tmpfs := mount.Tmpfs
	tmpfs.Options = "size=10m"
	ctx, dir := t.Context(), mount.NewWorkspace(t).Mount(tmpfs).Dir
	s := openStore(t, filepath.Join(dir, "queue.db"), nil)
	must(t, errOf(s.Enqueue(ctx, "q", sized(256<<10))))
	wantError(t, errOf(s.Enqueue(ctx, "q", sized(12<<20))), queue.ErrFull)
	commitUntilShrunk(t, s)
}

func TestLogEvents(t *testing.T) {
	s := newStore(t, nil)
	events, err := watchLog(s.db.log.path)
	must(t, err)
	defer events.close()

	must(t, os.WriteFile(s.db.path+".log", []byte("unrelated"), 0o600))
	wantIDs(t, s)
	if written, err := events.wait(20 * time.Millisecond); written || err != nil {
		t.Fatalf("got %v, %v without a commit", written, err)
	}
	must(t, s.add("a"))
	if written, err := events.wait(time.Minute); !written || err != nil {
		t.Fatalf("got %v, %v after a commit", written, err)
	}
}

func TestDeletedLogIsNoticed(t *testing.T) {
	s := openStore(t, newPath(t), nil)
	must(t, s.add("a"))
	must(t, os.Remove(s.db.path+"-wal"))
	wantError(t, s.add("b"), queue.ErrReplaced)
	must(t, s.Close())
	wantIDs(t, openStore(t, s.db.path, nil), "a")
}
