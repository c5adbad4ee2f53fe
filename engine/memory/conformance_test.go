package memory

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest/conformance"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/enginetest/workertest"
)

func TestConformance(t *testing.T) { conformance.Run(t, openEngine) }

func TestWorker(t *testing.T) { workertest.Run(t, openEngine) }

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
		Parked: countWaiters,
	}
}

// countWaiters counts the goroutines that are blocked in Await.
func countWaiters() int {
	buf := make([]byte, 1<<20)
	buf = buf[:runtime.Stack(buf, true)]
	n := 0
	for g := range strings.SplitSeq(string(buf), "\n\n") {
		head, rest, _ := strings.Cut(g, "\n")
		if strings.Contains(head, "[select") && strings.Contains(rest, "memory.(*database).Await(") {
			n++
		}
	}
	return n
}
