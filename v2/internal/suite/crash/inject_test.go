//go:build unix

package crash

import (
	"slices"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

// faultyScenario returns the named crash scenario with fault injected into the
// process that crashes. Recovery runs on the correct filesystem.
func faultyScenario(t *testing.T, name string, fault inject.FSFault) explore.Scenario {
	i := slices.IndexFunc(scenario.All, func(c scenario.Scenario) bool { return c.Name == name })
	sc := scenario.All[i].Exploration(t)
	run := sc.Run
	sc.Run = func(fs fsguard.FS, j *explore.Journal) { run(fault.Wrap(fs), j) }
	return sc
}

func TestCrashExplorerDetectsFaults(t *testing.T) {
	for _, c := range []struct {
		fault          inject.FSFault
		scenario, want string
	}{
		{inject.DropFileSync, "enqueue", `image=.*Check: `},
		{inject.DropDirSync, "ack", `image=.*Check: `},
		{inject.EarlyRename, "ack", `stop-.*image=.*Check: `},
	} {
		t.Run(string(c.fault), func(t *testing.T) {
			testrun.MustFail(t, c.want, func() {
				explore.Explore(t, faultyScenario(t, c.scenario, c.fault), explore.Options{})
			})
		})
	}
}

func TestErrorInjectionDetectsFaults(t *testing.T) {
	for fault, want := range map[inject.FSFault]string{
		inject.IgnoreSyncError: `fail-at-\d+-EIO.*Check: `,
		inject.RetrySync:       `fail-at-\d+-EIO.*sync had failed`,
	} {
		t.Run(string(fault), func(t *testing.T) {
			testrun.MustFail(t, want, func() {
				explore.ExploreErrors(t, faultyScenario(t, "fail", fault), explore.Options{
					MaxImages: 2, AfterCheck: -1, Nondeterministic: true, Errnos: []syscall.Errno{syscall.EIO},
				})
			})
		})
	}
}
