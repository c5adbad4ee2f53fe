//go:build unix

package crash

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/backup"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/storetest"
)

const (
	crashCopy     = "/data/copy"
	crashRestored = "/data/restored"
)

// setupBackup calls setupBackupSource and backs the store up.
func setupBackup(t testing.TB, d *simfs.Disk) {
	setupBackupSource(t, d)
	s, err := holdfast.OpenReadOnly(t.Context(), simDir, tinyCrashOptions(d.Process()))
	mustDo(t, err)
	defer s.Close()
	mustDo(t, second(filestore.Of(s).Backup(t.Context(), crashCopy, filestore.BackupOptions{})))
}

// setupBackupSource creates a store with segments, a lease and a failed message.
func setupBackupSource(t testing.TB, d *simfs.Disk) {
	d.MkdirAll("/data")
	p := d.Process()
	defer p.Kill()
	s, err := holdfast.Create(t.Context(), simDir, tinyCrashOptions(p))
	mustDo(t, err)
	defer s.Close()
	var ms []queue.Message
	for i := range 8 {
		ms = append(ms, small(fmt.Sprint("m", i)))
	}
	mustDo(t, second(s.EnqueueBatch(t.Context(), "mail", ms)))
	mustDo(t, second(s.Enqueue(t.Context(), "mail", small("alone"))))
	c, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 2, Lease: queue.NoDeadline})
	if err == nil {
		_, err = s.Fail(t.Context(), c.Deliveries[0].Receipt, queue.FailOptions{Cause: "broken"})
	}
	mustDo(t, err)
}

// describeRestored lists a store's messages without their random tokens.
func describeRestored(s *holdfast.Store) (string, error) {
	ctx := context.Background()
	page, err := s.List(ctx, "mail", queue.ListOptions{})
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for _, e := range page.Entries {
		shown, err := s.Show(ctx, "mail", e.ID)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&b, "%s %s %d %q\n", e.ID, e.State, e.Attempts, shown[0].Payload)
	}
	page, err = s.ListFailed(ctx, queue.FailedFilter{}, queue.ListOptions{})
	for _, e := range page.Entries {
		fmt.Fprintf(&b, "failed %s of %d attempts\n", e.FailedName, e.Attempts)
	}
	return b.String(), err
}

// restoredAs describes the result of a restore without faults.
func restoredAs(t testing.TB, setup func(testing.TB, *simfs.Disk), restore func(o *holdfast.Options) error) string {
	t.Helper()
	d := simfs.NewDisk()
	setup(t, d)
	mustDo(t, restore(tinyCrashOptions(d.Process())))
	s, err := holdfast.Open(t.Context(), crashRestored, tinyCrashOptions(d.Process()))
	mustDo(t, err)
	defer s.Close()
	text, err := describeRestored(s)
	if err != nil || !strings.Contains(text, "m1 ") || strings.Contains(text, "processing") || !strings.Contains(text, "failed m0 ") {
		t.Fatalf("restored: %s, %v", text, err)
	}
	return text
}

func restoreOnDisk(o *holdfast.Options) error {
	return second(filestore.Restore(context.Background(), crashCopy, crashRestored, o, filestore.VerifyOptions{Workers: 1}))
}

// noStoreYet reports whether err from Open means that no restore has finished.
func noStoreYet(err error) bool {
	return errors.Is(err, queue.ErrNoStore) || errors.Is(err, holdfast.ErrInterruptedRestore)
}

// checkRestored requires a complete store. If an unacknowledged restore left
// none, it restores again first.
func checkRestored(want string) func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
	return func(t testing.TB, fsys fsguard.FS, j *explore.Journal) error {
		_, acked := j.Last("restore", explore.Acked)
		s, err := holdfast.Open(context.Background(), crashRestored, tinyCrashOptions(fsys))
		switch {
		case noStoreYet(err) && !acked:
			if s, err = restoreAgain(fsys, err); err != nil {
				return fmt.Errorf("restored again: %w", err)
			}
			j.Ack("restore", nil)
		case err != nil:
			return fmt.Errorf("open: %w", err)
		}
		defer s.Close()
		report, err := filestore.Of(s).Verify(context.Background(), filestore.VerifyOptions{})
		_, used := j.Last("probe")
		if err != nil || !report.OK || !report.Confirmed && !used || report.Orphans != 0 && !used || report.Temps != 0 && !used {
			return fmt.Errorf("verify: %+v, %v", report, err)
		}
		if _, err := s.Recover(context.Background()); err != nil {
			return fmt.Errorf("recover: %w", err)
		}
		if got, err := describeRestored(s); err != nil || got != want {
			return fmt.Errorf("found\n%swant\n%s%v", got, want, err)
		}
		return storetest.CheckWritable(s, j)
	}
}

