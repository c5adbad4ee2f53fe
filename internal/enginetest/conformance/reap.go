package conformance

import (
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var reapCases = []testCase{
	{"no expired lease", reapNothing},
	{"exactly at the deadline", reapAtDeadline},
	{"result fields", reapResult},
	{"oldest first, up to Limit", reapLimit},
	{"only the named queues", reapQueues},
	{"keeps the position", reapKeepsPosition},
	{"fails at MaxExpiries", reapCap},
	{"default MaxExpiries", reapDefaultCap},
	{"by receipt", reapNamed},
	{"refused options", reapRefused},
}

// reapedIDs formats the IDs and failed names of reaped messages.
func reapedIDs(rs []queue.Returned) string {
	var names []string
	for _, r := range rs {
		name := r.ID
		if r.FailedName != "" {
			name += "→" + r.FailedName
		}
		names = append(names, name)
	}
	return strings.Join(names, " ")
}

func reapNothing(s *fixture) {
	s.puts(mail, "a", "b", "c")
	s.take(mail, "a")
	s.claim(mail, queue.ClaimOptions{Lease: queue.NoDeadline})
	before := s.snapshot()
	equal(s, "reaped", reapedIDs(s.reap(queue.ReapOptions{})), "")
	equal(s, "reaped", reapedIDs(s.reap(queue.ReapOptions{Queues: []string{"unknown"}})), "")
	s.unchanged(before)
}

func reapAtDeadline(s *fixture) {
	s.puts(mail, "a", "b")
	s.claim(mail, queue.ClaimOptions{Max: 2, Lease: time.Millisecond})
	equal(s, "reaped", reapedIDs(s.reap(queue.ReapOptions{})), "")
	s.Advance(time.Millisecond)
	equal(s, "reaped", reapedIDs(s.reap(queue.ReapOptions{})), "a b")
	s.puts(mail, "c")
	s.claim(mail, queue.ClaimOptions{Max: 3, Lease: queue.NoDeadline})
	s.Advance(1000 * time.Hour)
	equal(s, "reaped without a deadline", reapedIDs(s.reap(queue.ReapOptions{})), "")
}

func reapResult(s *fixture) {
	s.put(mail, "a")
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Error: "before"})
	s.take(mail, "a")
	s.Advance(minute)
	if r, want := s.reapOne(), (queue.Returned{Queue: mail, ID: "a", Attempt: 2, Cause: queue.ReapedByDeadline, Expiries: 1}); r != want {
		s.Fatalf("got %+v, want %+v", r, want)
	}
	e := s.entry(mail, "a")
	equal(s, "state, returned", fmt.Sprint(e.State, e.Returned), fmt.Sprint(queue.Ready, "reaped"))
	equal(s, "attempts, uncounted, expiries", [3]uint64{e.Attempts, e.Uncounted, e.Expiries}, [3]uint64{2, 0, 1})
	equal(s, "last error", e.Error, "before")
	s.sameTime("not before", e.NotBefore, time.Time{})
	s.wantGauges(mail, gauges{ready: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 2, Retried: 1, Reaped: 1})
	d := s.take(mail, "a")
	equal(s, "failures", d.Failures, 1)
	equal(s, "expiries", d.Expiries, 1)
	s.Advance(minute)
	equal(s, "expiries", s.reapOne().Expiries, 2)
}

func reapLimit(s *fixture) {
	s.puts(mail, "e", "d", "c", "b", "a")
	for _, lease := range []time.Duration{5, 4, 3, 2, 1} { // the oldest message ends last
		s.claim(mail, queue.ClaimOptions{Lease: lease * time.Second})
	}
	s.Advance(4 * time.Second)
	s.wantGauges(mail, gauges{processing: 5, overdue: 4})
	equal(s, "reaped", reapedIDs(s.reap(queue.ReapOptions{Limit: 3})), "d c b")
	s.Advance(time.Second)
	equal(s, "reaped", reapedIDs(s.reap(queue.ReapOptions{Limit: 3})), "e a")

	var ms []queue.Message
	for range rules.DefaultReapLimit + 1 {
		ms = append(ms, message(""))
	}
	s.enqueueBatch(spool, ms...)
	s.claim(spool, queue.ClaimOptions{Max: len(ms)})
	s.Advance(queue.DefaultLease)
	equal(s, "reaped by default", len(s.reap(queue.ReapOptions{})), rules.DefaultReapLimit)
	equal(s, "reaped by the next call", len(s.reap(queue.ReapOptions{})), 1)
}

