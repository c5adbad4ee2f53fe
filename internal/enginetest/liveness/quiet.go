package liveness

import (
	"context"
	"time"

	"example.com/holdfast/queue"
)

// What any hour without new work may cost. Ticks and delayed messages still run
// meanwhile, and have an allowance of their own.
const (
	idleCommits       = 10 // for expired keys, and for collection
	commitsPerAttempt = 2  // its claim and its settlement
	commitsPerCrash   = 20 // to reap and release the other messages of the worker
	commitsPerExpiry  = 2  // to end it, and to delete its outcome
	commitsPerOrphan  = 50 // two for each delivery, at intervals that double

	idleLines       = 10 // of one worker
	linesPerAttempt = 1
	linesPerCrash   = 10
	linesInOutage   = 40
	linesPerRestart = 4

	// On a full disk the store tries to fire each due tick every 10 s. Each worker
	// then collects once a minute, which logs and compacts what those commits wrote.
	commitsPerCollection = 2
	fullDiskTickEvery    = 10 * time.Second
	fullDiskCollectEvery = time.Minute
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

// checkQuiet checks that workers that have next to nothing to run cause few
// commits and log lines, but do log an outage. d is at most an hour.
func (s *sim) checkQuiet(d time.Duration) {
	revision := s.revision()
	s.activity = activity{}
	for _, v := range s.services {
		v.logLines = 0
	}
	s.auditFor(d)

	commits := int(s.revision() - revision)
	mostCommits, mostLines := s.allowance(d)
	s.note(aboutFaults, "%v without new work had %d attempts and %d commits", d, s.attempts, commits)
	if commits > mostCommits {
		s.violate(ruleCommits, "store", "%d commits in %v, want at most %d", commits, d, mostCommits)
	}
	for _, v := range s.services {
		switch {
		case v.logLines > mostLines:
			s.violate(ruleLogs, v.process.name, "%d lines in %v, want at most %d", v.logLines, d, mostLines)
		case v.logLines == 0 && !v.retired && s.storeFault.isOutage():
			s.violate(ruleLogs, v.process.name, "no line in %v, although %s", d, s.storeFault)
		}
	}
}

// allowance returns the most commits of the store, and log lines of one worker,
// in the quiet time d that has just passed.
func (s *sim) allowance(d time.Duration) (commits, lines int) {
	times := func(every time.Duration) int { return int(d/every) + 1 }
	commits = idleCommits + commitsPerAttempt*s.attempts + s.renewals + s.saves + commitsPerCrash*s.crashes
	lines = idleLines + linesPerAttempt*s.attempts + linesPerCrash*s.crashes
	for _, c := range s.schedules {
		commits += times(c.period)
	}
	for _, j := range s.jobs {
		if j.message.TTL != 0 {
			commits += commitsPerExpiry
		}
		if j.owed && j.message.Kind == orphanKind {
			commits += commitsPerOrphan
		}
	}
	switch s.storeFault {
	case diskFull:
		commits += len(s.schedules)*times(fullDiskTickEvery) + commitsPerCollection*len(s.services)*times(fullDiskCollectEvery)
		lines += linesInOutage + times(fullDiskCollectEvery)
	case stoppedWriter:
		lines += linesInOutage
	case deadWriter:
		lines += linesPerRestart * times(restartDelay)
	}
	return commits, lines
}
