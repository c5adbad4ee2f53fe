package memory

import (
	"flag"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
)

var modelRuns = flag.Uint64("model.runs", 7, "number of sequences that TestModel checks")

func TestModel(t *testing.T) {
	first := testrun.Seed(t)
	for run := range *modelRuns {
		clock := history.NewClock()
		s := New(&Options{Now: clock.Now})
		c := history.Caller{Mix: history.Standard.With(time.Minute).Theme(first + run), Make: history.On(s, clock)}
		c.Mix.Holder = "self"
		if (first+run)%2 == 1 { // more contention for keys
			c.Mix.Queues, c.Mix.IDs = []string{"mail"}, []string{"a", "b", "c", "d", "e"}
		}
		check := func() error { return s.db.Run(t.Context(), &core.Op{Apply: (*core.Tx).Check}) }
		if err := history.CheckSequence(t.Context(), c, first+run, 300, check); err != nil {
			t.Fatal(err)
		}
	}
}
