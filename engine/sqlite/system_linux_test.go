package sqlite

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/mount"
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
