package history_test

import (
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/history"
	"example.com/holdfast/queue/memory"
)

var seedFlag = flag.Uint64("history.seed", 0, "seed of the random histories; 0: a new one")

// newSeed returns and logs the seed for a random test.
func newSeed(t *testing.T) uint64 {
	seed := *seedFlag
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("replay with -run '^%s$' -history.seed=%d", t.Name(), seed)
	return seed
}

// record runs concurrent callers on a memory store and checks the history.
func record(t *testing.T, rng *rand.Rand, callers int, fault inject.StoreFault) error {
	t.Helper()
	clock := history.NewClock()
	c := history.Caller{
		Mix:  history.Standard.With(time.Minute),
		Make: history.On(fault.Wrap(memory.New(&memory.Options{Now: clock.Now})), clock),
	}
	c.Mix.Holder = "self"
	var r history.Record
	if err := r.Run(t.Context(), rng, 40/callers, slices.Repeat([]history.Caller{c}, callers)...); err != nil {
		t.Fatal(err)
	}
	if err := r.ReadAll(t.Context(), 0, c); err != nil {
		t.Fatal(err)
	}
	return r.Check(&history.Model{Now: history.Begin})
}

func TestChecksDetectFaults(t *testing.T) {
	for _, fault := range []inject.StoreFault{
		inject.AcceptStaleReceipt, inject.LoseMessage, inject.DeliverTwice, inject.SplitUpdate,
	} {
		t.Run(string(fault), func(t *testing.T) {
			clock := history.NewClock()
			s := fault.Wrap(memory.New(&memory.Options{Now: clock.Now}))
			c := history.Caller{Mix: history.Standard.With(time.Minute), Make: history.On(s, clock)}
			if history.CheckSequence(t.Context(), c, 1, 5000, nil) == nil {
				t.Error("the property test missed the injected fault")
			}
			for round := range uint64(1000) {
				if record(t, rand.New(rand.NewPCG(1, round)), 4, fault) != nil {
					t.Logf("detected in history %d", round)
					return
				}
			}
			t.Error("the linearizability check missed the injected fault")
		})
	}
}

func TestCorrectStoreIsLinearizable(t *testing.T) {
	seed := newSeed(t)
	for round := range uint64(20) {
		for callers := range 5 {
			if err := record(t, rand.New(rand.NewPCG(seed, round)), 1+callers, ""); err != nil {
				t.Fatalf("history %d, %d callers: %v", round, 1+callers, err)
			}
		}
	}
}
