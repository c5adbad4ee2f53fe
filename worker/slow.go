package worker

import (
	"slices"
	"time"

	"example.com/holdfast/internal/rules"
)

// slowAfter is how long a store call may take before the worker reports it.
const slowAfter = 10 * time.Second

// slowCalls tracks the store calls in progress, except those that wait by design.
type slowCalls struct {
	calls    []*timedCall // oldest first
	reported int          // events since the store was last responsive
	since    time.Time    // start of the call that was reported first
	next     time.Time    // of the next event, if reported is not zero
}

type timedCall struct {
	op    string
	began time.Time
}

func (w *worker) callBegan(op string) *timedCall {
	c := &timedCall{op, w.now}
	w.slow.calls = append(w.slow.calls, c)
	return c
}

func (w *worker) callReturned(c *timedCall) {
	s := &w.slow
	s.calls = slices.DeleteFunc(s.calls, func(other *timedCall) bool { return other == c })
	stillSlow := len(s.calls) > 0 && w.now.Sub(s.calls[0].began) >= slowAfter
	if s.reported > 0 && !stillSlow {
		s.reported = 0
		w.emit(Event{Kind: eventStoreAnswered, Op: c.op, Elapsed: w.now.Sub(s.since)}, "")
	}
}

// reportSlow reports the oldest call at growing intervals.
func (w *worker) reportSlow() {
	s := &w.slow
	if len(s.calls) == 0 {
		return
	}
	oldest := s.calls[0]
	if s.reported == 0 {
		s.since = oldest.began
		s.next = oldest.began.Add(slowAfter)
	}
	if !w.due(s.next) {
		return
	}
	w.emit(Event{Kind: eventStoreSlow, Op: oldest.op, Elapsed: w.now.Sub(oldest.began)}, "")
	s.next = w.now.Add(rules.Doubled(slowAfter, longestLogInterval, uint64(s.reported)))
	s.reported++
	w.due(s.next) // sets the timer
}
