package sqlite

import (
	"testing"

	"example.com/holdfast/internal/enginetest"
	"example.com/holdfast/internal/history"
	"example.com/holdfast/queue"
)

func TestLinearizable(t *testing.T) { enginetest.Linearizable(t, twoHandles) }
func TestDifferential(t *testing.T) { enginetest.Differential(t, twoHandles) }

func twoHandles(t *testing.T, clock *history.Clock, _ uint64) (a, b queue.Store) {
	o := &Options{Now: clock.Now}
	s := newStore(t, o)
	return s, openStore(t, s.db.path, o)
}
