package liveness

import (
	"context"
	"slices"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
)

const (
	maxWait       = 2 * time.Minute // for queue.HealthOptions
	healthTimeout = 10 * time.Second
)

// A finding is the part of a queue.Finding that identifies it.
type finding struct {
	code  queue.FindingCode
	queue string
}

// expectation holds the findings that a report may have, and whether it must.
type expectation map[finding]bool

func (e expectation) add(code queue.FindingCode, name string, required bool) {
	f := finding{code, name}
	e[f] = e[f] || required
}

// checkHealth compares the health report with the permanent faults.
func (s *sim) checkHealth() {
	s.unlocked(synctest.Wait)
	expected := s.expectedFindings()
	began := time.Now()
	revision := s.revision()
	steps := s.observer.steps.Load()

	ctx, cancel := context.WithTimeout(context.Background(), healthTimeout)
	defer cancel()
	var health queue.Health
	var err error
	s.unlocked(func() { health, err = s.observer.handle.Store.Health(ctx, queue.HealthOptions{MaxWait: maxWait}) })
	if err != nil {
		s.violate(ruleUnnamed, aboutHealth, "no report: %v", err)
		return
	}
	// Others can commit only if the call has let time pass.
	if s.observer.steps.Load() != steps || time.Since(began) == 0 && s.revision() != revision {
		s.violate(ruleReadOnly, aboutHealth, "the store has changed")
	}

	for _, f := range health.Findings {
		s.note(aboutHealth, "%s %s %q: %s", f.Severity, f.Code, f.Queue, f.Detail)
	}
	for _, f := range health.Findings {
		if _, allowed := expected[finding{f.Code, f.Queue}]; !allowed || f.Remedy == "" {
			s.violate(ruleUnclean, aboutHealth, "%+v", f)
		}
	}
	s.checkNamesStuckParts(health)
	for want, required := range expected {
		named := slices.ContainsFunc(health.Findings, func(f queue.Finding) bool { return want == finding{f.Code, f.Queue} })
		if required && !named {
			s.violate(ruleUnnamed, aboutHealth, "want %s for the queue %q", want.code, want.queue)
		}
	}
}

func (s *sim) expectedFindings() expectation {
	e := expectation{}
	s.expectStoreFindings(e)
	// In 1970 nothing has an age, and in an outage the report may stop at that.
	aged := s.storeFault != clockIn1970 && !s.storeFault.isOutage()
	if s.paused {
		e.add(queue.FindingPaused, pausedQueue, aged && !s.clock.repeats(maxWait))
	}
	for _, part := range s.stuck {
		e.add(part.code, tenantQueue, true)
	}
	for _, name := range allQueues {
		if s.unconsumed(name) || s.storeFault.isOutage() || s.storeFault == diskFull {
			e.add(queue.FindingUnclaimed, name, false)
			e.add(queue.FindingLimited, name, false)
			e.add(queue.FindingOverdueLeases, name, false)
		}
	}
	for _, c := range s.schedules {
		if s.storeFault != noFault && s.storeFault != clockIn1970 {
			dueBy := later(s.clock.waitsOut(), s.lastFaultWall).Add(c.period)
			overdue := !s.jumpedFar && s.clock.now().Sub(dueBy) > maxWait
			e.add(queue.FindingOverdueTicks, c.Queue, s.storeFault == noWorkers && overdue)
		}
	}
	for _, j := range s.jobs {
		if j.owed {
			s.expectJobFindings(e, j, aged)
		}
	}
	return e
}

func (s *sim) expectStoreFindings(e expectation) {
	switch s.storeFault {
	case clockIn1970:
		e.add(queue.FindingClock, "", true)
	case diskFull:
		e.add(queue.FindingLowSpace, "", true)
	case stoppedWriter:
		e.add(queue.FindingStuckLock, "", true)
	case deadWriter:
		e.add(queue.FindingNeedsRecovery, "", true)
	}
	if s.diskTight {
		e.add(queue.FindingLowSpace, "", false)
	}
	// The store waits out a small step back, and cannot correct a large one
	// without a worker.
	if s.clock.waitsOut().After(s.clock.now()) || s.jumpedFar && s.storeFault != noFault {
		e.add(queue.FindingClock, "", false)
	}
}

// expectJobFindings adds the findings that a live job calls for.
func (s *sim) expectJobFindings(e expectation, j *job, aged bool) {
	if j.message.Kind != "" && j.claim != nil {
		e.add(queue.FindingUnhandledKind, j.queue, aged && j.claim.unhandled && j.message.Kind == orphanKind)
	}
	// Pauses that the faults began may have followed each other without an ack.
	if j.queue == pausedQueue || j.queue == mainQueue && j.message.Group == bannedGroup {
		e.add(queue.FindingLongPause, j.queue, false)
	}
	if s.storeFault.isOutage() {
		e.add(queue.FindingClock, j.queue, false)
		e.add(queue.FindingNoProgress, j.queue, false)
		if s.groupStopped && j.queue == mainQueue && j.message.Group == stoppedGroup {
			e.add(queue.FindingPaused, j.queue, false)
		}
		return
	}
	stored, live := s.show(j)
	if !live {
		return
	}
	switch stored.State {
	case queue.Ready:
		s.expectReadyFindings(e, j, aged)
	case queue.Processing:
		s.expectLeaseFindings(e, j, stored, aged)
	}
}

func (s *sim) expectReadyFindings(e expectation, j *job, aged bool) {
	if _, objection := s.explainWorkers(j); objection == "" {
		// The other queues may report a pause or a limit instead.
		plain := j.queue == mainQueue || j.queue == sideQueue
		waited := j.witness && j.claim == nil && s.unconsumed(j.queue) && !s.clock.repeats(maxWait)
		e.add(queue.FindingUnclaimed, j.queue, aged && plain && waited)
	}
	if s.atConcurrencyLimit(j.queue) {
		e.add(queue.FindingLimited, j.queue, false)
	}
	if s.groupStopped && j.queue == mainQueue && j.message.Group == stoppedGroup {
		e.add(queue.FindingPaused, j.queue, aged && j.witness && !s.clock.repeats(maxWait))
	}
}

func (s *sim) expectLeaseFindings(e expectation, j *job, stored queue.Entry, aged bool) {
	// No handler of the other queues takes that long, but a dead worker's lease may.
	held := s.clock.now().Sub(stored.History[len(stored.History)-1].StartedAt)
	if j.claim != nil { // the clock may have been set back since the claim
		held = max(held, time.Since(j.claim.at))
	}
	if j.queue != tenantQueue && held >= maxWait {
		e.add(queue.FindingNoProgress, j.queue, false)
	}
	switch left := stored.Deadline.Sub(s.clock.now()); {
	case stored.Overdue:
		e.add(queue.FindingOverdueLeases, j.queue, aged && -left > maxWait)
	case left > s.lease: // it was taken while the clock was ahead
		abandoned := j.claim == nil || !j.claim.process.alive()
		e.add(queue.FindingClock, j.queue, aged && abandoned && left > s.lease+maxWait)
	}
}
