package memory

import (
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest/conformance"
	"example.com/holdfast/internal/enginetest/history"
)

func TestConformance(t *testing.T) { conformance.Run(t, openEngine) }

func TestWorker(t *testing.T) { conformance.RunWorker(t, openEngine) }

func openEngine(t *testing.T) conformance.Engine {
	clock := history.NewClock()
	s := New(&Options{Now: clock.Now})
	t.Cleanup(func() { s.Close() })
	return conformance.Engine{
		Store: s,
		Now:   clock.Now,
		Advance: func(d time.Duration) {
			clock.Advance(d)
			s.Recheck()
		},
		Parked: func() int { return int(s.db.parked.Load()) },
	}
}
