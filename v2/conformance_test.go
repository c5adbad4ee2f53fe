//go:build unix

package holdfast_test

import (
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest/conformance"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/notify"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func TestConformance(t *testing.T) { runConformance(t, index.DefaultConfig, 3) }

func TestConformanceWithTinyIndex(t *testing.T) {
	config := index.TinyConfig
	config.SegmentBytes = 16 << 10 // or the large cases would sync thousands of files
	runConformance(t, config, 10)
}

func runConformance(t *testing.T, config index.Config, oneIn uint32) {
	t.Parallel()
	conformance.Run(t, conformance.Sampled(oneIn, engineWith(config)))
}

func TestWorker(t *testing.T) { conformance.RunWorker(t, engineWith(index.DefaultConfig)) }

func engineWith(config index.Config) func(*testing.T) conformance.Engine {
	return func(t *testing.T) conformance.Engine {
		clock := &setClock{at: storetest.Epoch}
		s := storetest.NewFast(t, storetest.Options(seam.Options{Clock: clock, Index: config, MinReserve: 4 << 10}))
		return conformance.Engine{
			Store: s,
			Now:   func() time.Time { return clock.Now().Wall },
			Advance: func(d time.Duration) {
				clock.advance(d)
				storetest.Inside(s).Wake.WakeAll() // its timers use the real clock
			},
			Jump: func(d time.Duration) {
				now := clock.Now()
				clock.set(now.Wall.Add(d), now.BootID, now.Boot)
				storetest.Inside(s).Wake.WakeAll()
			},
			Parked: func() int { return confJoined(storetest.Inside(s).Wake) },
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
