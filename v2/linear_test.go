//go:build unix

package holdfast

import (
	"context"
	"flag"
	"math/rand/v2"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/history"
	"example.com/holdfast/v2/internal/index"
)

var linRounds = flag.Int("linear.rounds", 12, "how many histories TestLinearizable records; TestLinearizableProcesses half as many")

func payloadOf(id string) []byte { return history.Payload(id, 0) }

// linClock derives the wall and boot clocks from a history.Clock.
type linClock struct{ *history.Clock }

func (c linClock) Now() instant {
	now := c.Clock.Now()
	return instant{Wall: now, BootID: "11111111-2222-3333-4444-555555555555", Boot: now.Sub(time.UnixMilli(history.Begin)) + time.Hour}
}

// Random calls from several goroutines on two handles are linearizable.
func TestLinearizable(t *testing.T) {
	t.Parallel()
	seed := newSeed(t)
	var calls int
	for round := range uint64(*linRounds) {
		r, err := linRecord(t, rand.New(rand.NewPCG(seed, round)), "")
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		all, _ := r.Calls()
		calls += all
	}
	t.Logf("%d histories, %d calls", *linRounds, calls)
}

// linRecord records and checks a history of four goroutines.
func linRecord(t *testing.T, rng *rand.Rand, fault inject.StoreFault) (*history.Record, error) {
	t.Helper()
	clock := history.NewClock()
	config := []index.Config{index.DefaultConfig, index.TinyConfig, alwaysCompact}[rng.IntN(3)]
	s, dir := newTestStore(t, &Options{clock: linClock{clock}, index: config})
	other, err := Open(t.Context(), dir, &s.opts)
	mustDo(t, err)
	defer other.Close()
	mix := history.Standard.With(time.Minute)
	mix.Holder = "this process"
	one := history.Caller{Mix: mix, Make: history.On(fault.Wrap(s), clock)}
	two := history.Caller{Mix: mix, Make: history.On(other, clock)}
	r := &history.Record{}
	mustDo(t, r.Run(t.Context(), rng, 10, one, two, one, two))
	mustDo(t, r.ReadAll(t.Context(), 1, two))
	return r, r.Check(&history.Model{Now: history.Begin})
}

// linPerform extends history.Perform with the step "recover".
func linPerform(ctx context.Context, s *Store, st history.Step) (history.Result, error) {
	if st.Op == "recover" {
		_, err := s.Recover(ctx)
		return history.Result{}, err
	}
	return history.Perform(ctx, s, st)
}
