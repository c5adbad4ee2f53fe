package liveness

import (
	"context"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// auditEvery is the time between two audits. A stall is noticed up to this much
// later than the bounds say.
const auditEvery = 5 * time.Second

func (s *sim) auditFor(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		s.sleep(auditEvery)
		s.unlocked(synctest.Wait) // so that the store and the ledger stand still
		if s.recovered() && !s.storeFault.isOutage() {
			s.auditJobs()
			s.auditSchedules()
		}
	}
}

// auditUntilSteady goes on until steadyPhase has passed without a crash.
func (s *sim) auditUntilSteady() {
	for time.Since(s.lastFault) < s.recoveryBound()+steadyPhase && len(s.report.violations) == 0 {
		s.auditFor(auditEvery)
	}
}

// auditJobs checks that every live job is running or has a reason to wait.
func (s *sim) auditJobs() {
	now := time.Now()
	for _, j := range s.jobs {
		if !j.owed || j.excused.After(now) {
			continue
		}
		if j.running > 0 {
			j.excused = now
			continue
		}
		e, live := s.show(j)
		if !live {
			continue
		}
		wait, objection := s.explain(j, e)
		if objection == "" {
			j.excused = now.Add(min(wait, recheckEvery))
			continue
		}
		// Its reason may have ended at any time since the previous audit.
		waited := now.Sub(later(j.excused, s.lastFault.Add(s.recoveryBound())))
		if waited > auditEvery+wakeBound {
			s.violate(ruleWaiting, j.name, "%s, waiting for %q, but %s", e.State, e.Blocker, objection)
		}
	}
}

// auditHistories checks that each retained job that was acked shows that attempt.
func (s *sim) auditHistories() {
	for _, j := range s.jobs {
		if !j.acked || j.unrecorded || j.message.Retention != rules.MaxLease || s.storeFault.isOutage() {
			continue
		}
		e, err := s.observer.handle.Store.Show(context.Background(), j.ref)
		if err != nil || len(e.History) == 0 {
			s.violate(ruleHistory, j.name, "it has no history: %v", err)
		} else if last := e.History[len(e.History)-1]; last.Number != j.claim.attempt || last.Ended != "completed" {
			s.violate(ruleHistory, j.name, "attempt %d was acked, but the last is %+v", j.claim.attempt, last)
		}
	}
}

// recheckEvery is how long the audit relies on a reason that lasts.
const recheckEvery = 10 * time.Minute

// show returns the stored form of j. If j is not live, it tells the ledger why.
func (s *sim) show(j *job) (e queue.Entry, live bool) {
	ctx := context.Background()
	store := s.observer.handle.Store
	page, err := store.List(ctx, j.ref.Queue, queue.ListOptions{State: queue.Live, ID: j.ref.ID})
	s.must(err)
	for _, listed := range page.Entries {
		shown, err := store.Show(ctx, listed.Ref())
		s.must(err)
		if s.jobOf(shown.Ref(), shown.Payload) == j {
			return shown, true
		}
	}
	outcome, err := store.Outcome(ctx, j.ref)
	s.must(err)
	if outcome.State == queue.Failed {
		s.failed(j, outcome.Error)
	} else {
		s.vanished(j)
	}
	return e, false
}

// find returns the job of a live message, which the audit watches from then on.
func (s *sim) find(ref queue.Ref) (*job, queue.Entry) {
	e, err := s.observer.handle.Store.Show(context.Background(), ref)
	if err != nil || !e.State.Live() {
		return nil, queue.Entry{}
	}
	j := s.jobOf(ref, e.Payload)
	if !j.owed {
		s.owe(j)
	}
	return j, e
}
