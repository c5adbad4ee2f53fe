//go:build unix

package conformance_test

import (
	"os"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/conformance"
)

func TestConformanceDetectsFaults(t *testing.T) {
	for _, fault := range []inject.StoreFault{
		inject.AcceptStaleReceipt, inject.LoseMessage, inject.DeliverTwice, inject.SplitUpdate,
	} {
		t.Run(string(fault), func(t *testing.T) {
			testrun.MustFail(t, "--- FAIL: "+t.Name()+"/.+/", func() {
				conformance.RunInOrder(t, func(t *testing.T) conformance.Engine {
					e := memoryEngine(t)
					e.Store = fault.Wrap(e.Store)
					return e
				})
			})
		})
	}
}

// memoryEngine returns an engine that passes the suite.
func memoryEngine(t *testing.T) conformance.Engine {
	var mu sync.Mutex
	now := time.UnixMilli(1_764_500_000_000)
	read := func() time.Time {
		mu.Lock()
		defer mu.Unlock()
		return now
	}
	s := memory.New(&memory.Options{Now: read})
	t.Cleanup(func() { s.Close() })
	return conformance.Engine{Store: s, Now: read, Advance: func(d time.Duration) {
		mu.Lock()
		now = now.Add(d)
		mu.Unlock()
		s.Recheck()
	}}
}

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }
