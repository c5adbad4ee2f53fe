package liveness

import (
	"context"
	"time"

	"example.com/holdfast/queue"
)

// What an hour without new work may cost.
const (
	idleCommits       = 10 // for expired keys and outcomes, and for collection
	commitsPerAttempt = 8  // its claim, renewals and settlement
	commitsPerOrphan  = 2 * 70

	// postponedEvery is how often the store tries to fire a tick on a full disk.
	postponedEvery = 10 * time.Second

	idleLines       = 10 // of one worker
	linesPerAttempt = 2
	linesPerOrphan  = 70

	// troubleLines is allowed while the store refuses or blocks calls.
	troubleLines = 20 * 60
)

func (s *sim) status() queue.Status {
	status, err := s.observer.handle.Store.Status(context.Background(), queue.StatusOptions{})
	s.must(err)
	return status
}

// revision returns the number of commits so far. Behind a stopped writer there
// can be none, and a read would block.
func (s *sim) revision() uint64 {
	if s.storeFault == stoppedWriter {
		return 0
	}
	return s.status().Revision
}

// checkQuietHour checks that workers that have next to nothing to run cause few
// commits and log lines, but do log an outage.
func (s *sim) checkQuietHour() {
	revision, attempts := s.revision(), s.attempts
	for _, v := range s.services {
		v.logLines = 0
	}
	s.auditFor(quietPhase)
	commits := int(s.revision() - revision)
	attempts = s.attempts - attempts

	mostCommits := idleCommits + commitsPerAttempt*attempts
	mostLines := idleLines + linesPerAttempt*attempts
	for _, c := range s.schedules {
		period := c.period
		if s.storeFault == diskFull {
			period = postponedEvery
		}
		mostCommits += int(quietPhase/period) + 1
	}
	for _, j := range s.jobs {
		if j.owed && j.message.Kind == orphanKind {
			mostCommits += commitsPerOrphan
			mostLines += linesPerOrphan
		}
	}
	if s.storeFault.isOutage() || s.storeFault == diskFull {
		mostLines += troubleLines
	}

	s.note(aboutFaults, "the quiet hour had %d attempts and %d commits", attempts, commits)
	if commits > mostCommits {
		s.violate(ruleCommits, "store", "%d commits in an hour, want at most %d", commits, mostCommits)
	}
	for _, v := range s.services {
		switch {
		case v.logLines > mostLines:
			s.violate(ruleLogs, v.process.name, "%d lines in an hour, want at most %d", v.logLines, mostLines)
		case v.logLines == 0 && !v.retired && s.storeFault.isOutage():
			s.violate(ruleLogs, v.process.name, "no line in an hour, although %s", s.storeFault)
		}
	}
}
