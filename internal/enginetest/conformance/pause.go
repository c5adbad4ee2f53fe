package conformance

import (
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

var pauseCases = []testCase{
	{"claims find nothing until it is resumed", pauseClaims},
	{"enqueue and settlement still work", pauseOthers},
	{"idempotent", pauseTwice},
	{"other queues are unaffected", pauseOneQueue},
	{"a queue without messages", pauseUnknown},
	{"it outlives the messages", pauseOutlives},
	{"settings are independent", pauseIndependent},
	{"a timed pause ends by itself", pauseTimed},
	{"a pause is never shortened", pauseLongest},
	{"a resume ends a timed pause", pauseTimedResume},
	{"in the commit that returns a message", pauseWithRelease},
	{"a wrong clock does not prolong it", pauseWrongClock},
}

func pauseClaims(s *fixture) {
	s.puts(mail, "a", "b")
	s.pause(mail)
	equal(s, "paused", s.status(mail).Paused, true)
	s.wantGauges(mail, gauges{ready: 2})
	before := s.snapshot()
	s.takes(mail, 5, "")
	equal(s, "claimed", ids(s.update(queue.ClaimChange{Queue: mail})[0].Claimed.Deliveries), "")
	equal(s, "peek", idsOf(s.peek(mail, 5)), "")
	s.unchanged(before)
	s.resume(mail)
	equal(s, "paused", s.status(mail).Paused, false)
	s.takes(mail, 5, "a b")
}

func pauseOthers(s *fixture) {
	s.puts(mail, "a", "b", "c", "d")
	ds := s.takes(mail, 4, "a b c d")
	s.pause(mail)
	s.puts(mail, "e")
	s.ack(ds[0].Receipt)
	s.release(ds[1].Receipt, 0)
	s.fail(ds[2].Receipt, "no")
	s.extend(ds[3].Receipt, minute)
	s.Advance(minute)
	equal(s, "reaped", s.reapOne().ID, "d")
	s.reprocess("c")
	s.ack(s.load(mail, "b").Receipt)
	s.takes(mail, 5, "")
	s.wantGauges(mail, gauges{ready: 3})
	s.resume(mail)
	s.takes(mail, 5, "c d e")
}

func pauseTwice(s *fixture) {
	s.put(mail, "a")
	before := s.snapshot()
	s.resume(mail)
	s.unchanged(before)
	s.pause(mail)
	before = s.snapshot()
	s.pause(mail)
	s.unchanged(before)
	s.resume(mail)
	s.resume(mail)
	s.takes(mail, 5, "a")
}

func pauseOneQueue(s *fixture) {
	s.puts(mail, "a")
	s.puts(spool, "a")
	s.pause(mail)
	s.takes(spool, 5, "a")
	equal(s, "paused", s.status(spool).Paused, false)
	s.put(spool, "b")
	s.isDue(spool)
}

func pauseUnknown(s *fixture) {
	s.pause(mail)
	equal(s, "paused", s.status(mail).Paused, true)
	s.put(mail, "a")
	s.takes(mail, 5, "")
	s.resume(mail)
	s.takes(mail, 5, "a")
	s.refuses(queue.ErrInvalid, func() error { return s.Store.Pause(s.ctx, "a/", queue.PauseOptions{}) })
	s.refuses(queue.ErrInvalid, func() error { return s.Store.Resume(s.ctx, "a/", queue.ResumeOptions{}) })
}

func pauseOutlives(s *fixture) {
	s.put(mail, "a")
	s.pause(mail)
	s.clear(mail, true, 1)
	equal(s, "paused", s.status(mail).Paused, true)
	equal(s, "complete", s.status(mail).Complete(), true)
	s.put(mail, "a")
	s.takes(mail, 5, "")
}

func pauseIndependent(s *fixture) {
	check := func(paused bool, cursor, space string) {
		s.Helper()
		q := s.status(mail)
		equal(s, "paused, namespace", fmt.Sprint(q.Paused, q.FailedNamespace), fmt.Sprint(paused, space))
		s.cursorIs(mail, cursor)
	}
	s.pause(mail)
	s.setCursor(mail, "1")
	check(true, "1", "")
	s.keepFailedIn(mail, "bad")
	check(true, "1", "bad")
	s.setCursor(mail, "2")
	check(true, "2", "bad")
	s.resume(mail)
	check(false, "2", "bad")
	s.keepFailedIn(mail, "")
	s.pause(mail)
	check(true, "2", "")
}

func (s *fixture) pauseFor(name string, d time.Duration) {
	s.Helper()
	s.must(s.Store.Pause(s.ctx, name, queue.PauseOptions{For: d}))
}

func pauseTimed(s *fixture) {
	s.pauseFor(mail, time.Hour)
	until := s.Now().Add(time.Hour)
	p := s.parkDue(mail)
	s.put(mail, "a")
	s.Advance(time.Hour - time.Millisecond)
	p.stillBlocked()
	s.takes(mail, 1, "")
	equal(s, "paused", s.status(mail).Paused, true)
	s.sameTime("paused until", s.status(mail).PausedUntil, until)
	s.wantBlocker(mail, "a", queue.Blocker{Reason: queue.BlockedByPause, Until: until})
	s.wantFindings("warning paused mail")
	due, err := s.Store.NextDue(s.ctx, mail)
	s.must(err)
	s.sameTime("next due", due.Next, until)

	p.returns(func() { s.Advance(time.Millisecond) })
	equal(s, "paused", s.status(mail).Paused, false)
	s.sameTime("paused until", s.status(mail).PausedUntil, time.Time{})
	s.wantFindings("") // the wait for a worker has only just begun
	s.take(mail, "a")
	s.refuses(queue.ErrInvalid, func() error { return s.Store.Pause(s.ctx, mail, queue.PauseOptions{For: -1}) })
}

func pauseLongest(s *fixture) {
	s.pauseFor(mail, minute)
	s.pauseFor(mail, time.Hour)
	s.pauseFor(mail, 2*minute)
	s.sameTime("paused until", s.status(mail).PausedUntil, s.Now().Add(time.Hour))
	s.pause(mail)
	s.pauseFor(mail, minute)
	s.sameTime("paused until", s.status(mail).PausedUntil, time.Time{})
	s.Advance(2 * time.Hour)
	equal(s, "paused", s.status(mail).Paused, true)
}

func pauseTimedResume(s *fixture) {
	s.put(mail, "a")
	s.pauseFor(mail, time.Hour)
	s.parkDue(mail).returns(func() { s.resume(mail) })
	s.take(mail, "a")
}

func pauseWithRelease(s *fixture) {
	s.puts(mail, "a", "b")
	release := queue.ReleaseChange{Receipt: s.running()}
	pause := queue.PauseChange{Queue: mail, Options: queue.PauseOptions{For: minute}}
	s.update(release, pause)
	s.takes(mail, 2, "")
	s.Advance(minute)
	s.refusedAt(1, queue.ErrStale, pause, release)
	equal(s, "failures", s.takes(mail, 2, "a b")[0].Failures, 0)
}

func pauseWrongClock(s *fixture) {
	s.puts(mail, "a", "b")
	s.whileAhead(year, func() { s.pauseFor(mail, minute) })
	s.ack(s.take(mail, "a").Receipt)

	s.whileAhead(minute, func() { s.pauseFor(mail, minute) }) // a small step is waited out
	s.takes(mail, 1, "")
	s.Advance(2 * minute)
	s.take(mail, "b")
}
