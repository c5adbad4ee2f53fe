//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/backup"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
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
	_, err = Restore(context.Background(), args[0], args[1], &Options{fs: faultfs.Wrap(fsguard.OS(), plan)}, RestoreOptions{})
	if err == nil {
		fmt.Println("restored")
	}
	return err
}

// A restore that is killed on a real filesystem leaves nothing, a reported
// interruption or a complete store.
func TestKilledRestore(t *testing.T) {
	t.Parallel()
	s, _ := newTestStore(t, &Options{index: index.TinyConfig})
	mustEnqueue(t, s, "mail", smalls(9)...)
	mustEnqueue(t, s, "mail", small("one"))
	copied := filepath.Join(t.TempDir(), "copy")
	mustDo(t, second(s.Backup(t.Context(), copied, BackupOptions{})))
	step := 1
	if !testrun.Exhaustive() || raceDetector() {
		step = 9
	}
	found := map[string]int{}
	for n := 1; ; n += step {
		dir := filepath.Join(t.TempDir(), "store")
		lines, err := start(t, "restore and die", copied, dir, fmt.Sprint(n)).Rest()
		if err == nil { // the restore needs fewer than n operations
			if len(lines) != 1 || n < 20 {
				t.Fatalf("%d operations, %q", n, lines)
			}
			break
		}
		if killedBy(err) != syscall.SIGKILL || len(lines) > 0 {
			t.Fatalf("operation %d: %v, %q", n, err, lines)
		}
		switch _, err := Open(t.Context(), dir, nil); {
		case errors.Is(err, ErrInterruptedRestore):
			found["interrupted"]++
			root, err := fsguard.OS().OpenRoot(dir)
			mustDo(t, err)
			if backup.RemoveAll(root, disk.RestoringDir) != nil {
				t.Errorf("operation %d: what is left cannot be removed", n)
			}
			mustDo(t, root.Close(), second(Restore(t.Context(), copied, dir, nil, RestoreOptions{})))
		case errors.Is(err, ErrNoStore):
			found["nothing"]++
			if found["interrupted"] > 0 {
				t.Errorf("operation %d: nothing is left, but an earlier kill left files", n)
			}
			mustDo(t, second(Restore(t.Context(), copied, dir, nil, RestoreOptions{})))
		case err != nil:
			t.Fatalf("operation %d: %v", n, err)
		default:
			found["whole"]++
		}
		mustVerify(t, dir)
	}
	if found["interrupted"] == 0 || step == 1 && found["whole"] == 0 {
		t.Errorf("found: %v", found)
	}
}
