package sqlite

import (
	"testing"

	"example.com/holdfast/internal/enginetest"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/enginetest/linearize"
	"example.com/holdfast/queue"
)

// A write reads the clock when its transaction begins. Until it commits, a
// reader can see a later time together with the earlier state.
func TestLinearizable(t *testing.T) {
	enginetest.Linearizable(t, twoHandles, enginetest.BetweenCalls, linearize.Search)
}

func TestDifferential(t *testing.T) { enginetest.Differential(t, twoHandles) }

func TestExtremeArguments(t *testing.T) { enginetest.ExtremeArguments(t, twoHandles) }

func twoHandles(t *testing.T, clock *history.Clock, _ uint64) (a, b queue.Store) {
	o := &Options{Now: clock.Now}
	s := newStore(t, o)
	return s, openStore(t, s.db.path, o)
}
