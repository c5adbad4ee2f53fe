package memory_test

import (
	"context"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/enginetest"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
)

func openChecked(t *testing.T, clock *history.Clock, _ uint64) (a, b queue.Store) {
	s := memory.New(&memory.Options{Now: clock.Now})
	t.Cleanup(func() {
		if err := s.Check(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return s, s
}

func TestExtremeArguments(t *testing.T) { enginetest.ExtremeArguments(t, openChecked) }

func FuzzArguments(f *testing.F) { enginetest.FuzzArguments(f, openChecked) }