// restoreAgain removes any interrupted restore and repeats it.
func restoreAgain(fsys fsguard.FS, is error) (*holdfast.Store, error) {
	o := tinyCrashOptions(fsys)
	if errors.Is(is, holdfast.ErrInterruptedRestore) {
		if err := restoreOnDisk(o); !errors.Is(err, holdfast.ErrInterruptedRestore) {
			return nil, fmt.Errorf("restore over an interrupted restore: %v", err)
		}
		if _, err := holdfast.Create(context.Background(), crashRestored, o); !errors.Is(err, holdfast.ErrInterruptedRestore) {
			return nil, fmt.Errorf("create over an interrupted restore: %v", err)
		}
		root, err := fsys.OpenRoot(crashRestored)
		if err != nil {
			return nil, err
		}
		defer root.Close()
		if backup.RemoveAll(root, disk.RestoringDir) != nil {
			return nil, errors.New("cannot remove the files of an interrupted restore")
		}
	}
	if err := restoreOnDisk(o); err != nil {
		return nil, err
	}
	return holdfast.Open(context.Background(), crashRestored, tinyCrashOptions(fsys))
}

func restoreScenario(want string) explore.Scenario {
	return explore.Scenario{
		Name: "restore", Setup: setupBackup,
		Run: func(fs fsguard.FS, j *explore.Journal) {
			j.Begin("restore", nil)
			if err := restoreOnDisk(tinyCrashOptions(fs)); err != nil {
				j.Fail("restore", err)
				return
			}
			j.Ack("restore", nil)
		},
		Check: checkRestored(want),
	}
}

// A crash leaves a complete store or none. A successful restore is durable.
func TestCrashRestore(t *testing.T) {
	t.Parallel()
	explore.Explore(t, restoreScenario(restoredAs(t, setupBackup, restoreOnDisk)), backupBounds(explore.Options{MaxImages: 8, AfterCheck: 1}))
}

// TestFaultRestore injects an I/O error at each operation, including reads.
func TestFaultRestore(t *testing.T) {
	t.Parallel()
	s := restoreScenario(restoredAs(t, setupBackup, restoreOnDisk))
	explore.ExploreErrors(t, s, backupBounds(explore.Options{MaxImages: 1, AfterCheck: -1, Nondeterministic: true, Errnos: []syscall.Errno{syscall.EIO}}))
}

// backupBounds reduces an exploration, because most of its operations are alike.
func backupBounds(o explore.Options) explore.Options {
	if !testrun.Exhaustive() {
		o.MaxImages, o.AfterCheck = min(o.MaxImages, 4), -1
	}
	o = sampleImages(o)
	if testing.Short() || testrun.RaceDetector() {
		o.Every = 11
	}
	return o
}

func backupScenario(want string) explore.Scenario {
	return explore.Scenario{
		Name: "backup", Setup: setupBackupSource,
		Run: func(fs fsguard.FS, j *explore.Journal) {
			s, err := holdfast.OpenReadOnly(context.Background(), simDir, tinyCrashOptions(fs))
			if err != nil {
				return
			}
			defer s.Close()
			j.Begin("backup", nil)
			if _, err := filestore.Of(s).Backup(context.Background(), crashCopy, filestore.BackupOptions{}); err != nil {
				j.Fail("backup", err)
				return
			}
			j.Ack("backup", nil)
		},
		Check: func(t testing.TB, fsys fsguard.FS, j *explore.Journal) error {
			s, err := holdfast.Open(context.Background(), simDir, tinyCrashOptions(fsys))
			if err != nil {
				return fmt.Errorf("the copied store: %w", err)
			}
			defer s.Close()
			if report, err := filestore.Of(s).Verify(context.Background(), filestore.VerifyOptions{}); err != nil || !report.OK || !report.Confirmed {
				return fmt.Errorf("the copied store: %+v, %v", report, err)
			}
			if _, again := j.Last("restored", explore.Acked); again {
				return nil
			}
			_, acked := j.Last("backup", explore.Acked)
			err = restoreOnDisk(tinyCrashOptions(fsys))
			var bad *filestore.BackupError
			switch {
			case err == nil:
			case acked:
				return fmt.Errorf("restoring a whole copy: %w", err)
			case errors.Is(err, fs.ErrNotExist), errors.As(err, &bad) && bad.Entry == disk.ManifestFile:
				return nil // correctly reported as missing or incomplete
			default:
				return fmt.Errorf("restoring a part of a copy: %w", err)
			}
			r, err := holdfast.OpenReadOnly(context.Background(), crashRestored, tinyCrashOptions(fsys))
			if err != nil {
				return err
			}
			defer r.Close()
			if got, err := describeRestored(r); err != nil || got != want {
				return fmt.Errorf("restored\n%swant\n%s%v", got, want, err)
			}
			j.Ack("restored", nil)
			return nil
		},
	}
}

