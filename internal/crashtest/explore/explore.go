//go:build unix

package explore

import (
	"fmt"
	"path"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// A Scenario is a workload and the invariants that must hold wherever it is
// interrupted. Run and Check are called concurrently on separate disks.
type Scenario struct {
	Name string

	// Setup is called once to build the initial disk. Each run gets a fully
	// durable copy.
	Setup func(t testing.TB, d *simfs.Disk)

	// Run performs the workload deterministically, recording started and
	// acknowledged work in j. It must return when operations fail with
	// ErrStopped. Its process is killed afterwards.
	Run func(fs fsguard.FS, j *Journal)

	// Check recovers the disk in a new process and compares it with j:
	// acknowledged work must exist, started work may, and nothing else. Anything
	// it records in j must survive a later power loss. It fails by returning an
	// error or failing t, and must depend only on fs and j.
	Check func(t testing.TB, fs fsguard.FS, j *Journal) error
}

// Options limits an exploration. The defaults suit a few dozen operations.
type Options struct {
	// MaxImages bounds the images that are checked per power loss; see Disk.Images.
	// Default 64.
	MaxImages int

	// AfterCheck limits the images checked after recovery from SIGKILL and after
	// a second crash. Default 16; negative skips the former.
	AfterCheck int

	// SecondCrash is the number of evenly spaced points at which Check is itself
	// crashed at every operation, on the live disk and on one image. Default 0.
	SecondCrash int

	// Every restricts the exploration to every nth point. Default 1.
	Every int

	// Reads adds crash points at read-only operations. ExploreErrors implies it.
	Reads bool

	// Errnos are what ExploreErrors injects. Default: the first six of EveryErrno.
	Errnos []syscall.Errno

	// Persistent makes ExploreErrors also inject errors that never clear.
	Persistent bool

	// Nondeterministic allows Run to vary. Unreached points count toward
	// Stats.Missed instead of failing the test.
	Nondeterministic bool

	// Timeout is how long one Run or Check may take before it counts as hung.
	// Default one minute.
	Timeout time.Duration
}

func (o Options) withDefaults() Options {
	if o.MaxImages == 0 {
		o.MaxImages = 64
	}
	if o.AfterCheck == 0 {
		o.AfterCheck = 16
	}
	if o.Errnos == nil {
		o.Errnos = EveryErrno[:6]
	}
	if o.Timeout == 0 {
		o.Timeout = time.Minute
	}
	return o
}

// EveryErrno lists the errors that any operation may return.
var EveryErrno = []syscall.Errno{
	syscall.EIO, syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EMFILE, syscall.EACCES,
	syscall.ENFILE, syscall.ENOMEM, syscall.EINTR,
}

// Stats describes the coverage of an exploration.
type Stats struct {
	Ops        int  // operations in a fault-free Run
	Points     int  // runs that reached their fault, plus the fault-free run
	Images     int  // power-loss images
	Exhaustive bool // no point needed sampling
	Second     int  // second crashes, during Check
	Checks     int  // completed calls of Check
	Duplicates int  // outcomes skipped as duplicates
	Missed     int  // points not reached; only with Options.Nondeterministic
}

func (s Stats) String() string {
	kind := "sampled"
	if s.Exhaustive {
		kind = "exhaustive"
	}
	text := fmt.Sprintf("%d operations, %d points, %d images (%s), %d second crashes, %d checks, %d duplicates",
		s.Ops, s.Points, s.Images, kind, s.Second, s.Checks, s.Duplicates)
	if s.Missed > 0 {
		text += fmt.Sprintf(", %d points missed", s.Missed)
	}
	return text
}

// Explore runs s without faults, then kills it before and after each operation
// in turn. Check must pass on the power-loss images, on the disk as SIGKILL
// leaves it, and on the images of that disk after recovery. The earliest
// failure fails the test and prints a replay command.
func Explore(t testing.TB, s Scenario, o Options) Stats {
	t.Helper()
	return explore(t, s, o, func(clean []faultfs.Event, o Options) (plans []string) {
		for _, e := range clean {
			if e.N > 0 {
				plans = append(plans, fmt.Sprint("stop-before-", e.N), fmt.Sprint("stop-after-", e.N))
			}
		}
		return plans
	})
}

// ExploreErrors is like Explore but injects errors. Each operation, including
// reads, fails with each errno. Mutating operations also fail after taking
// effect.
func ExploreErrors(t testing.TB, s Scenario, o Options) Stats {
	t.Helper()
	o.Reads = true
	return explore(t, s, o, func(clean []faultfs.Event, o Options) (plans []string) {
		for _, e := range clean {
			for _, errno := range o.Errnos {
				at := fmt.Sprint(e.N, "-", errnoName(errno))
				plans = append(plans, "fail-at-"+at)
				if faultfs.Mutates(e.Op) {
					plans = append(plans, "fail-after-"+at)
				}
				if o.Persistent {
					plans = append(plans, "fail-from-"+at)
				}
			}
		}
		return plans
	})
}

// ExploreUncertain is like Explore for uncertain commits. For each rename whose
// new path satisfies commit, it fails the following directory sync, both with
// and without effect. It also kills the process at each of the next operations,
// while it handles that error.
func ExploreUncertain(t testing.TB, s Scenario, o Options, commit func(path string) bool) Stats {
	t.Helper()
	return explore(t, s, o, func(clean []faultfs.Event, o Options) []string { return uncertain(clean, o, commit) })
}

// uncertain returns the plans for ExploreUncertain.
func uncertain(clean []faultfs.Event, o Options, commit func(path string) bool) (plans []string) {
	const on = 20 // roughly the operations needed to resolve the commit
	dir := ""
	for _, e := range clean {
		switch {
		case e.Op == fsguard.OpRename && commit(e.Path):
			dir = path.Dir(e.Path)
		case e.Op == fsguard.OpSyncDir && e.Path == dir:
			dir = ""
			for _, errno := range o.Errnos {
				for _, how := range []string{"at", "after"} {
					fail := fmt.Sprintf("fail-%s-%d-%s", how, e.N, errnoName(errno))
					plans = append(plans, fail)
					for die := e.N + 1; die <= e.N+on; die++ {
						plans = append(plans, fmt.Sprint(fail, "-die-", die))
					}
				}
			}
		}
	}
	return plans
}
