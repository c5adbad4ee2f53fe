//go:build unix

package holdfast

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/reexec"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// Each test in this file proves that one harness can fail.

// faultEnv passes an inject.FSFault to a child process.
const faultEnv = "HOLDFAST_TEST_FAULT"

// faultyScenario returns the named crash scenario with fault injected into
// the process that crashes. Recovery runs on the correct filesystem.
func faultyScenario(t *testing.T, name string, fault inject.FSFault) crashtest.Scenario {
	i := slices.IndexFunc(crashScenarios, func(c crashScenario) bool { return c.name == name })
	sc := crashScenarios[i].scenario(t)
	run := sc.Run
	sc.Run = func(fs fsguard.FS, j *crashtest.Journal) { run(fault.Wrap(fs), j) }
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
			reexec.MustFail(t, c.want, func() {
				crashtest.Explore(t, faultyScenario(t, c.scenario, c.fault), crashtest.Options{})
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
			reexec.MustFail(t, want, func() {
				crashtest.ExploreErrors(t, faultyScenario(t, "fail", fault), crashtest.Options{
					MaxImages: 2, AfterCheck: -1, Uneven: true, Errnos: []syscall.Errno{syscall.EIO},
				})
			})
		})
	}
}

func TestInterleavingDetectsFaults(t *testing.T) {
	reexec.MustFail(t, `interleaving no-lock: \d+:[ab]`, func() {
		c := interScene{name: "no-lock", fault: inject.NoLock, setup: withA, programs: []func(*interClient){takes, takes}}
		crashtest.Interleave(t, c.interleaving(), crashtest.InterleaveOptions{})
	})
}

func TestKillDetectsFaults(t *testing.T) {
	reexec.MustFail(t, disk.StateFile, func() {
		t.Setenv(faultEnv, string(inject.NonAtomicRename))
		killAtEveryOperation(t, fatalSteps[0])
	})
}

func TestLinearizabilityDetectsFaults(t *testing.T) {
	for round := range uint64(100) {
		if _, err := linRecord(t, rand.New(rand.NewPCG(1, round)), inject.DeliverTwice); err != nil {
			return
		}
	}
	t.Error("the injected fault was not detected")
}

//PORT func TestModelDetectsFaults(t *testing.T) {
//PORT 	alone(t)
//PORT 	faulty := realCalls()
//PORT 	faulty.ack = func(d *draft, r queue.Receipt) error {
//PORT 		if s, _ := d.st.queue(r.Queue).find(r.ID); s != nil && s.claimed != nil {
//PORT 			r.Attempt = s.claimed.attempts // accept a stale receipt
//PORT 		}
//PORT 		return d.ack(r)
//PORT 	}
//PORT 	run := func(calls coreCalls, seed int) string {
//PORT 		return rapid.Custom(func(t *rapid.T) (failure string) {
//PORT 			defer func() {
//PORT 				if p := recover(); p != nil {
//PORT 					failure = fmt.Sprint(p)
//PORT 				}
//PORT 			}()
//PORT 			modelProperty(calls)(t)
//PORT 			return ""
//PORT 		}).Example(seed)
//PORT 	}
//PORT 	for seed := range 2000 {
//PORT 		if run(faulty, seed) != "" {
//PORT 			if failure := run(realCalls(), seed); failure != "" {
//PORT 				t.Errorf("seed %d also fails without the fault: %s", seed, failure)
//PORT 			}
//PORT 			return
//PORT 		}
//PORT 	}
//PORT 	t.Error("the injected fault was not detected")
//PORT }

//PORT func TestFuzzOracleDetectsFaults(t *testing.T) {
//PORT 	lenient := func(b []byte, file string, store token) (*state, error) {
//PORT 		return decodeState(b[:bytes.LastIndexByte(b, '\n')+1], file, store)
//PORT 	}
//PORT 	reexec.MustFail(t, "two spellings", func() {
//PORT 		st := sampleState()
//PORT 		stateOracle(st.store, lenient)(t, append(encodeState(nil, st), "trailing bytes"...))
//PORT 	})
//PORT }
