package liveness

import (
	"context"
	"time"

	"example.com/holdfast/queue"
)

// longestPause is the longest pause that a handler asks for.
const longestPause = time.Minute

// enqueueRefused enqueues a job whose first attempt pauses its queue.
func (p *producer) enqueueRefused() {
	j := p.jobIn(pausedQueue)
	j.pause = p.r.between(time.Second, longestPause)
	p.enqueue(j)
}

// enqueueExpiring enqueues a job that may expire in any pending state, and one
// that waits for it.
func (p *producer) enqueueExpiring() {
	j := p.job()
	j.message.Key = "expires"
	j.message.TTL = p.r.between(time.Second, 2*time.Minute)
	j.errors = pick[uint64](p.r, 0, 1)
	j.snooze = pick(p.r, 0, time.Hour)
	j.mayVanish = true
	p.enqueue(j)

	next := p.jobIn(j.queue)
	next.message.Key = j.message.Key
	p.enqueue(next)
}

// capQueue makes a queue refuse producers for a while. Follow-ups and ticks must
// still get in.
func (s *sim) capQueue(r dice) {
	s.capped = true
	s.setCap(1)
	s.sleep(r.between(time.Second, time.Minute))
	s.setCap(0)
}

// setCap tries until it succeeds.
func (s *sim) setCap(limit int) {
	configure := func(ctx context.Context, store queue.Store) error {
		return store.Configure(ctx, sideQueue, queue.ConfigureOptions{MaxPending: new(limit)})
	}
	for s.call(configure) != nil {
		s.sleep(5 * time.Second)
	}
	s.note(aboutFaults, "queue %s has MaxPending %d", sideQueue, limit)
}

// explainExpiry accepts that a late message waits for the next reap.
func (s *sim) explainExpiry(e queue.Entry) (time.Duration, string) {
	if s.storeFault == noWorkers {
		return indefinitely, ""
	}
	if wait := e.NotAfter.Sub(s.clock.now()) + s.longestReapInterval(); wait > 0 {
		return wait, ""
	}
	return 0, "nobody ends it"
}
