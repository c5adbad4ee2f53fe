//go:build unix

package holdfast

import (
	"context"
	"flag"
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest"
	"example.com/holdfast/internal/history"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/index"
)

var linRounds = flag.Int("linear.rounds", 6, "number of histories that TestLinearizableProcesses records")

func payloadOf(id string) []byte { return history.Payload(id, 0) }

// linClock derives the wall and boot clocks from a history.Clock.
type linClock struct{ *history.Clock }

func (c linClock) Now() instant {
	now := c.Clock.Now()
	return instant{Wall: now, BootID: "11111111-2222-3333-4444-555555555555", Boot: now.Sub(time.UnixMilli(history.Begin)) + time.Hour}
}

func TestLinearizable(t *testing.T) {
	t.Parallel()
	enginetest.Linearizable(t, twoHandles(index.DefaultConfig, index.TinyConfig, alwaysCompact), enginetest.DuringCalls)
}

func TestDifferential(t *testing.T) {
	t.Parallel()
	// Odd seeds have large backlogs, which would need thousands of tiny segments.
	enginetest.Differential(t, twoHandles(index.TinyConfig, index.DefaultConfig))
}

func twoHandles(configs ...index.Config) enginetest.Open {
	return func(t *testing.T, clock *history.Clock, seed uint64) (a, b queue.Store) {
		s, dir := newTestStore(t, &Options{clock: linClock{clock}, index: configs[seed%uint64(len(configs))]})
		other, err := Open(t.Context(), dir, &s.opts)
		mustDo(t, err)
		t.Cleanup(func() { other.Close() })
		return s, other
	}
}

// linPerform extends history.Perform with the step "recover".
func linPerform(ctx context.Context, s *Store, st history.Step) (history.Result, error) {
	if st.Op == "recover" {
		_, err := s.Recover(ctx)
		return history.Result{}, err
	}
	return history.Perform(ctx, s, st)
}
