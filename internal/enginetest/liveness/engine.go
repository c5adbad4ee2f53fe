package liveness

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"runtime"
	"testing"
	"testing/synctest"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

var (
	seedFlag  = flag.Uint64("liveness.seed", 0, "first seed of the liveness simulation; 0: 1")
	seedsFlag = flag.Uint64("liveness.seeds", 0, "number of seeds; 0: a small sample, or only -liveness.seed")
	traceFlag = flag.Bool("liveness.trace", false, "print the whole trace of each seed")
)

// An Engine creates an empty store for one seed. It is called inside a synctest
// bubble. The store must take its time from now, and any choice from random.
type Engine func(t *testing.T, now func() core.Instant, random *rand.Rand) Backend

// A Backend is one store that several simulated processes share.
type Backend struct {
	// Open starts a process. An engine with a Disk calls step before each write,
	// sync and rename. step may block or kill the process.
	Open func(step func()) (Handle, error)

	// Disk is nil unless the store has files, a lock and garbage.
	Disk Disk
}

// A Handle is the store as one process has opened it.
type Handle struct {
	Store Store
	Kill  func() // ends the process as SIGKILL does, without blocking
	Close func() // frees what is left after Kill
}

// Store is what the simulation uses of an engine.
type Store = queue.Store

// A Disk holds a store that refuses enqueues below [MinFreeBytes].
type Disk interface {
	// SetFree sets the free space, as if other programs had taken the rest.
	SetFree(bytes uint64)

	// RefuseRecovery withdraws the consent to recover from a dead writer, which
	// the store has until then.
	RefuseRecovery() error
}

// MinFreeBytes is the free space that a store on a [Disk] must require.
const MinFreeBytes = 8 << 20

// Run simulates the seeds from 1 to sample, or those that the flags select. A
// quick run takes a third of the sample.
//
// The test must not be parallel, because Run changes GOMAXPROCS.
func Run(t *testing.T, engine Engine, sample uint64) {
	first := uint64(1)
	count := sample
	if testing.Short() || testrun.RaceDetector() {
		count = max(sample/10, 1)
	} else if !testrun.Full() {
		count = max(sample/3, 1)
	}
	if *seedFlag != 0 {
		first = *seedFlag
		count = 1
	}
	count = cmp.Or(*seedsFlag, count)
	defer useOneThread()()
	failed := 0
	for seed := first; seed < first+count && failed < maxFailedSeeds; seed++ {
		r := simulate(t, engine, seed)
		if *traceFlag {
			t.Logf("seed %d:\n%s", seed, r.trace.all())
		}
		for _, v := range r.violations {
			t.Errorf("seed %d: %s\nreplay: -v -run '^%s$' -liveness.seed=%d -liveness.trace", seed, v, t.Name(), seed)
		}
		if len(r.violations) > 0 {
			failed++
		}
	}
	if failed == 0 {
		t.Logf("%d seeds", count)
	}
}

// maxFailedSeeds ends a run early, because one bug fails many seeds.
const maxFailedSeeds = 5

// useOneThread makes goroutines that wake together run in a repeatable order.
func useOneThread() (restore func()) {
	previous := runtime.GOMAXPROCS(1)
	return func() { runtime.GOMAXPROCS(previous) }
}

// simulate runs one seed to its end.
func simulate(t *testing.T, engine Engine, seed uint64) *report {
	r := &report{}
	synctest.Test(t, func(t *testing.T) {
		newSim(t, engine, seed, r).run()
	})
	return r
}
