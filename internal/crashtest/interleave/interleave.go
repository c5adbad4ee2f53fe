//go:build unix

package interleave

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// An Interleaving is a workload of concurrent processes and the invariants that
// must hold under any schedule or crash. Each run has its own disk.
type Interleaving struct {
	Name    string
	Clients int // at most 26: they are called a, b, c…

	// Setup is called once to build the initial disk. Each run gets a fully
	// durable copy.
	Setup func(t testing.TB, d *simfs.Disk)

	// Begin returns a new Play for each run.
	Begin func() Play
}

// A Play supplies the clients and checks for one run. Only Run is called
// concurrently, and the scheduler advances one client at a time.
type Play interface {
	// Open prepares each client before scheduling starts.
	Open(c *Client) error

	// Run is the client's program. An error fails the test unless the client was
	// killed. Descriptors and locks remain held after Run returns.
	Run(c *Client) error

	// Kill must call kill, which kills c and waits for its calls to return.
	Kill(c *Client, kill func())

	// Cut returns a check for a crash of all clients at this step; lost means
	// power loss. Cut may be called many times. The checks execute after the
	// run, each on its own disk.
	Cut() func(t testing.TB, fs fsguard.FS, lost bool) error
}

// Options limits Interleave. The defaults suit two clients with a few
// dozen operations each.
type Options struct {
	// Preemptions is the maximum number of switches away from a runnable client.
	// Switches from a blocked or finished client do not count. Default 2;
	// negative means none.
	Preemptions int

	// MaxSchedules limits the schedules sampled per preemption count. Default
	// 200.
	MaxSchedules int

	// Random is the number of extra random schedules with more preemptions.
	// Default 30; negative means none.
	Random int

	// Kills is the number of schedules to rerun, killing each client before each
	// step and the running client after it. Default 2; negative means none.
	Kills int

	// AfterKill limits the images checked at the end of each run with a kill.
	// Default 1; negative means none.
	AfterKill int

	// PowerCuts is how many schedules, spread evenly, lose power before every step.
	// Default 2; negative is none.
	PowerCuts int

	// MaxImages limits the images per power loss. The first of several loses all
	// unsynced changes; the rest are random. Default 3.
	MaxImages int

	// Timeout is how long one check may take before it counts as hung. Default one
	// minute.
	Timeout time.Duration
}

func (o Options) withDefaults() Options {
	for _, x := range []struct {
		v   *int
		def int
	}{{&o.Preemptions, 2}, {&o.MaxSchedules, 200}, {&o.Random, 30}, {&o.Kills, 2}, {&o.AfterKill, 1}, {&o.PowerCuts, 2}, {&o.MaxImages, 3}} {
		if *x.v == 0 {
			*x.v = x.def
		}
		*x.v = max(*x.v, 0)
	}
	if o.Timeout == 0 {
		o.Timeout = time.Minute
	}
	return o
}

// Stats describes the coverage of Interleave.
type Stats struct {
	Schedules []int // explored with 0, 1, 2… preemptions
	Possible  []int // discovered, by preemption count
	Random    int   // random schedules
	Steps     int   // of all runs
	Kills     int   // runs in which a client was killed
	PowerCuts int   // steps at which the power was lost
	Images    int   // of the disk after a power loss
	Checks    int   // histories that were checked
}

func (s Stats) String() string {
	var b strings.Builder
	for i, n := range s.Schedules {
		fmt.Fprintf(&b, "%d", n)
		if all := s.Possible[i]; all > n {
			fmt.Fprintf(&b, " of %d", all)
		}
		fmt.Fprintf(&b, " schedules of %d preemptions, ", i)
	}
	fmt.Fprintf(&b, "%d random ones, %d steps, %d kills, %d power losses, %d images, %d histories checked",
		s.Random, s.Steps, s.Kills, s.PowerCuts, s.Images, s.Checks)
	return b.String()
}

// Interleave runs the clients one filesystem operation at a time under many
// schedules, injects kills and power loss, and checks each outcome. The first
// failure fails the test and prints a replay command.
func Interleave(t *testing.T, s Interleaving, o Options) Stats {
	t.Helper()
	stats, err := interleave(t, s, o)
	if err != nil {
		t.Fatal(err)
	}
	return stats
}
