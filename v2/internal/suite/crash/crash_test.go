//go:build unix

package crash

import (
	"context"
	"errors"
	"os"
	"slices"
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
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

// replaying reports whether CRASHTEST_REPLAY selects a single crash point.
func replaying() bool { return os.Getenv("CRASHTEST_REPLAY") != "" }

// sampleImages samples the points and the disk images of an exploration, unless
// the run is exhaustive.
func sampleImages(o explore.Options) explore.Options {
	if !testrun.Exhaustive() {
		o.MaxImages, o.AfterCheck, o.SecondCrash = min(o.MaxImages, 4), min(o.AfterCheck, 1), 0
	}
	return samplePoints(o)
}

// samplePoints samples the points of an exploration, unless the run is
// exhaustive. It takes every o.Every-th point, by default every eleventh.
// Strides are prime so that a sample includes each kind of fault.
func samplePoints(o explore.Options) explore.Options {
	switch {
	case testrun.Exhaustive():
		o.Every = 1
	case testrun.RaceDetector():
		o.Every = max(o.Every, 23)
	case o.Every == 0:
		o.Every = 11
	}
	return o
}

// representative reports whether c stands for one shape of commit. All
// transitions share the commit code, so sampled runs concentrate on these.
func representative(c scenario.Scenario) bool {
	return slices.Contains([]string{"enqueue", "ack", "recover", "index-compact"}, c.Name)
}

// explored returns every scenario, or a sample under the race detector.
func explored() []scenario.Scenario {
	return slices.DeleteFunc(slices.Clone(scenario.All), func(c scenario.Scenario) bool {
		return testrun.RaceDetector() && !representative(c)
	})
}

// manyObjects reports whether c touches so many files that it needs lower
// bounds.
func manyObjects(c scenario.Scenario) bool { return c.Flushes() || c.Collects }

// TestCrash simulates SIGKILL and power loss around each operation of each
// scenario.
func TestCrash(t *testing.T) {
	for _, c := range explored() {
		t.Run(c.Name, func(t *testing.T) {
			if !representative(c) {
				testrun.Sample(t, 4)
			}
			t.Parallel()
			o := explore.Options{MaxImages: 200, AfterCheck: 3}
			if !testrun.Exhaustive() && !representative(c) {
				o.AfterCheck = -1
			}
			if manyObjects(c) {
				o.MaxImages = 48
			}
			if c.Name == "enqueue" {
				o.Every = 1
			}
			explore.Explore(t, c.Exploration(t), sampleImages(o))
		})
	}
}

// A confirmed read after a crash must survive a later power loss, even if the
// reader commits nothing.
func TestCrashThenRead(t *testing.T) {
	for _, c := range scenario.All {
		switch c.Name {
		case "enqueue", "ack":
			c.Quiet = true
			t.Run(c.Name, func(t *testing.T) {
				t.Parallel()
				explore.Explore(t, c.Exploration(t), samplePoints(explore.Options{MaxImages: 4, AfterCheck: 16}))
			})
		}
	}
}

// TestFault fails each operation, including reads, before and after it takes
// effect. The process survives and retries.
func TestFault(t *testing.T) {
	for _, c := range explored() {
		if !testrun.Exhaustive() && !representative(c) {
			continue
		}
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			o := explore.Options{MaxImages: 2, AfterCheck: -1, Nondeterministic: true, Every: 41}
			switch {
			case testrun.RaceDetector():
				o.Errnos = []syscall.Errno{syscall.EIO}
				o.MaxImages = 1
			case manyObjects(c):
				o.Errnos = []syscall.Errno{syscall.EIO}
				o.Every = 7
				o.MaxImages = 1
			case testrun.Exhaustive() && (c.Name == "enqueue" || c.Name == "recover"):
				o.Errnos = explore.EveryErrno // no code depends on the rarer errnos
			}
			explore.ExploreErrors(t, c.Exploration(t), samplePoints(o))
		})
	}
}

