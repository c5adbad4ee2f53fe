//go:build unix

package linear

import (
	"flag"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/enginetest"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/enginetest/linearize"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

var linRounds = flag.Int("linear.rounds", 6, "number of histories that TestLinearizableProcesses records")

// linClock derives the wall and boot clocks from a history.Clock.
type linClock struct{ *history.Clock }

func (c linClock) Now() core.Instant {
	now := c.Clock.Now()
	return core.Instant{Wall: now, BootID: "11111111-2222-3333-4444-555555555555", Boot: now.Sub(time.UnixMilli(history.Begin)) + time.Hour}
}

// wallClock has no boot clock, so that a wrong time affects leases as it does on
// the other engines.
type wallClock struct{ *history.Clock }

func (c wallClock) Now() core.Instant { return core.Instant{Wall: c.Clock.Now()} }

func TestLinearizable(t *testing.T) {
	t.Parallel()
	enginetest.Linearizable(t, twoHandles(true, index.DefaultConfig, index.TinyConfig, storetest.AlwaysCompact), enginetest.DuringCalls, linearize.Search)
}

func TestDifferential(t *testing.T) {
	t.Parallel()
	// Odd seeds have large backlogs, which would need thousands of tiny segments.
	enginetest.Differential(t, twoHandles(false, index.TinyConfig, index.DefaultConfig))
}

func TestExtremeArguments(t *testing.T) {
	t.Parallel()
	enginetest.ExtremeArguments(t, twoHandles(true, index.DefaultConfig))
}

func twoHandles(bootClock bool, configs ...index.Config) enginetest.Open {
	return func(t *testing.T, clock *history.Clock, seed uint64) (a, b queue.Store) {
		opts := storetest.Options(seam.Options{Clock: wallClock{clock}, Index: configs[seed%uint64(len(configs))]})
		if bootClock {
			storetest.Seams(opts).Clock = linClock{clock}
		}
		s := storetest.NewFast(t, opts)
		other, err := holdfast.Open(t.Context(), s.Dir(), storetest.WithSeams(*opts, *storetest.Inside(s).Options))
		mustDo(t, err)
		t.Cleanup(func() { other.Close() })
		return s, other
	}
}
