//go:build unix

package kill

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/reexec"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/backup"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func init() { roles["restore and die"] = restoreAndDie }

// restoreAndDie restores args[0] to args[1], and kills itself after args[2]
// filesystem operations.
func restoreAndDie(args []string) error {
	n, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	plan := faultfs.StopAfter(n)
	plan.OnStop = faultfs.KillSelf
	_, err = filestore.Restore(context.Background(), args[0], args[1], storetest.Options(seam.Options{FS: faultfs.Wrap(fsguard.OS(), plan)}), filestore.VerifyOptions{})
	if err == nil {
		fmt.Println("restored")
	}
	return err
}

// A restore that is killed on a real filesystem leaves nothing, a reported
// interruption or a complete store.
func TestKilledRestore(t *testing.T) {
	t.Parallel()
	s, _ := storetest.New(t, storetest.Options(seam.Options{Index: index.TinyConfig}))
	mustEnqueue(t, s, "mail", storetest.Smalls(9)...)
	mustEnqueue(t, s, "mail", small("one"))
	copied := filepath.Join(t.TempDir(), "copy")
	mustDo(t, second(filestore.Of(s).Backup(t.Context(), copied, filestore.BackupOptions{})))
	step := 1
	if !testrun.Exhaustive() || testrun.RaceDetector() {
		step = 9
	}
	found := map[string]int{}
	for n := 1; ; n += step {
		dir := filepath.Join(t.TempDir(), "store")
		lines, err := reexec.Start(t, "restore and die", copied, dir, fmt.Sprint(n)).Rest()
		if err == nil { // the restore needs fewer than n operations
			if len(lines) != 1 || n < 20 {
				t.Fatalf("%d operations, %q", n, lines)
			}
			break
		}
		if reexec.KilledBy(err) != syscall.SIGKILL || len(lines) > 0 {
			t.Fatalf("operation %d: %v, %q", n, err, lines)
		}
		switch _, err := holdfast.Open(t.Context(), dir, nil); {
		case errors.Is(err, holdfast.ErrInterruptedRestore):
			found["interrupted"]++
			root, err := fsguard.OS().OpenRoot(dir)
			mustDo(t, err)
			if backup.RemoveAll(root, disk.RestoringDir) != nil {
				t.Errorf("operation %d: what is left cannot be removed", n)
			}
			mustDo(t, root.Close(), second(filestore.Restore(t.Context(), copied, dir, nil, filestore.VerifyOptions{})))
		case errors.Is(err, queue.ErrNoStore):
			found["nothing"]++
			if found["interrupted"] > 0 {
				t.Errorf("operation %d: nothing is left, but an earlier kill left files", n)
			}
			mustDo(t, second(filestore.Restore(t.Context(), copied, dir, nil, filestore.VerifyOptions{})))
		case err != nil:
			t.Fatalf("operation %d: %v", n, err)
		default:
			found["whole"]++
		}
		storetest.MustVerify(t, dir)
	}
	if found["interrupted"] == 0 || step == 1 && found["whole"] == 0 {
		t.Errorf("found: %v", found)
	}
}
