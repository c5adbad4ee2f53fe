package liveness

import (
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// The ledger records what the store has promised and what has happened. The
// assertions compare the store with it.
type ledger struct {
	jobs        []*job
	generations map[string]*job
	schedules   []*schedule

	limitedClaims map[string][]time.Time // wall times of the claims from limitedQueue, by group and under ""
	unseenClaim   time.Time              // when a process last died in a commit with a claim
	activity
}

// activity counts the work that explains commits and log lines.
type activity struct{ attempts, renewals, saves, crashes int }

// An entry is the ledger's record of one job.
type entry struct {
	ref  queue.Ref // zero until it is known to be in the store
	owed bool      // it is live, as far as the ledger knows
	due  time.Time // the latest that the enqueue can have made it due

	claim   *claim // the latest one
	running int    // handlers

	acked      bool
	unrecorded bool // the disk may have been full at its ack, which then keeps only an outcome
	maybeAcked bool // its worker died in a commit with the ack
	cancelled  bool // Cancel has succeeded
	mayVanish  bool // it may have been cancelled or replaced
	mayFail    bool // its handler has asked for that, or has crashed on its last attempt

	backoffEnds time.Time     // the latest end of a retry or snooze delay, by the wall clock
	redoneDelay time.Duration // the longest delay that began while the clock was far ahead

	excused time.Time // on the monotonic clock: it may wait until then
	behind  *job      // the blocker at the last audit
}

// A claim is one lease on a job.
type claim struct {
	process   *process
	attempt   uint64
	suspect   bool      // it has been reaped repeatedly, so it may have to run alone
	at        time.Time // on the monotonic clock
	settled   bool
	unhandled bool // it was released for lack of a handler
}

func (j *job) excuseUntil(t time.Time) { j.excused = later(j.excused, t) }

// accepted records that j is in the store.
func (s *sim) accepted(j *job, ref queue.Ref) {
	if j.ref == ref {
		return
	}
	if j.ref.Generation != "" {
		s.violate(ruleRepeated, j.name, "it was enqueued twice")
	}
	s.note(j.name, "is %s/%s", ref.Queue, ref.ID)
	j.ref = ref
	s.generations[ref.Generation] = j
	s.owe(j)
}

func (s *sim) owe(j *job) {
	j.owed = !j.acked
	j.excused = time.Now()
}

// committed records a worker's Update. at is the latest time that it can have used.
func (s *sim) committed(p *process, changes []queue.Change, applied []queue.Applied, at reading) {
	for i, c := range changes {
		switch c := c.(type) {
		case queue.ClaimChange:
			for _, d := range applied[i].Claimed.Deliveries {
				s.claimed(p, d, at)
			}
		case queue.ExtendChange:
			s.renewals++
		case queue.EnqueueChange:
			s.jobOf(applied[i].Enqueued.Ref(), c.Message.Payload)
		case queue.AckChange:
			j := s.settled(c.Receipt, "acked", 0, at)
			j.acked = true
			j.unrecorded = s.diskFilled || !s.diskFilledUntil.Before(j.claim.at)
			j.owed = false
		case queue.RetryChange:
			s.settled(c.Receipt, "retried or failed", c.Options.Delay, at)
		case queue.ReleaseChange:
			j := s.settled(c.Receipt, "released", c.Options.Delay, at)
			if c.Options.Unhandled {
				j.claim.unhandled = true
			} else if j.claim.suspect && c.Options.Delay == 0 {
				p.postponed = time.Now()
			}
		}
	}
}

// interrupted records an Update whose process died. It may have been committed.
func (s *sim) interrupted(changes []queue.Change, at reading) {
	for _, c := range changes {
		switch c := c.(type) {
		case queue.ClaimChange:
			s.unseenClaim = time.Now()
		case queue.AckChange:
			s.generations[c.Receipt.Generation].maybeAcked = true
		case queue.RetryChange:
			s.generations[c.Receipt.Generation].backsOff(c.Options.Delay, at)
		case queue.ReleaseChange:
			s.generations[c.Receipt.Generation].backsOff(c.Options.Delay, at)
		}
	}
}

func (s *sim) claimed(p *process, d queue.Delivery, at reading) {
	j := s.jobOf(d.Receipt.Ref(), d.Payload)
	s.note(j.name, "claimed by %s: attempt %d, %d failures, %d expiries", p.name, d.Attempt(), d.Failures, d.Expiries)
	switch last := j.claim; {
	case j.acked:
		s.violate(ruleRepeated, j.name, "it was delivered after its ack")
	case last != nil && !last.settled && last.process.alive() && !s.leasesAtRiskSince(last.at):
		s.violate(ruleRepeated, j.name, "%s still has attempt %d", last.process.name, last.attempt)
	}
	j.claim = &claim{process: p, attempt: d.Attempt(), suspect: d.Expiries-d.UncountedExpiries > 1, at: time.Now()}
	j.maybeAcked = false
	j.behind = nil
	s.owe(j)
	if j.queue == limitedQueue {
		if s.limitedClaims == nil {
			s.limitedClaims = map[string][]time.Time{}
		}
		for _, group := range slices.Compact([]string{"", d.Group}) {
			s.limitedClaims[group] = append(s.limitedClaims[group], at.wall)
		}
	}
}

func (s *sim) settled(r queue.Receipt, how string, delay time.Duration, at reading) *job {
	j := s.generations[r.Generation]
	s.note(j.name, "%s; delay %v", how, delay)
	j.claim.settled = true
	j.backsOff(delay, at)
	j.excused = time.Now()
	return j
}

func (j *job) backsOff(delay time.Duration, at reading) {
	switch {
	case delay == 0:
	case at.farAhead():
		j.redoneDelay = max(j.redoneDelay, delay)
	default:
		j.backoffEnds = later(j.backoffEnds, at.wall.Add(delay))
	}
}

// started records the start of a handler.
func (s *sim) started(j *job) {
	s.attempts++
	for _, child := range j.children {
		if !child.optional && !child.acked && !child.maybeAcked {
			s.violate(ruleParent, j.name, "%s has not completed", child.name)
		}
	}
	if j.schedule != nil {
		j.schedule.left = s.clock.read()
	}
}

// failed records that the store has failed j, and checks that it had a reason.
func (s *sim) failed(j *job, cause string) {
	s.note(j.name, "has failed: %s", cause)
	j.owed = false
	if !s.deservesFailure(j) {
		s.violate(ruleFailed, j.name, "%s", cause)
	}
}

func (s *sim) deservesFailure(j *job) bool {
	if j.mayFail || j.oversized || j.message.TTL != 0 && s.clock.wasSet() {
		return true
	}
	if j.claim == nil {
		return s.lacksChild(j)
	}
	// Injected faults can use up the expiries of any message. Another job's
	// crash must never take the last one.
	last := j.claim
	injected := !last.process.crashed && (!last.process.alive() || s.leasesAtRiskSince(last.at))
	j.mayFail = !last.settled && last.attempt >= s.retry.MaxExpiries && injected ||
		last.attempt+1 >= s.retry.MaxExpiries && s.unseenClaim.After(last.at)
	return j.mayFail
}

// lacksChild reports whether a required descendant of j has had a reason to end
// without completing.
func (s *sim) lacksChild(j *job) bool {
	return slices.ContainsFunc(j.children, func(child *job) bool {
		return !child.optional && (child.mayVanish || s.deservesFailure(child) || s.lacksChild(child))
	})
}

// vanished records that j is neither live nor failed, and checks that it had a
// reason.
func (s *sim) vanished(j *job) {
	s.note(j.name, "is gone")
	j.owed = false
	switch {
	case j.mayVanish:
	case !j.maybeAcked:
		s.violate(ruleRuns, j.name, "it is gone without an ack")
	case j.followUp != nil && j.followUp.ref.ID == "":
		j.followUp.ref = queue.Ref{Queue: j.followUp.queue, ID: j.followUp.message.ID}
		s.owe(j.followUp)
	}
}
