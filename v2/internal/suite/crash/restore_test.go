//go:build unix

package crash

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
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
	mustDo(t, second(transfer.BackupFile(t.Context(), s, crashCopy, transfer.Options{})))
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
		_, err = s.Fail(t.Context(), c.Deliveries[0].Receipt, queue.FailOptions{Error: "broken"})
	}
	mustDo(t, err)
}

// describeRestored lists a store's messages without their random tokens.
func describeRestored(s *holdfast.Store) (string, error) {
	ctx := context.Background()
	page, err := s.List(ctx, "mail", queue.ListOptions{State: queue.Live})
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for _, e := range page.Entries {
		shown, err := s.Show(ctx, e.Ref())
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&b, "%s %s %d %q\n", e.ID, e.State, e.Attempts, shown.Payload)
	}
	page, err = s.List(ctx, "", queue.ListOptions{Namespace: new("")})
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
	dir, err := storetest.Seams(o).FS.OpenRoot(path.Dir(crashCopy))
	if err != nil {
		return err
	}
	defer dir.Close()
	backup, err := dir.Open(path.Base(crashCopy))
	if err != nil {
		return err
	}
	defer backup.Close()
	return storetest.Restore(context.Background(), io.NewSectionReader(backup, 0, math.MaxInt64), crashRestored, o)
}

// openRestored opens the restored store if it is usable.
func openRestored(fsys fsguard.FS) (*holdfast.Store, error) {
	s, err := holdfast.Open(context.Background(), crashRestored, tinyCrashOptions(fsys))
	if err != nil {
		return nil, err
	}
	if _, err := s.Status(context.Background(), queue.StatusOptions{}); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// unfinished reports whether err from openRestored means that no restore has finished.
func unfinished(err error) bool {
	return errors.Is(err, queue.ErrNoStore) || errors.Is(err, holdfast.ErrInterruptedInit) || errors.Is(err, core.ErrCopying)
}

// A filler restores or salvages into the directory crashRestored.
type filler func(fsguard.FS, *explore.Journal) error

func fromBackup(fsys fsguard.FS, _ *explore.Journal) error {
	return restoreOnDisk(tinyCrashOptions(fsys))
}

// checkRestored requires a complete store. If an unacknowledged restore left
// none, it restores again first.
func checkRestored(want string, restore filler) func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
	return func(t testing.TB, fsys fsguard.FS, j *explore.Journal) error {
		_, acked := j.Last("restore", explore.Acked)
		s, err := openRestored(fsys)
		if unfinished(err) && !acked {
			if err := restore(fsys, j); err != nil {
				return fmt.Errorf("restored again: %w", err)
			}
			j.Ack("restore", nil)
			s, err = openRestored(fsys)
		}
		if err != nil {
			return fmt.Errorf("open: %w", err)
		}
		defer s.Close()
		if _, err := s.Recover(context.Background()); err != nil {
			return fmt.Errorf("recover: %w", err)
		}
		if report, err := filestore.Of(s).Verify(context.Background(), filestore.VerifyOptions{}); err != nil || !report.OK {
			return fmt.Errorf("verify: %+v, %v", report, err)
		}
		if got, err := describeRestored(s); err != nil || got != want {
			return fmt.Errorf("found\n%swant\n%s%v", got, want, err)
		}
		return storetest.CheckWritable(s, j)
	}
}

func restoreScenario(want string, restore filler) explore.Scenario {
	return explore.Scenario{
		Name: "restore", Setup: setupBackup,
		Run: func(fs fsguard.FS, j *explore.Journal) {
			j.Begin("restore", nil)
			if err := restore(fs, j); err != nil {
				j.Fail("restore", err)
				return
			}
			j.Ack("restore", nil)
		},
		Check: checkRestored(want, restore),
	}
}

// A crash leaves a complete store or no usable one. A successful restore is durable.
func TestCrashRestore(t *testing.T) {
	t.Parallel()
	explore.Explore(t, restoreScenario(restoredAs(t, setupBackup, restoreOnDisk), fromBackup), backupBounds(explore.Options{MaxImages: 8, AfterCheck: 1}))
}

// TestFaultRestore injects an I/O error at each operation, including reads.
func TestFaultRestore(t *testing.T) {
	testrun.NeedFull(t, "injects many faults")
	t.Parallel()
	s := restoreScenario(restoredAs(t, setupBackup, restoreOnDisk), fromBackup)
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
	if !testrun.Full() {
		o.Every = max(o.Every, 47)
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
			if _, err := transfer.BackupFile(context.Background(), s, crashCopy, transfer.Options{}); err != nil {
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
			switch {
			case err == nil:
			case acked:
				return fmt.Errorf("restoring a whole copy: %w", err)
			case errors.Is(err, fs.ErrNotExist):
				return second(transfer.BackupFile(context.Background(), s, crashCopy, transfer.Options{}))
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

// After a crash the store is intact, and the backup is complete, or missing
// and can be repeated. A successful backup is durable.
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

// tinyCrashOptions has thresholds that put records in segments.
func tinyCrashOptions(fsys fsguard.FS) *holdfast.Options {
	o := storetest.SimOptions(fsys)
	storetest.Seams(o).Index = index.TinyConfig
	return o
}
