// Package enginetest holds the random tests that every durable engine runs.
// Only tests import it.
//
// [Linearizable] checks short concurrent histories against the independent model
// in package history. [Differential] compares long sequences with the memory
// engine, and so covers what the model leaves out: large backlogs, paging,
// waits, wrong clocks, health reports, and every field of every result and error.
// [ExtremeArguments] does the same with arguments at and beyond their limits.
package enginetest

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
)

var runsFlag = flag.Uint64("engine.runs", 0, "number of seeds for each random engine test; 0: a sample")

// Open returns two handles on a new, empty store that reads clock. It verifies
// and closes the store in t's cleanup. It may choose its options by seed.
type Open func(t *testing.T, clock *history.Clock, seed uint64) (a, b queue.Store)

// Linearizable checks random calls from four goroutines on two handles. A seed
// repeats the random choices, but not the interleaving.
func Linearizable(t *testing.T, open Open, mode ClockMode, search history.Search) {
	forSeeds(t, 2*uint64(len(history.Themes)), open, linearizability{mode, search}.check)
}

// ClockMode says when Linearizable may move the clock.
type ClockMode int

const (
	// DuringCalls requires a call to read the clock and take effect in one step.
	DuringCalls ClockMode = iota

	// BetweenCalls is for an engine whose calls read the clock earlier.
	BetweenCalls
)

// Differential makes the same random calls on an engine and on the memory
// engine, and requires equal results. Odd seeds add large backlogs. A quick run
// has only the calls of DifferentialSample.
func Differential(t *testing.T, open Open) {
	if !testrun.Full() {
		DifferentialSample(t, open)
		return
	}
	forSeeds(t, 2, open, differential)
}

// DifferentialSample runs the first third of one program without large backlogs.
// An exhaustive run has ten whole programs, a tenth of those of Differential.
func DifferentialSample(t *testing.T, open Open) {
	seed := testrun.Seed(t)
	if testrun.Exhaustive() || *runsFlag != 0 {
		runSeeds(t, seed, cmp.Or(*runsFlag, 10), open, differential)
		return
	}
	if err := compareSteps(t, open, seed+seed%2, steps/3); err != nil {
		t.Error(err)
	}
}

func forSeeds(t *testing.T, runs uint64, open Open, check func(*testing.T, Open, uint64) error) {
	first := testrun.Seed(t)
	switch {
	case *runsFlag != 0:
		runs = *runsFlag
	case testrun.Exhaustive():
		runs *= 50
	case !testrun.Full() || testing.Short() || testrun.RaceDetector():
		runs = runs / 2
		first += first % 2 // skip the large backlogs
	}
	runSeeds(t, first, runs, open, check)
}

func runSeeds(t *testing.T, first, runs uint64, open Open, check func(*testing.T, Open, uint64) error) {
	for i := uint64(0); i < runs && !t.Failed(); i++ {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Logf("replay with -seed=%d -engine.runs=1", first+i)
			if err := check(t, open, first+i); err != nil {
				t.Error(err)
			}
		})
	}
}

type linearizability struct {
	mode   ClockMode
	search history.Search
}

func (l linearizability) check(t *testing.T, open Open, seed uint64) error {
	mode := l.mode
	clock := history.NewClock()
	mix := history.Standard.With(time.Minute).Theme(seed)
	mix.Holder = "self"
	if mix.Features&history.Schedules != 0 {
		mode = BetweenCalls
	}
	a, b := open(t, clock, seed)
	var calls sync.RWMutex
	caller := func(s queue.Store) history.Caller {
		return history.Caller{Mix: mix, Make: func(ctx context.Context, st history.Step) (history.Result, error) {
			lock := calls.RLocker()
			if st.Op == history.Advance && mode == BetweenCalls {
				lock = &calls
			}
			lock.Lock()
			defer lock.Unlock()
			return history.On(s, clock)(ctx, st)
		}}
	}
	one, two := caller(a), caller(b)
	var r history.Record
	if err := r.Run(t.Context(), rand.New(rand.NewPCG(seed, 0)), 10, one, two, one, two); err != nil {
		return err
	}
	if err := r.ReadAll(t.Context(), 1, two); err != nil {
		return err
	}
	return r.Check(&history.Model{Now: history.Begin}, l.search)
}

func differential(t *testing.T, open Open, seed uint64) error {
	return compareSteps(t, open, seed, steps)
}

// compareSteps runs the first n steps of a program.
func compareSteps(t *testing.T, open Open, seed uint64, n int) error {
	want := newProgram(t.Context(), seed)
	got := newProgram(t.Context(), seed)
	want.store, got.reference = memory.New(&memory.Options{Now: want.clock.Now}), want
	a, b := open(t, got.clock, seed)
	var calls []string
	for step := range n {
		got.store = []queue.Store{a, b}[step/3%2]
		w := want.step(step)
		g := got.step(step)
		for i := range w {
			if g[i] != w[i] {
				return fmt.Errorf("after\n%s\nstep %d differs: %.300s\n%s",
					strings.Join(calls[max(0, len(calls)-20):], "\n"), step, w[i], difference(g[i], w[i]))
			}
		}
		calls = append(calls, fmt.Sprintf("%.300s", w[0]))
	}
	return nil
}

// difference shows two texts around the first byte that differs.
func difference(got, want string) string {
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	at = max(0, at-200)
	return fmt.Sprintf(" got …%.400s\nwant …%.400s", got[at:], want[at:])
}
