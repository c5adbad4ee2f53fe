package history_test

import (
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/enginetest/history"
)

func TestCheckSequenceDetectsFaults(t *testing.T) {
	detects := func(fault inject.StoreFault) bool {
		for seed := range uint64(10 * len(history.Themes)) {
			clock := history.NewClock()
			s := fault.Wrap(memory.New(&memory.Options{Now: clock.Now}))
			c := history.Caller{Mix: history.Standard.With(time.Minute).Theme(seed), Make: history.On(s, clock)}
			if history.CheckSequence(t.Context(), c, seed, 100, nil) != nil {
				return true
			}
		}
		return false
	}
	basic := []inject.StoreFault{inject.AcceptStaleReceipt, inject.LoseMessage, inject.DeliverTwice, inject.SplitUpdate}
	for _, fault := range append(basic, inject.FeatureFaults...) {
		if !detects(fault) {
			t.Errorf("not detected: %s", fault)
		}
	}
}
