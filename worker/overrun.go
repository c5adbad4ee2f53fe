package worker

import (
	"errors"
	"time"
)

// A message that is stopped at the end of a budget keeps its place, so the next
// run starts with it. If it needs more than a whole budget and saves no progress,
// every run would repeat it and handle nothing else. Such an attempt therefore
// counts as a failure, like one that has timed out.

var errOverrun = errors.New("the attempt had more than half of the run's time budget, and neither finished nor saved progress; " +
	"raise the budget or divide the job into shorter steps")

// overrunAt returns the end of the budget if the attempt m, which has just been
// claimed, is expected to finish or make progress by then. Otherwise it returns
// zero. A first attempt may be interrupted, because it has repeated nothing.
func (u *untilIdle) overrunAt(m *claim) time.Time {
	used := u.clock.now.Sub(u.began)
	left := u.deadline.Sub(u.clock.now)
	if u.deadline.IsZero() || left <= used || m.d.Attempt() == 1 {
		return time.Time{}
	}
	return u.deadline
}

// failIfOverrun returns v, or a failure if v returns a message that did not fit
// in the budget.
func (m *claim) failIfOverrun(v verdict, now time.Time) verdict {
	// A handler that does its own draining returns Snooze(0) when it is stopped.
	stopped := v.action == ActionRelease || v.action == ActionSnooze && v.most == 0 && !v.sleeps
	if !stopped || m.overrunAt.IsZero() || now.Before(m.overrunAt) || m.advanced.Load() {
		return v
	}
	return failed(errOverrun, errOverrun.Error(), m.source.o.Retry, failuresOf(&m.d, false)).capped()
}
