package conformance

import (
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

var releaseCases = []testCase{
	{"at once, uncounted", releaseAtOnce},
	{"a snooze", releaseSnooze},
	{"cancels the expiry of a reaped message", releaseReaped},
}

func releaseAtOnce(s *fixture) {
	s.puts(mail, "a", "b")
	d := s.take(mail, "a")
	s.release(d.Receipt, 0)
	e := s.entry(mail, "a")
	equal(s, "state, returned", fmt.Sprint(e.State, e.Returned), fmt.Sprint(queue.Ready, "released"))
	equal(s, "attempts, uncounted, expiries", [3]uint64{e.Attempts, e.Uncounted, e.Expiries}, [3]uint64{1, 1, 0})
	s.sameTime("not before", e.NotBefore, time.Time{})
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Claimed: 1, Released: 1})
	d = s.take(mail, "a")
	equal(s, "failures", d.Failures, 0)
	equal(s, "attempt", d.Attempt(), 2)
}

func releaseSnooze(s *fixture) {
	s.puts(mail, "a", "b")
	s.release(s.take(mail, "a").Receipt, minute)
	e := s.entry(mail, "a")
	equal(s, "state, returned", fmt.Sprint(e.State, e.Returned), fmt.Sprint(queue.Scheduled, "released"))
	s.sameTime("not before", e.NotBefore, s.Now().Add(minute))
	equal(s, "uncounted", e.Uncounted, 1)
	s.Advance(minute - time.Millisecond)
	equal(s, "peek", idsOf(s.peek(mail, 5)), "b")
	s.Advance(time.Millisecond)
	s.takes(mail, 5, "a b")
}

func releaseReaped(s *fixture) {
	s.put(mail, "a")
	d := s.take(mail, "a")
	s.Advance(minute)
	s.reapOne()
	s.release(d.Receipt, minute)
	e := s.entry(mail, "a")
	equal(s, "attempts, uncounted, expiries", [3]uint64{e.Attempts, e.Uncounted, e.Expiries}, [3]uint64{1, 1, 0})
	equal(s, "state, returned", fmt.Sprint(e.State, e.Returned), fmt.Sprint(queue.Scheduled, "released"))
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 1, Reaped: 1, Released: 1})
	s.loses(d.Receipt, queue.ErrStale, 1, func() error { return s.Store.Ack(s.ctx, d.Receipt) })
}
