//go:build unix

package crash

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

// Directories that RecoverDir has reported are durable. After a crash or an error,
// a writer may use those that it finds, and the store never becomes corrupt.
func TestCrashRecreateDirectories(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	sc := explore.Scenario{
		Name: "recreate-directories",
		Setup: func(t testing.TB, d *simfs.Disk) {
			scenario.Scenario{}.Create(t, d)
			d.Remove(storetest.InSim(disk.ObjectsDir))
			d.Remove(storetest.InSim(disk.HoldersDir))
		},
		Run: func(fs fsguard.FS, j *explore.Journal) {
			if _, err := holdfast.RecoverDir(ctx, simDir, storetest.SimOptions(fs)); err == nil {
				j.Ack("recover", nil)
			}
		},
		Check: func(_ testing.TB, fs fsguard.FS, j *explore.Journal) error {
			err := enqueueAndVerify(fs)
			if _, acked := j.Last("recover", explore.Acked); acked || !errors.Is(err, holdfast.ErrDirMissing) {
				return err
			}
			if _, err := holdfast.RecoverDir(ctx, simDir, storetest.SimOptions(fs)); err != nil {
				return fmt.Errorf("recovering again: %w", err)
			}
			return enqueueAndVerify(fs)
		},
	}
	t.Run("crashes", func(t *testing.T) {
		explore.Explore(t, sc, sampleImages(explore.Options{MaxImages: 8, AfterCheck: 8, SecondCrash: 3, Every: 1}))
	})
	t.Run("faults", func(t *testing.T) {
		o := explore.Options{MaxImages: 4, AfterCheck: 2, Nondeterministic: true, Errnos: []syscall.Errno{syscall.EIO, syscall.ENOSPC}}
		explore.ExploreErrors(t, sc, sampleImages(o))
	})
}

// No object may be written into a directory that a power loss can still remove.
func TestUnsyncedObjectsDirectoryNeedsRecovery(t *testing.T) {
	d := simfs.NewDisk()
	scenario.Scenario{}.Create(t, d)
	d.Remove(storetest.InSim(disk.ObjectsDir))
	p := d.Process()
	killed := faultfs.Wrap(p, storetest.Watch(func(op fsguard.Op, _ string) {
		if op == fsguard.OpSyncDir && d.Exists(storetest.InSim(disk.ObjectsDir)) {
			p.Kill()
		}
	}))
	if _, err := holdfast.RecoverDir(t.Context(), simDir, storetest.SimOptions(killed)); err == nil {
		t.Fatal("the process was not killed")
	}
	s, err := holdfast.Open(t.Context(), simDir, storetest.SimOptions(d.Process()))
	storetest.Must(t, err)
	defer s.Close()
	if _, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte("1")}); !errors.Is(err, holdfast.ErrStaleLock) {
		t.Errorf("got %v, want ErrStaleLock", err)
	}
}

// enqueueAndVerify recovers only a stale lock, as an unattended producer does.
func enqueueAndVerify(fs fsguard.FS) error {
	ctx := context.Background()
	o := storetest.SimOptions(fs)
	o.OnDeadOwner = holdfast.AutoRecover
	s, err := holdfast.Open(ctx, simDir, o)
	if err != nil {
		return err
	}
	defer s.Close()
	if _, err := s.Enqueue(ctx, "mail", queue.Message{Payload: []byte("1")}); err != nil {
		return err
	}
	return s.Verify(ctx)
}
