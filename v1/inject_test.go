//go:build unix

package holdfast

import (
	"slices"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
)

// Each test in this file proves that one harness can fail.

// faultyScenario returns the named crash scenario with fault injected into
// the process that crashes. Recovery runs on the correct filesystem.
func faultyScenario(name string, fault inject.FSFault) explore.Scenario {
	i := slices.IndexFunc(crashScenarios, func(c crashScenario) bool { return c.name == name })
	sc := crashScenarios[i].scenario(HardLink, HardLink, false)
	run := sc.Run
	sc.Run = func(fs fsguard.FS, j *explore.Journal) { run(fault.Wrap(fs), j) }
	return sc
}

func TestCrashExplorerDetectsFaults(t *testing.T) {
	for fault, scenario := range map[inject.FSFault]string{
		inject.DropFileSync: "enqueue",
		inject.DropDirSync:  "load",
	} {
		t.Run(string(fault), func(t *testing.T) {
			testrun.MustFail(t, `image=.*Check: `, func() {
				explore.Explore(t, faultyScenario(scenario, fault), explore.Options{})
			})
		})
	}
}

func TestErrorInjectionDetectsFaults(t *testing.T) {
	testrun.MustFail(t, `fail-at-\d+-EIO.*Check: `, func() {
		explore.ExploreErrors(t, faultyScenario("enqueue", inject.IgnoreSyncError),
			explore.Options{Errnos: []syscall.Errno{syscall.EIO}})
	})
}
