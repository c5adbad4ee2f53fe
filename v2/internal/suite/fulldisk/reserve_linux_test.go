package fulldisk

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func init() {
	roles["die at the rename of a recovery"] = func(args []string) error {
		fsys := faultfs.Wrap(fsguard.OS(), storetest.Watch(func(op fsguard.Op, path string) {
			if storetest.IsCommitPoint(op, path) {
				faultfs.KillSelf()
			}
		}))
		s, err := holdfast.Open(context.Background(), args[0], storetest.Options(seam.Options{FS: fsys}))
		if err != nil {
			return err
		}
		return second(s.Recover(context.Background()))
	}
}

// A store recovers, drains and collects on a filesystem without free blocks or
// inodes, although another program takes whatever is free between two calls.
func TestExhaustedFilesystem(t *testing.T) {
	testrun.NeedFull(t, "mounts filesystems")
	tmpfs, ext4 := mount.Tmpfs, mount.Ext4.Sized(32<<20)
	tmpfs.Options = "size=16m,nr_inodes=512,mode=755"
	ext4.Make = slices.Concat(ext4.Make, []string{"-N", "512"})
	storetest.OnFilesystems(t, []mount.Kind{tmpfs, ext4, mount.XFS}, func(t *testing.T, k mount.Kind) {
		root := mount.NewWorkspace(t).Mount(k).Dir
		for _, resource := range []string{"blocks", "inodes", "both"} {
			if resource == "inodes" && k.Type == "xfs" {
				continue // XFS allocates inodes from free blocks
			}
			for _, keyed := range storetest.SampleOf([]bool{true, false}) {
				t.Run(fmt.Sprintf("%s,keyed=%v", resource, keyed), func(t *testing.T) {
					dir, err := os.MkdirTemp(root, "")
					mustDo(t, err)
					defer os.RemoveAll(dir)
					drainExhausted(t, filepath.Join(dir, "store"), keyed, exhauster(t, dir, resource))
				})
			}
		}
	})
}

// exhauster returns a function that uses up a resource of dir's filesystem.
func exhauster(t *testing.T, dir, resource string) func() {
	filler, err := os.Create(filepath.Join(dir, "filler"))
	mustDo(t, err)
	t.Cleanup(func() { filler.Close() })
	return func() {
		if resource != "inodes" {
			allocateAll(t, filler)
		}
		for resource != "blocks" {
			f, err := os.CreateTemp(dir, "")
			if disk.IsFull(err) {
				return
			}
			mustDo(t, err, f.Close())
		}
	}
}

func drainExhausted(t *testing.T, dir string, keyed bool, exhaust func()) {
	ctx := t.Context()
	s, err := holdfast.Create(ctx, dir, &holdfast.Options{MinFreeBytes: -1})
	mustDo(t, err)
	defer s.Close()
	messages := storetest.Smalls(2000)
	for i := range messages {
		if keyed {
			messages[i].Key = messages[i].ID
		}
	}
	mustEnqueue(t, s, "mail", messages...)
	mustDo(t, s.Pause(ctx, "mail", queue.PauseOptions{}), storetest.LeaveDeadOwner(dir))
	exhaust()
	for range 2 * disk.ReserveFiles {
		if _, err := testrun.StartRole(t, "die at the rename of a recovery", dir).Rest(); testrun.KilledBy(err) != syscall.SIGKILL {
			t.Fatalf("recovery did not reach its rename: %v", err)
		}
	}
	exhaust()
	mustDo(t, second(s.Recover(ctx)), s.Resume(ctx, "mail", queue.ResumeOptions{}))

	// Each batch has a new worker process, which needs a new holder file.
	for range len(messages) / 200 {
		o := storetest.Options(seam.Options{Holders: &liveness.Registry{}})
		defer storetest.Seams(o).Holders.CloseAll()
		worker, err := holdfast.Open(ctx, dir, o)
		mustDo(t, err)
		exhaust()
		var acks []queue.Change
		for _, d := range mustClaim(t, worker, "mail", queue.ClaimOptions{Max: 200}) {
			acks = append(acks, queue.AckChange{Receipt: d.Receipt})
		}
		exhaust()
		mustDo(t, second(worker.Update(ctx, acks...)), worker.Close())
		storetest.Seams(o).Holders.CloseAll()
	}
	exhaust()
	mustDo(t, second(filestore.Of(s).Collect(ctx, filestore.CollectOptions{})))
	status, err := filestore.Of(s).Inspect(ctx, filestore.InspectOptions{Orphans: true})
	if err != nil || status.Orphans != 0 || status.Queues["mail"].Counters.Completed != uint64(len(messages)) {
		t.Errorf("Status = %+v, %v; want every message completed and collected", status, err)
	}
	storetest.MustVerify(t, dir)
}

// Draining and collecting empties a filesystem without free blocks or inodes,
// although the tombstones do not fit into the reserve.
func TestDrainAndCollectExhaustedFilesystem(t *testing.T) {
	n, _ := strconv.Atoi(os.Getenv("HOLDFAST_DRAIN_MESSAGES"))
	if n == 0 {
		t.Skip("run by make evidence, which sets HOLDFAST_DRAIN_MESSAGES")
	}
	ext4 := mount.Ext4.Sized(int64(n) * 20 << 10)
	ext4.Make = slices.Concat(ext4.Make, []string{"-N", "20000"})
	storetest.OnFilesystems(t, []mount.Kind{ext4}, func(t *testing.T, k mount.Kind) {
		root := mount.NewWorkspace(t).Mount(k).Dir
		o := storetest.Options(seam.Options{Holders: &liveness.Registry{}})
		defer storetest.Seams(o).Holders.CloseAll()
		s, err := holdfast.Create(t.Context(), filepath.Join(root, "store"), o)
		mustDo(t, err)
		defer s.Close()
		drainInRandomOrder(t, s, n, 1000, exhauster(t, root, "both"))
	})
}
