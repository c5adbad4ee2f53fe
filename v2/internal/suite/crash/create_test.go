//go:build unix

package crash

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

// After a failed fsync of the root, ResumeCreate must redo the work. A second
// fsync alone would not make it durable.
func TestCrashResumeAfterAFailedSync(t *testing.T) {
	run := func(fs fsguard.FS, j *explore.Journal) {
		j.Begin("create", nil)
		syncs := 0
		s, err := holdfast.Create(context.Background(), simDir, storetest.SimOptions(faultfs.Wrap(fs, faultfs.FailMatching(func(op fsguard.Op, path string) bool {
			if op == fsguard.OpSyncDir && path == "." {
				syncs++
				return syncs == 3 // parent, empty root, root with the namespace
			}
			return false
		}, syscall.EIO, 1))))
		if err == nil {
			s.Close()
			return
		}
		if s, err = holdfast.ResumeCreate(context.Background(), simDir, storetest.SimOptions(fs)); err != nil {
			j.Fail("create", err)
			return
		}
		defer s.Close()
		j.Ack("create", nil)
	}
	explore.Explore(t, explore.Scenario{
		Name: "resume", Setup: func(t testing.TB, d *simfs.Disk) { d.MkdirAll("/data") }, Run: run, Check: checkCreated,
	}, sampleImages(explore.Options{MaxImages: 16, AfterCheck: 4}))
}

// A new store needs no recovery after a power loss.
func TestCrashAfterCreateNeedsNoRecovery(t *testing.T) {
	run := func(fs fsguard.FS, j *explore.Journal) {
		j.Begin("create", nil)
		s, err := holdfast.Create(context.Background(), simDir, storetest.SimOptions(fs))
		if err != nil {
			return
		}
		defer s.Close()
		j.Ack("create", nil)
	}
	check := func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
		if _, acked := j.Last("create", explore.Acked); !acked {
			return nil
		}
		s, err := holdfast.Open(context.Background(), simDir, storetest.SimOptions(fs))
		if err != nil {
			return err
		}
		defer s.Close()
		st, err := filestore.Of(s).Inspect(context.Background(), filestore.InspectOptions{})
		if err == nil && !st.Confirmed {
			err = fmt.Errorf("a created store is unconfirmed: %+v", st.Owner)
		}
		return err
	}
	explore.Explore(t, explore.Scenario{
		Name: "create", Setup: func(t testing.TB, d *simfs.Disk) { d.MkdirAll("/data") }, Run: run, Check: check,
	}, sampleImages(explore.Options{MaxImages: 16, AfterCheck: -1}))
}
