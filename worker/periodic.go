package worker

import (
	"cmp"
	"slices"
	"time"
)

// fireAfter is how long a queue may go without a claim or a WaitDue call before
// the worker fires its ticks separately. It is half the shortest interval.
const fireAfter = 500 * time.Millisecond

// A ticker fires the ticks of schedules when no claim or WaitDue call does.
type ticker struct {
	*env

	firing  bool // a FirePeriodic call is in progress
	backoff callBackoff
}

// fire keeps schedules running while the worker has no slot for a queue.
func (t *ticker) fire() {
	unattended := func(s *source) bool { return !s.empty && s.backoff.failures == 0 && t.clock.due(s.fireAt) }
	if t.shutdown.phase != running || t.firing || !slices.ContainsFunc(t.sources, unattended) || !t.clock.due(t.backoff.after) {
		return
	}
	t.firing = true
	t.calls.beginSide(OpReap, func() func() {
		next, err := t.store.FirePeriodic(t.shutdown.claimCtx)
		return func() { t.fired(next, err) }
	})
}

func (t *ticker) fired(next time.Duration, err error) {
	t.firing = false
	if err != nil {
		if !cancelledBy(t.shutdown.claimCtx, err) {
			t.failures.record(OpReap, &t.backoff, err) // it is a part of Reap
		}
		return
	}
	t.backoff.reset()
	for _, s := range t.sources {
		s.fireAt = t.clock.now.Add(min(cmp.Or(next, t.o.ReapEvery), t.o.ReapEvery))
	}
}