// The process exits after an uncertain commit, and the next one resolves it.
func TestFaultThenExit(t *testing.T) {
	for _, c := range scenario.All {
		switch c.Name {
		case "enqueue", "claim", "ack", "recover", "index-compact":
			if testrun.RaceDetector() || !testrun.Exhaustive() && c.Name != "ack" {
				continue
			}
			c.Leave = true
			t.Run(c.Name, func(t *testing.T) {
				t.Parallel()
				o := explore.Options{MaxImages: 2, AfterCheck: 2, Nondeterministic: true, Errnos: []syscall.Errno{syscall.EIO, syscall.ENOSPC}}
				if manyObjects(c) {
					o.Errnos = o.Errnos[:1]
				}
				c.Quiet = true
				explore.ExploreErrors(t, c.Exploration(t), samplePoints(o))
			})
		}
	}
}

// A crash in Create leaves no store, a complete store, or one that ResumeCreate
// can finish.
func TestCrashCreate(t *testing.T) {
	create := func(fs fsguard.FS, j *explore.Journal) {
		j.Begin("create", nil)
		s, err := holdfast.Create(context.Background(), simDir, storetest.SimOptions(fs))
		if err != nil {
			j.Fail("create", err)
			return
		}
		defer s.Close()
		j.Ack("create", nil)
	}
	setup := func(t testing.TB, d *simfs.Disk) { d.MkdirAll("/data") }
	interrupted := func(stop int) func(t testing.TB, d *simfs.Disk) {
		return func(t testing.TB, d *simfs.Disk) {
			setup(t, d)
			p := d.Process()
			_, err := holdfast.Create(context.Background(), simDir, storetest.SimOptions(faultfs.Wrap(p, faultfs.StopAfter(stop))))
			if err == nil {
				t.Fatal("the creation was not interrupted")
			}
			p.Kill()
		}
	}
	resume := func(fs fsguard.FS, j *explore.Journal) {
		j.Begin("create", nil)
		s, err := holdfast.ResumeCreate(context.Background(), simDir, storetest.SimOptions(fs))
		if err != nil {
			j.Fail("create", err)
			return
		}
		defer s.Close()
		j.Ack("create", nil)
	}
	for _, sc := range []explore.Scenario{
		{Name: "create", Setup: setup, Run: create, Check: checkCreated},
		{Name: "resume", Setup: interrupted(12), Run: resume, Check: checkCreated},
	} {
		t.Run(sc.Name, func(t *testing.T) {
			t.Parallel()
			explore.Explore(t, sc, sampleImages(explore.Options{MaxImages: 48, AfterCheck: 6, SecondCrash: 2}))
		})
		t.Run(sc.Name+"-faults", func(t *testing.T) {
			t.Parallel()
			if testrun.RaceDetector() {
				t.Skip("single goroutine: runs without the race detector")
			}
			explore.ExploreErrors(t, sc, sampleImages(explore.Options{MaxImages: 4, AfterCheck: -1, Nondeterministic: true, Every: storetest.Sized(41, 11)}))
		})
	}
}

// Read errors must not make ResumeCreate reinitialize a complete store. This
// store has no objects, which would also prevent that.
func TestFaultResumeOfAWholeStore(t *testing.T) {
	c := scenario.Scenario{Name: "resume-whole", Setup: func(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
		mustDo(t, filestore.Of(s).Set(t.Context(), filestore.Settings{OnDeadOwner: filestore.AutoRecover}))
	}}
	sc := c.Exploration(t)
	sc.Run = func(fs fsguard.FS, j *explore.Journal) {
		s, err := holdfast.ResumeCreate(context.Background(), simDir, storetest.SimOptions(fs))
		switch {
		case err == nil:
			s.Close()
		case errors.Is(err, queue.ErrExists):
			j.Ack("refused", nil)
		}
	}
	explore.ExploreErrors(t, sc, sampleImages(explore.Options{MaxImages: 4, AfterCheck: -1, Nondeterministic: true}))
}

// checkCreated opens the store, finishing an interrupted creation if necessary.
func checkCreated(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
	return storetest.CheckCreatedIn(t, simDir, fs, j)
}
