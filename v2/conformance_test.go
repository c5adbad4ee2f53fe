//go:build unix

package holdfast

import (
	"context"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/conformance"
	"example.com/holdfast/internal/enginetest/workertest"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/notify"
)

func TestConformance(t *testing.T) { runConformance(t, index.DefaultConfig) }

func TestConformanceWithTinyIndex(t *testing.T) {
	config := index.TinyConfig
	config.SegmentBytes = 16 << 10 // or the large cases would sync thousands of files
	runConformance(t, config)
}

func runConformance(t *testing.T, config index.Config) {
	t.Parallel()
	conformance.Run(t, engineWith(config))
}

func TestWorker(t *testing.T) { workertest.Run(t, engineWith(index.DefaultConfig)) }

func engineWith(config index.Config) func(*testing.T) conformance.Engine {
	return func(t *testing.T) conformance.Engine {
		clock := &setClock{at: testEpoch}
		s := conformanceStore(t, &Options{clock: clock, index: config, minReserve: 4 << 10})
		return conformance.Engine{
			Store: s,
			Now:   func() time.Time { return clock.Now().Wall },
			Advance: func(d time.Duration) {
				clock.advance(d)
				s.wake.WakeAll() // its timers use the real clock
			},
			Jump: func(d time.Duration) {
				now := clock.Now()
				clock.set(now.Wall.Add(d), now.BootID, now.Boot)
				s.wake.WakeAll()
			},
			Parked: func() int { return confJoined(s.wake) },
		}
	}
}

// confJoined counts the waiters that have read the store and cannot miss a
// change.
func confJoined(w *notify.Notifier) int {
	n := 0
	for _, seen := range w.Observations() {
		if seen.File.Size > 0 {
			n++
		}
	}
	return n
}

// conformanceStore returns a store that is verified at cleanup. The suite needs
// hundreds of them, so a default run uses the simulated disk.
func conformanceStore(t *testing.T, o *Options) *Store {
	if testrun.Exhaustive() {
		s, _ := newTestStore(t, o)
		return s
	}
	ownHolders(&o)
	d, s := simStore(t, o)
	t.Cleanup(func() {
		mustDo(t, s.Close())
		r, err := VerifyDir(context.Background(), simDir, &Options{fs: d.Process()}, VerifyOptions{})
		if err != nil || !r.OK || !r.Confirmed {
			t.Errorf("verify: %+v, %v", r, err)
		}
	})
	return s
}
