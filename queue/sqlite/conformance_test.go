package sqlite

import (
	"testing"
	"time"

	"example.com/holdfast/internal/history"
	"example.com/holdfast/queue/queuetest"
)

func TestConformance(t *testing.T) {
	queuetest.Run(t, func(t *testing.T) queuetest.Engine {
		clock := history.NewClock()
		s := newStore(t, &Options{Now: clock.Now, PollInterval: time.Millisecond})
		return queuetest.Engine{Store: s, Now: clock.Now, Advance: func(d time.Duration) { clock.Advance(d) }, Parked: s.parked}
	})
}
