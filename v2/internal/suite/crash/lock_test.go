//go:build unix

package crash

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

// After a crash or an error the store lacks its lock file, needs recovery or has
// been recovered. It has all its messages.
func TestCrashRecreateLock(t *testing.T) {
	testrun.NeedFull(t, "explores many crash points")
	t.Parallel()
	intact := scenario.Scenario{Setup: storetest.WithClaims}.Exploration(t)
	sc := explore.Scenario{
		Name: "recreate-lock",
		Setup: func(t testing.TB, d *simfs.Disk) {
			intact.Setup(t, d)
			d.Remove(storetest.InSim(disk.LockFile))
		},
		Run: func(fs fsguard.FS, j *explore.Journal) {
			if err := recreateLock(fs, j); err != nil {
				return
			}
			s, err := holdfast.Open(context.Background(), simDir, storetest.SimOptions(fs))
			if err != nil {
				return
			}
			defer s.Close()
			j.Begin("recover", nil)
			_, _ = s.Recover(context.Background()) // the check accepts either result
		},
		Check: func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
			if err := checkRecreatedLock(fs, j); err != nil {
				return err
			}
			j.Begin("recover", nil)
			return intact.Check(t, fs, j)
		},
	}
	t.Run("crashes", func(t *testing.T) {
		explore.Explore(t, sc, sampleImages(explore.Options{MaxImages: 48, AfterCheck: 6, SecondCrash: 2, Every: 1}))
	})
	t.Run("faults", func(t *testing.T) {
		o := explore.Options{MaxImages: 8, AfterCheck: 2, Nondeterministic: true, Errnos: []syscall.Errno{syscall.EIO, syscall.ENOSPC}}
		explore.ExploreErrors(t, sc, sampleImages(o))
	})
}

func recreateLock(fs fsguard.FS, j *explore.Journal) error {
	err := holdfast.RecreateLock(context.Background(), simDir, storetest.SimOptions(fs))
	if err == nil {
		j.Ack("lock", nil)
	}
	return err
}

// checkRecreatedLock creates the lock file if it is missing, unless a call that
// created it has succeeded. The store must be unconfirmed until a recovery begins.
func checkRecreatedLock(fs fsguard.FS, j *explore.Journal) error {
	ctx := context.Background()
	s, err := holdfast.Open(ctx, simDir, storetest.SimOptions(fs))
	if _, acked := j.Last("lock", explore.Acked); errors.Is(err, holdfast.ErrLockMissing) && !acked {
		if err := recreateLock(fs, j); err != nil {
			return fmt.Errorf("recreating the lock again: %w", err)
		}
		s, err = holdfast.Open(ctx, simDir, storetest.SimOptions(fs))
	}
	if err != nil {
		return fmt.Errorf("open with a recreated lock: %w", err)
	}
	defer s.Close()
	status, err := s.Status(ctx, queue.StatusOptions{})
	if _, begun := j.Last("recover"); status.Confirmed && !begun {
		return errors.New("the store is confirmed without a recovery")
	}
	return err
}