// After a crash the store is intact, and the backup is complete or has no
// manifest. A successful backup is durable.
func TestCrashBackup(t *testing.T) {
	t.Parallel()
	explore.Explore(t, backupScenario(restoredAs(t, setupBackup, restoreOnDisk)), backupBounds(explore.Options{MaxImages: 8, AfterCheck: -1}))
}

// TestFaultBackup injects an I/O error at each operation.
func TestFaultBackup(t *testing.T) {
	t.Parallel()
	s := backupScenario(restoredAs(t, setupBackup, restoreOnDisk))
	explore.ExploreErrors(t, s, backupBounds(explore.Options{MaxImages: 1, AfterCheck: -1, Nondeterministic: true, Errnos: []syscall.Errno{syscall.EIO}}))
}

// An I/O error is not reported as a bad backup.
func TestRestoreReadError(t *testing.T) {
	d := simfs.NewDisk()
	setupBackup(t, d)
	for _, op := range []fsguard.Op{fsguard.OpRead, fsguard.OpOpen, fsguard.OpOpenDir} {
		w := faultfs.Wrap(d.Process(), faultfs.FailMatching(func(o fsguard.Op, path string) bool {
			return o == op && strings.Contains(path, disk.ObjectsDir)
		}, syscall.EIO, 1))
		err := restoreOnDisk(tinyCrashOptions(w))
		if !errors.Is(err, syscall.EIO) || errors.Is(err, holdfast.ErrBackup) {
			t.Errorf("EIO at %s: %v", op, err)
		}
		if d.Exists(crashRestored) {
			t.Errorf("EIO at %s: files were left behind", op)
		}
		if open := w.Open(); len(open) > 0 {
			t.Errorf("left open: %q", open)
		}
	}
}

// An error before the commit point leaves nothing, not even the directory. A
// later error leaves a complete store.
func TestRestoreThatFailsLeavesNothing(t *testing.T) {
	t.Parallel()
	copied := simfs.NewDisk()
	setupBackup(t, copied)
	for name, plan := range map[string]func(n int, err error) faultfs.Plan{"before": faultfs.FailAt, "after": faultfs.FailAfter} {
		failed, whole := 0, 0
		for n := 1; ; n++ {
			d := copied.Clone()
			w := faultfs.Wrap(d.Process(), plan(n, syscall.EIO))
			err := restoreOnDisk(tinyCrashOptions(w))
			if !w.Fired() {
				mustDo(t, err)
				break
			}
			if err == nil {
				continue // the operation was not essential
			}
			if failed++; !d.Exists(crashRestored) || strings.HasPrefix(err.Error(), "mkdir restored:") && name == "after" { // Restore cannot know that it created it
				continue
			}
			s, no := holdfast.Open(t.Context(), crashRestored, tinyCrashOptions(d.Process()))
			if no != nil {
				t.Errorf("EIO %s operation %d, %v, leaves %v\n%s", name, n, err, no, w.Trace())
				continue
			}
			whole++
			mustDo(t, s.Close())
		}
		if failed < 30 || whole > 2 {
			t.Errorf("EIO %s an operation: %d failures, %d left a store", name, failed, whole)
		}
	}
}

// tinyCrashOptions is crashOptions with thresholds that put records in segments.
func tinyCrashOptions(fsys fsguard.FS) *holdfast.Options {
	o := storetest.SimOptions(fsys)
	storetest.Seams(o).Index = index.TinyConfig
	return o
}
