package liveness

import (
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// indefinitely is the wait behind a permanent fault. checkHealth asserts that
// the health report names each of them.
const indefinitely = 100 * year

// explain checks the reason that Show gives for the waiting of j against the
// ledger. It returns how long the reason is sure to last, which may be zero, or
// why it is no reason.
func (s *sim) explain(j *job, e queue.Entry) (wait time.Duration, objection string) {
	j.behind = nil
	if s.storeFault == diskFull {
		return indefinitely, ""
	}
	if e.State == queue.Processing {
		return s.explainLease(j, e)
	}
	switch b := e.Blocker; b.Reason {
	case queue.BlockedBySchedule:
		return s.explainDelay(b.Until, j.due)
	case queue.BlockedByBackoff:
		return s.explainDelay(b.Until, s.backoffLimit(j))
	case queue.BlockedByKind:
		return s.explainKind(j, b)
	case queue.BlockedByExpiry:
		return s.explainExpiry(e)
	case queue.BlockedByPause:
		if j.queue == pausedQueue && !b.Until.IsZero() { // a step back may double it
			return s.explainDelay(b.Until, s.clock.now().Add(2*longestPause))
		}
		if !s.paused || j.queue != pausedQueue {
			return 0, "the queue is not paused"
		}
		return indefinitely, ""
	case queue.BlockedByRate:
		return s.explainRate(j, b, "", s.limits.Rate.Count, s.limits.Rate.Per)
	case queue.BlockedByGroupPause:
		return s.explainGroupPause(j, b)
	case queue.BlockedByGroupConcurrency:
		return s.explainGroupConcurrency(j)
	case queue.BlockedByGroupRate:
		return s.explainRate(j, b, j.message.Group, s.limits.GroupRate.Count, s.limits.GroupRate.Per)
	case queue.BlockedByWorkers:
		return s.explainWorkers(j)
	case queue.BlockedByGeneration, queue.BlockedByChildren, queue.BlockedByKey, queue.BlockedByConcurrency, queue.BlockedByPriority:
		return s.explainBehind(j, b)
	}
	return 0, "no fault has that effect"
}

func (s *sim) explainLease(j *job, e queue.Entry) (time.Duration, string) {
	switch c := j.claim; {
	case c != nil && c.attempt == e.Attempts && c.process.alive():
		if c.suspect && c.process.running > 0 {
			return 0, "" // it waits for its turn to run alone
		}
		return 0, c.process.name + " neither runs nor settles it"
	case s.unconsumed(j.queue):
		return indefinitely, ""
	}
	// The store never shortens a lease that was taken while the clock was ahead.
	// checkHealth expects a finding for it.
	left := e.Deadline.Sub(s.clock.now())
	endedByBootClock := e.Overdue && left > 0
	if wait := left + s.longestReapInterval(); wait > 0 && s.clock.wasSet() && !endedByBootClock {
		return wait, ""
	}
	// An idle worker that has postponed its reap for one jump sees the next one only
	// when that reap is due, and postpones it again.
	jump := s.clock.repeatedJump(s.lease + s.longestReapInterval())
	if wait := time.Until(jump.Add(2 * s.lease)); wait > 0 {
		return wait, ""
	}
	return 0, "its worker is dead and nobody reaps it"
}

// explainDelay accepts a due time that is not later than limit.
func (s *sim) explainDelay(until, limit time.Time) (time.Duration, string) {
	switch now := s.clock.now(); {
	case !until.After(now):
		return 0, "that time has passed"
	case until.After(limit.Add(time.Millisecond)) && s.storeFault != clockIn1970 && s.storeFault != noWorkers:
		return 0, fmt.Sprintf("it is now %v, and it must be due by %v", now, limit)
	default:
		return until.Sub(now), ""
	}
}

// backoffLimit returns the latest end of a retry or snooze delay of j.
func (s *sim) backoffLimit(j *job) time.Time {
	if j.redoneDelay == 0 {
		return j.backoffEnds
	}
	return later(j.backoffEnds, s.correctedBy().Add(j.redoneDelay))
}

// correctedBy returns the latest time from which the store may have computed a
// tick or back-off again.
func (s *sim) correctedBy() time.Time {
	return later(s.clock.waitsOut(), s.lastFaultWall.Add(s.recoveryBound()))
}

func (s *sim) explainKind(j *job, b queue.Blocker) (time.Duration, string) {
	if j.message.Kind == "" {
		return 0, "every worker handles its kind"
	}
	return s.explainDelay(b.Until, s.backoffLimit(j))
}

// explainRate checks the rate of a group, or of the queue if group is empty.
func (s *sim) explainRate(j *job, b queue.Blocker, group string, rate int, per time.Duration) (time.Duration, string) {
	window := per*17/16 + time.Millisecond
	now := s.clock.now()
	claims := 0
	for _, at := range s.limitedClaims[group] {
		if now.Sub(at) <= window {
			claims++
		}
	}
	if j.queue != limitedQueue || rate == 0 || claims < rate {
		return 0, fmt.Sprintf("there were only %d recent claims", claims)
	}
	return s.explainDelay(b.Until, now.Add(window))
}

// explainWorkers accepts that no worker has a slot for j.
func (s *sim) explainWorkers(j *job) (time.Duration, string) {
	if s.unconsumed(j.queue) {
		return indefinitely, ""
	}
	for _, v := range s.services {
		handles := slices.Contains(v.queues, j.queue) && !(v.old && j.message.Kind == newKind)
		if handles && !s.busy(v) {
			return 0, v.process.name + " has a free slot"
		}
	}
	return 0, ""
}

// busy reports whether v is running as many handlers as it may.
func (s *sim) busy(v *service) bool {
	p := v.process
	runsAlone := func(j *job) bool {
		return j.claim != nil && j.claim.process == p && j.claim.suspect && !j.claim.settled
	}
	isolating := time.Since(p.postponed) < s.lease || slices.ContainsFunc(s.jobs, runsAlone)
	return p.running == v.concurrency || p.running > 0 && isolating
}

func (s *sim) unconsumed(name string) bool {
	return !slices.ContainsFunc(s.services, func(v *service) bool { return !v.retired && slices.Contains(v.queues, name) })
}

// explainBehind accepts another live message as the reason, if it can block j.
// That message needs a reason in its turn, so the chain ends at a running
// message, a due time or a permanent fault unless it is a cycle.
func (s *sim) explainBehind(j *job, b queue.Blocker) (time.Duration, string) {
	other, e := s.find(b.Message)
	if other == nil {
		return 0, "that message is not live"
	}
	var blocks bool
	switch sameQueue := other.queue == j.queue; b.Reason {
	case queue.BlockedByGeneration:
		blocks = sameQueue && other.ref.ID == j.ref.ID
	case queue.BlockedByChildren:
		blocks = other.parent == j
	case queue.BlockedByKey:
		blocks = sameQueue && j.message.Key != "" && other.message.Key == j.message.Key
	case queue.BlockedByConcurrency:
		blocks = sameQueue && e.State == queue.Processing && s.atConcurrencyLimit(j.queue)
	case queue.BlockedByPriority:
		blocks = sameQueue && e.State == queue.Ready && other.message.Priority > j.message.Priority
	}
	if !blocks {
		return 0, other.name + " cannot block it in that way"
	}
	for next := other; next != nil; next = next.behind {
		if next == j {
			return 0, other.name + " waits for it in turn"
		}
	}
	j.behind = other
	if b.Reason == queue.BlockedByConcurrency && s.limits.Concurrency > 1 {
		return 0, "" // another slot may become free first
	}
	return max(time.Until(other.excused), 0), ""
}

func (s *sim) atConcurrencyLimit(name string) bool {
	return name == limitedQueue && s.limits.Concurrency > 0 && s.status().Queues[name].Processing >= uint64(s.limits.Concurrency)
}
