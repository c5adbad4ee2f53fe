package conformance

import (
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var extendCases = []testCase{
	{"the deadline moves", extendMoves},
	{"an overdue message", extendOverdue},
	{"a reaped message goes back into processing", extendReaped},
	{"a reaped message whose key was claimed meanwhile", extendKeyTaken},
	{"refused leases", extendRefused},
}

func extendMoves(s *fixture) {
	s.put(mail, "a")
	d := s.take(mail, "a")
	s.Advance(time.Second)
	for _, lease := range []time.Duration{time.Hour, time.Millisecond, 0, queue.NoDeadline, rules.MaxLease, minute} {
		want := s.ends(lease)
		s.sameTime("deadline", s.extend(d.Receipt, lease), want)
		e := s.entry(mail, "a")
		s.sameTime("deadline shown", e.Deadline, want)
		equal(s, "receipt", e.Receipt, d.Receipt)
		equal(s, "fence", e.Fence, d.Fence)
	}
	s.Advance(minute - time.Millisecond)
	equal(s, "reaped", len(s.reap(queue.ReapOptions{})), 0)
	s.Advance(time.Millisecond)
	equal(s, "reaped", s.reapOne().ID, "a")
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 1, Reaped: 1})
}

func extendOverdue(s *fixture) {
	s.put(mail, "a")
	d := s.take(mail, "a")
	s.Advance(time.Hour)
	s.wantGauges(mail, gauges{processing: 1, overdue: 1})
	s.extend(d.Receipt, minute)
	s.wantGauges(mail, gauges{processing: 1})
	equal(s, "reaped", len(s.reap(queue.ReapOptions{})), 0)
	s.ack(d.Receipt)
}

func extendReaped(s *fixture) {
	s.put(mail, "first")
	s.put(mail, "a", key("k"))
	d := s.claim(mail, queue.ClaimOptions{Max: 2, Lease: minute, Label: "w"})[1]
	s.put(mail, "b", key("k"))
	s.Advance(minute)
	s.reap(queue.ReapOptions{})
	s.wantGauges(mail, gauges{ready: 2, blocked: 1})
	s.sameTime("deadline", s.extend(d.Receipt, time.Hour), s.Now().Add(time.Hour))
	e := s.entry(mail, "a")
	equal(s, "state, returned", fmt.Sprint(e.State, e.Returned), fmt.Sprint(queue.Processing, ""))
	equal(s, "attempts, uncounted, expiries", [3]uint64{e.Attempts, e.Uncounted, e.Expiries}, [3]uint64{1, 0, 0})
	equal(s, "receipt", e.Receipt, d.Receipt)
	s.sameTime("deadline shown", e.Deadline, s.Now().Add(time.Hour))
	s.wantGauges(mail, gauges{ready: 1, blocked: 1, processing: 1})
	s.takes(mail, 5, "first")
	s.Advance(minute)
	equal(s, "reaped", s.reapOne().ID, "first")
	s.wantCounters(mail, queue.Counters{Enqueued: 3, Claimed: 3, Reaped: 3})
	s.ack(d.Receipt)
}

func extendKeyTaken(s *fixture) {
	s.put(mail, "a", key("k"))
	s.put(mail, "b", key("k"))
	d := s.take(mail, "a")
	s.Advance(minute)
	s.reapOne()
	other := s.load(mail, "b") // Load ignores key order
	s.loses(d.Receipt, queue.ErrStale, 1, func() error { return errOf(s.Store.Extend(s.ctx, d.Receipt, minute)) })
	s.ack(other.Receipt)
	s.extend(d.Receipt, minute) // message a has not been claimed again
	s.ack(d.Receipt)
}

func extendRefused(s *fixture) {
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	for _, lease := range []time.Duration{-2, time.Millisecond - 1, rules.MaxLease + 1} {
		s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.Extend(s.ctx, r, lease)) })
	}
}
