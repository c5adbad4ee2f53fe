package history_test

import (
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/enginetest/history"
)

func TestCheckSequenceDetectsFaults(t *testing.T) {
	for _, fault := range []inject.StoreFault{
		inject.AcceptStaleReceipt, inject.LoseMessage, inject.DeliverTwice, inject.SplitUpdate,
	} {
		clock := history.NewClock()
		s := fault.Wrap(memory.New(&memory.Options{Now: clock.Now}))
		c := history.Caller{Mix: history.Standard.With(time.Minute), Make: history.On(s, clock)}
		if history.CheckSequence(t.Context(), c, 1, 5000, nil) == nil {
			t.Errorf("not detected: %s", fault)
		}
	}
}
