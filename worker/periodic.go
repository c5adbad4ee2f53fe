package worker

import (
	"cmp"
	"slices"
	"time"
)

// fireAfter is how long a queue may go without a claim or a WaitDue call before
// the worker fires its ticks separately. It is half the shortest interval.
const fireAfter = 500 * time.Millisecond

// firePeriodic keeps schedules running while the worker has no slot for a queue.
func (w *worker) firePeriodic() {
	unattended := func(s *source) bool { return !s.empty && s.claims.failures == 0 && w.due(s.fireAt) }
	if w.phase != running || w.firing || !slices.ContainsFunc(w.sources, unattended) || !w.due(w.fires.after) {
		return
	}
	w.firing = true
	w.beginSide("reap", func() func() {
		next, err := w.store.FirePeriodic(w.claimCtx)
		return func() { w.fired(next, err) }
	})
}

func (w *worker) fired(next time.Duration, err error) {
	w.firing = false
	if err != nil {
		if !cancelledBy(w.claimCtx, err) {
			w.failed("reap", &w.fires, err) // it is a part of Reap
		}
		return
	}
	w.fires.reset()
	for _, s := range w.sources {
		s.fireAt = w.now.Add(min(cmp.Or(next, w.o.ReapEvery), w.o.ReapEvery))
	}
}
