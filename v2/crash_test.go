//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
)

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
	case raceDetector():
		o.Every = max(o.Every, 23)
	case o.Every == 0:
		o.Every = 11
	}
	return o
}

// representative reports whether c stands for one shape of commit. All
// transitions share the commit code, so sampled runs concentrate on these.
func (c crashScenario) representative() bool {
	return slices.Contains([]string{"enqueue", "ack", "recover", "index-compact"}, c.name)
}

// explored returns every scenario, or a sample under the race detector.
func explored() []crashScenario {
	return slices.DeleteFunc(slices.Clone(crashScenarios), func(c crashScenario) bool {
		return raceDetector() && !c.representative()
	})
}

// manyObjects reports whether c touches so many files that it needs lower
// bounds.
func (c crashScenario) manyObjects() bool { return c.flushes() || c.collects }

// TestCrash simulates SIGKILL and power loss around each operation of each
// scenario.
func TestCrash(t *testing.T) {
	for _, c := range explored() {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			o := explore.Options{MaxImages: 200, AfterCheck: 3}
			if !testrun.Exhaustive() && !c.representative() {
				o.AfterCheck = -1
			}
			if c.manyObjects() {
				o.MaxImages = 48
			}
			if c.name == "enqueue" {
				o.Every = 1
			}
			explore.Explore(t, c.scenario(t), sampleImages(o))
		})
	}
}

// A confirmed read after a crash must survive a later power loss, even if the
// reader commits nothing.
func TestCrashThenRead(t *testing.T) {
	for _, c := range crashScenarios {
		switch c.name {
		case "enqueue", "ack":
			c.quiet = true
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				explore.Explore(t, c.scenario(t), samplePoints(explore.Options{MaxImages: 4, AfterCheck: 16}))
			})
		}
	}
}

// TestFault fails each operation, including reads, before and after it takes
// effect. The process survives and retries.
func TestFault(t *testing.T) {
	for _, c := range explored() {
		if !testrun.Exhaustive() && !c.representative() {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			o := explore.Options{MaxImages: 2, AfterCheck: -1, Nondeterministic: true, Every: 41}
			switch {
			case raceDetector():
				o.Errnos = []syscall.Errno{syscall.EIO}
				o.MaxImages = 1
			case c.manyObjects():
				o.Errnos = []syscall.Errno{syscall.EIO}
				o.Every = 7
				o.MaxImages = 1
			case testrun.Exhaustive() && (c.name == "enqueue" || c.name == "recover"):
				o.Errnos = explore.EveryErrno // no code depends on the rarer errnos
			}
			explore.ExploreErrors(t, c.scenario(t), samplePoints(o))
		})
	}
}

// The process exits after an uncertain commit, and the next one resolves it.
func TestFaultThenExit(t *testing.T) {
	for _, c := range crashScenarios {
		switch c.name {
		case "enqueue", "claim", "ack", "recover", "index-compact":
			if raceDetector() || !testrun.Exhaustive() && c.name != "ack" {
				continue
			}
			c.leave = true
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				o := explore.Options{MaxImages: 2, AfterCheck: 2, Nondeterministic: true, Errnos: []syscall.Errno{syscall.EIO, syscall.ENOSPC}}
				if c.manyObjects() {
					o.Errnos = o.Errnos[:1]
				}
				c.quiet = true
				explore.ExploreErrors(t, c.scenario(t), samplePoints(o))
			})
		}
	}
}

// A crash in Create leaves no store, a complete store, or one that ResumeCreate
// can finish.
func TestCrashCreate(t *testing.T) {
	create := func(fs fsguard.FS, j *explore.Journal) {
		j.Begin("create", nil)
		s, err := Create(context.Background(), simDir, crashOptions(fs))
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
			_, err := Create(context.Background(), simDir, crashOptions(faultfs.Wrap(p, faultfs.StopAfter(stop))))
			if err == nil {
				t.Fatal("the creation was not interrupted")
			}
			p.Kill()
		}
	}
	resume := func(fs fsguard.FS, j *explore.Journal) {
		j.Begin("create", nil)
		s, err := ResumeCreate(context.Background(), simDir, crashOptions(fs))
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
			if raceDetector() {
				t.Skip("single goroutine: runs without the race detector")
			}
			explore.ExploreErrors(t, sc, sampleImages(explore.Options{MaxImages: 4, AfterCheck: -1, Nondeterministic: true, Every: sized(41, 11)}))
		})
	}
}

// Read errors must not make ResumeCreate reinitialize a complete store. This
// store has no objects, which would also prevent that.
func TestFaultResumeOfAWholeStore(t *testing.T) {
	c := crashScenario{name: "resume-whole", setup: func(t testing.TB, d *simfs.Disk, s *Store) {
		mustDo(t, s.Set(t.Context(), Settings{OnDeadOwner: AutoRecover}))
	}}
	sc := c.scenario(t)
	sc.Run = func(fs fsguard.FS, j *explore.Journal) {
		s, err := ResumeCreate(context.Background(), simDir, crashOptions(fs))
		switch {
		case err == nil:
			s.Close()
		case errors.Is(err, ErrExists):
			j.Ack("refused", nil)
		}
	}
	explore.ExploreErrors(t, sc, sampleImages(explore.Options{MaxImages: 4, AfterCheck: -1, Nondeterministic: true}))
}

// checkCreated opens the store, finishing an interrupted creation if necessary.
func checkCreated(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
	return checkCreatedIn(t, simDir, fs, j)
}

func checkCreatedIn(t testing.TB, dir string, fs fsguard.FS, j *explore.Journal) error {
	ctx := context.Background()
	s, err := Open(ctx, dir, crashOptions(fs))
	if _, acked := j.Last("create", explore.Acked); acked && err != nil {
		return fmt.Errorf("a created store: %w", err)
	}
	switch {
	case errors.Is(err, ErrNoStore):
		s, err = Create(ctx, dir, crashOptions(fs))
	case errors.Is(err, ErrInterruptedInit):
		if _, err := Create(ctx, dir, crashOptions(fs)); !errors.Is(err, ErrInterruptedInit) {
			return fmt.Errorf("create over an interrupted creation: %v", err)
		}
		s, err = ResumeCreate(ctx, dir, crashOptions(fs))
	}
	if err != nil {
		return err
	}
	defer s.Close()
	j.Ack("create", nil)
	report, err := s.Verify(ctx, VerifyOptions{})
	if err != nil {
		return err
	}
	if !report.Confirmed {
		if _, err := s.Recover(ctx); err != nil {
			return err
		}
	} else if !report.OK {
		return fmt.Errorf("verify: %+v", report)
	}
	return checkWritable(s, j)
}