func reapQueues(s *fixture) {
	for _, name := range []string{"x", "y", "z"} {
		s.puts(name, name+"1", name+"2")
		s.claim(name, queue.ClaimOptions{Max: 2})
	}
	s.Advance(time.Hour)
	equal(s, "reaped", reapedIDs(s.reap(queue.ReapOptions{Queues: []string{"y", "unknown"}})), "y1 y2")
	s.wantGauges("x", gauges{processing: 2, overdue: 2})
	rs := s.reap(queue.ReapOptions{})
	order := map[string]string{}
	for _, r := range rs {
		order[r.Queue] += r.ID + " "
	}
	if len(rs) != 4 || order["x"] != "x1 x2 " || order["z"] != "z1 z2 " {
		s.Fatalf("reaped %+v, want those of x and z, each in order", rs)
	}
}

func reapKeepsPosition(s *fixture) {
	s.put(mail, "a", withPayload("1"))
	s.put(mail, "b")
	s.take(mail, "a")
	s.put(mail, "a", withPayload("2"), ifExists(queue.Replace))
	s.Advance(minute)
	s.reapOne()
	s.wantGauges(mail, gauges{ready: 2, blocked: 1})
	ds := s.takes(mail, 5, "a b")
	equal(s, "payload", string(ds[0].Payload), "1")
}

func reapCap(s *fixture) {
	s.put(mail, "a")
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Error: "before"})
	o := queue.ReapOptions{MaxExpiries: 2}
	s.take(mail, "a")
	s.Advance(minute)
	equal(s, "reaped", reapedIDs(s.reap(o)), "a")
	s.release(s.take(mail, "a").Receipt, 0)
	d := s.take(mail, "a")
	s.Advance(minute)
	rs := s.reap(o)
	if want := (queue.Returned{Queue: mail, ID: "a", Attempt: 4, Cause: queue.ReapedByDeadline, Expiries: 2, FailedName: "a"}); len(rs) != 1 || rs[0] != want {
		s.Fatalf("got %+v, want %+v", rs, want)
	}
	e := s.showFailed("a")
	equal(s, "attempts, uncounted, expiries", [3]uint64{e.Attempts, e.Uncounted, e.Expiries}, [3]uint64{4, 1, 2})
	if !strings.HasPrefix(e.Error, "lease expired 2 times") {
		s.Fatalf("the last error is %q", e.Error)
	}
	s.wantGauges(mail, gauges{failed: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 4, Retried: 1, Released: 1, Reaped: 2, Failed: 1})
	s.loses(d.Receipt, queue.ErrGone, 0, func() error { return s.Store.Ack(s.ctx, d.Receipt) })
}

func reapDefaultCap(s *fixture) {
	s.put(mail, "a")
	for i := range rules.DefaultMaxExpiries {
		s.take(mail, "a")
		s.Advance(minute)
		r := s.reapOne()
		equal(s, "expiries", r.Expiries, uint64(i+1))
		equal(s, "failed", r.FailedName != "", i == rules.DefaultMaxExpiries-1)
	}
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 10, Reaped: 10, Failed: 1})
}

func reapNamed(s *fixture) {
	s.puts(mail, "a", "b", "c")
	d := s.takes(mail, 2, "a b")[1]
	c := s.claim(mail, queue.ClaimOptions{Lease: queue.NoDeadline})[0]
	for _, r := range []queue.Receipt{d.Receipt, c.Receipt} {
		rs := s.reap(queue.ReapOptions{Receipt: &r})
		if want := (queue.Returned{Queue: mail, ID: r.ID, Attempt: 1, Cause: queue.ReapedByOperator, Expiries: 1}); len(rs) != 1 || rs[0] != want {
			s.Fatalf("got %+v, want %+v", rs, want)
		}
	}
	s.wantGauges(mail, gauges{ready: 2, processing: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 3, Claimed: 3, Reaped: 2})
	s.extend(d.Receipt, minute) // the worker is still alive
	s.takes(mail, 5, "c")
	s.ack(d.Receipt)
}

func reapRefused(s *fixture) {
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	s.Advance(minute)
	for _, o := range []queue.ReapOptions{
		{Limit: -1}, {Limit: rules.MaxClaim + 1}, {Queues: []string{"a/"}}, {Queues: []string{mail}, Receipt: &r},
	} {
		s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.Reap(s.ctx, o)) })
	}
}
