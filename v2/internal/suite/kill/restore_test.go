//go:build unix

package kill

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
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
	backup, err := os.Open(args[0])
	if err != nil {
		return err
	}
	defer backup.Close()
	err = storetest.Restore(context.Background(), backup, args[1], storetest.Options(seam.Options{FS: faultfs.Wrap(fsguard.OS(), plan)}))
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
	mustDo(t, second(transfer.BackupFile(t.Context(), s, copied, transfer.Options{})))
	step := 1
	if !testrun.Exhaustive() || testrun.RaceDetector() {
		step = 19
	}
	found := map[string]int{}
	for n := 1; ; n += step {
		dir := filepath.Join(t.TempDir(), "store")
		lines, err := testrun.StartRole(t, "restore and die", copied, dir, fmt.Sprint(n)).Rest()
		if err == nil { // the restore needs fewer than n operations
			if len(lines) != 1 || n < 20 {
				t.Fatalf("%d operations, %q", n, lines)
			}
			break
		}
		if testrun.KilledBy(err) != syscall.SIGKILL || len(lines) > 0 {
			t.Fatalf("operation %d: %v, %q", n, err, lines)
		}
		pending, err := countPending(t, dir)
		switch {
		case err == nil:
			found["whole"]++
		case errors.Is(err, core.ErrCopying):
			found["interrupted"]++
		case !errors.Is(err, queue.ErrNoStore) && !errors.Is(err, holdfast.ErrInterruptedInit):
			t.Fatalf("operation %d: %v", n, err)
		}
		if err != nil {
			mustDo(t, storetest.Restore(t.Context(), bytes.NewReader(storetest.MustRead(t, copied)), dir, nil))
			pending, err = countPending(t, dir)
		}
		if err != nil || pending != 10 {
			t.Fatalf("operation %d: %d messages, %v", n, pending, err)
		}
		storetest.MustVerify(t, dir)
	}
	if found["interrupted"] == 0 || step == 1 && found["whole"] == 0 {
		t.Errorf("found: %v", found)
	}
}

// countPending also recovers the store, which a kill in the last commit requires.
func countPending(t *testing.T, dir string) (int64, error) {
	s, err := holdfast.Open(t.Context(), dir, nil)
	if err != nil {
		return 0, err
	}
	defer s.Close()
	status, err := s.Status(t.Context(), queue.StatusOptions{})
	if err == nil && !status.Confirmed {
		_, err = s.Recover(t.Context())
	}
	return int64(status.Queues["mail"].Pending), err
}
