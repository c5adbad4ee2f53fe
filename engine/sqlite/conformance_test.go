package sqlite

import (
	"hash/crc32"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/conformance"
	"example.com/holdfast/internal/enginetest/history"
)

// The race detector slows the driver, which is translated C, about eight times.
// Such a run gets a fixed eighth of the cases.
func TestConformance(t *testing.T) {
	conformance.Run(t, conformance.Sampled(16, func(t *testing.T) conformance.Engine {
		if testrun.RaceDetector() && !testrun.Exhaustive() && crc32.ChecksumIEEE([]byte(t.Name()))%8 != 0 {
			t.Skip("run without the race detector")
		}
		return openEngine(t)
	}))
}

func TestWorker(t *testing.T) {
	testrun.NeedFull(t, "repeats the memory engine's test")
	conformance.RunWorker(t, openEngine)
}

func openEngine(t *testing.T) conformance.Engine {
	clock := history.NewClock()
	s := newStore(t, &Options{Now: clock.Now, PollInterval: 5 * time.Millisecond})
	return conformance.Engine{Store: s, Now: clock.Now, Advance: func(d time.Duration) { clock.Advance(d) }, Parked: s.parked}
}

// In the conformance suite the writer finds most records in its cache. Here it
// has to read them back from SQL for every call.
func TestModelWithoutCache(t *testing.T) {
	if testrun.RaceDetector() {
		t.Skip("makes one call at a time, and takes minutes with the race detector")
	}
	seed := testrun.Seed(t)
	for run := range depth(testrun.Size(1, 2), 100) {
		clock := history.NewClock()
		s := newStore(t, &Options{Now: clock.Now})
		c := history.Caller{Mix: history.Standard.With(time.Minute).Theme(seed + uint64(run)), Make: history.On(s, clock)}
		c.Mix.Holder = "process"
		must(t, history.CheckSequence(t.Context(), c, seed+uint64(run), testrun.Size(60, 300), func() error {
			s.db.writer.tables = nil
			return s.Verify(t.Context())
		}))
	}
}
