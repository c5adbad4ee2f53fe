package sqlite

import (
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
)

func TestDifferential(t *testing.T) { enginetest.Differential(t, twoHandles) }

func TestExtremeArguments(t *testing.T) {
	testrun.NeedFull(t, "repeats the memory engine's test")
	enginetest.ExtremeArguments(t, twoHandles)
}

func twoHandles(t *testing.T, clock *history.Clock, _ uint64) (a, b queue.Store) {
	o := &Options{Now: clock.Now}
	s := newStore(t, o)
	return s, openStore(t, s.db.path, o)
}
