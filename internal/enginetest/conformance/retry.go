package conformance

import (
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var retryCases = []testCase{
	{"at once", retryAtOnce},
	{"after a delay", retryDelay},
	{"an empty cause leaves the last error", retryNoCause},
	{"the cause is truncated at a rune boundary", retryTruncatesCause},
	{"fails at MaxFailures", retryCap},
	{"default MaxFailures", retryDefaultCap},
	{"only failures count", retryRealFailures},
	{"turns an expiry into a failure", retryReaped},
	{"finds a free failed name", retryFreeName},
	{"refused delays", retryRefused},
}

func retryAtOnce(s *fixture) {
	s.puts(mail, "a", "b")
	d := s.take(mail, "a")
	r := s.retry(d.Receipt, queue.RetryOptions{Error: "smtp: 550"})
	if want := (queue.Returned{Queue: mail, ID: "a", Attempt: 1, Failures: 1}); r != want {
		s.Fatalf("got %+v, want %+v", r, want)
	}
	e := s.entry(mail, "a")
	equal(s, "state, returned", fmt.Sprint(e.State, e.Returned), fmt.Sprint(queue.Ready, "retried"))
	equal(s, "last error", e.Error, "smtp: 550")
	s.sameTime("not before", e.NotBefore, time.Time{})
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Claimed: 1, Retried: 1})
	d = s.take(mail, "a")
	equal(s, "failures", d.Failures, 1)
	equal(s, "last error", d.Error, "smtp: 550")
}

func retryDelay(s *fixture) {
	s.puts(mail, "a", "b")
	r := s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Delay: 90 * time.Second})
	s.sameTime("not before", r.NotBefore, s.Now().Add(90*time.Second))
	equal(s, "failed name", r.FailedName, "")
	s.sameTime("not before shown", s.entry(mail, "a").NotBefore, r.NotBefore)
	s.wantGauges(mail, gauges{ready: 1, scheduled: 1})
	s.Advance(90*time.Second - time.Millisecond)
	equal(s, "peek", idsOf(s.peek(mail, 5)), "b")
	s.Advance(time.Millisecond)
	d := s.take(mail, "a")
	s.sameTime("not before while leased", s.entry(mail, "a").NotBefore, time.Time{})
	r = s.retry(d.Receipt, queue.RetryOptions{Delay: time.Nanosecond}) // never earlier than asked
	s.sameTime("not before", r.NotBefore, s.Now().Add(time.Millisecond))
}

func retryNoCause(s *fixture) {
	s.put(mail, "a")
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Error: "first"})
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{})
	equal(s, "last error", s.entry(mail, "a").Error, "first")
	s.release(s.take(mail, "a").Receipt, 0)
	equal(s, "last error", s.entry(mail, "a").Error, "first")
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Error: "second"})
	equal(s, "last error", s.entry(mail, "a").Error, "second")
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{MaxFailures: 1})
	equal(s, "last error", s.showFailed("a").Error, "second")
}

func retryTruncatesCause(s *fixture) {
	long := strings.Repeat("x", rules.MaxErrorBytes-2) + "\U0001f4ec tail"
	s.put(mail, "a")
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Error: long})
	equal(s, "last error", s.entry(mail, "a").Error, long[:rules.MaxErrorBytes-2])
	odd := "line 1\nline 2\x00\xff\"<&>"
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Error: odd})
	equal(s, "last error", s.entry(mail, "a").Error, strings.ToValidUTF8(odd, "\ufffd"))
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Error: long, MaxFailures: 1})
	equal(s, "last error", s.showFailed("a").Error, long[:rules.MaxErrorBytes-2])
}

func retryCap(s *fixture) {
	s.put(mail, "a")
	o := queue.RetryOptions{MaxFailures: 3, Delay: minute, Error: "no"}
	for range 2 {
		equal(s, "failed name", s.retry(s.take(mail, "a").Receipt, o).FailedName, "")
		s.Advance(minute)
	}
	d := s.take(mail, "a")
	r := s.retry(d.Receipt, o)
	if want := (queue.Returned{Queue: mail, ID: "a", Attempt: 3, Failures: 3, FailedName: "a"}); r != want {
		s.Fatalf("got %+v, want %+v", r, want)
	}
	e := s.showFailed("a")
	equal(s, "attempts, uncounted, expiries", [3]uint64{e.Attempts, e.Uncounted, e.Expiries}, [3]uint64{3, 0, 0})
	equal(s, "last error", e.Error, "no")
	equal(s, "generation", e.Generation, d.Receipt.Generation)
	s.wantGauges(mail, gauges{failed: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 3, Retried: 2, Failed: 1})
	s.loses(d.Receipt, queue.ErrGone, 0, func() error { return s.Store.Ack(s.ctx, d.Receipt) })
}

func retryDefaultCap(s *fixture) {
	s.put(mail, "a")
	for i := range rules.DefaultMaxFailures {
		want := ""
		if i == rules.DefaultMaxFailures-1 {
			want = "a"
		}
		equal(s, "failed name", s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{}).FailedName, want)
	}
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 20, Retried: 19, Failed: 1})
}

func retryRealFailures(s *fixture) {
	s.put(mail, "a")
	two := queue.RetryOptions{MaxFailures: 2}
	s.release(s.take(mail, "a").Receipt, 0)
	s.take(mail, "a")
	s.Advance(minute)
	s.reapOne()
	s.take(mail, "a")
	s.Advance(minute)
	s.load(mail, "a") // taken over
	s.Advance(minute)
	s.reapOne()
	s.release(s.take(mail, "a").Receipt, 0)
	equal(s, "failed at the first failure", s.retry(s.take(mail, "a").Receipt, two).FailedName, "")
	s.release(s.take(mail, "a").Receipt, 0)
	d := s.take(mail, "a")
	equal(s, "failures", d.Failures, 1)
	equal(s, "expiries", d.Expiries, 3)
	equal(s, "attempt", d.Attempt(), 8)
	equal(s, "failed at the second failure", s.retry(d.Receipt, two).FailedName, "a")
	e := s.showFailed("a")
	equal(s, "attempts, uncounted, expiries", [3]uint64{e.Attempts, e.Uncounted, e.Expiries}, [3]uint64{8, 3, 3})
}

func retryReaped(s *fixture) {
	s.put(mail, "a")
	d := s.take(mail, "a")
	s.Advance(minute)
	s.reapOne()
	r := s.retry(d.Receipt, queue.RetryOptions{Delay: minute, Error: "late, but it failed"})
	s.sameTime("not before", r.NotBefore, s.Now().Add(minute))
	e := s.entry(mail, "a")
	equal(s, "attempts, uncounted, expiries", [3]uint64{e.Attempts, e.Uncounted, e.Expiries}, [3]uint64{1, 0, 0})
	equal(s, "returned", e.Returned, "retried")
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 1, Reaped: 1, Retried: 1})
	s.Advance(minute)
	d = s.take(mail, "a")
	equal(s, "failures", d.Failures, 1)
	s.Advance(minute)
	s.reapOne()
	equal(s, "failed at the second failure", s.retry(d.Receipt, queue.RetryOptions{MaxFailures: 2}).FailedName, "a")
	equal(s, "expiries", s.showFailed("a").Expiries, 0)
}

func retryFreeName(s *fixture) {
	s.put(mail, "a", withPayload("1"))
	s.fail(s.take(mail, "a").Receipt, "first")
	e := s.put(mail, "a", withPayload("2"))
	want := "a~" + e.Generation
	r := s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{MaxFailures: 1, Error: "second"})
	equal(s, "failed name", r.FailedName, want)
	s.must(rules.CheckFailedName(r.FailedName))
	equal(s, "payloads", string(s.showFailed("a").Payload)+string(s.showFailed(want).Payload), "12")
	equal(s, "ID", s.showFailed(want).ID, "a")
	s.wantGauges(mail, gauges{failed: 2})
}

func retryRefused(s *fixture) {
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	for _, delay := range []time.Duration{-1, queue.NoDeadline, rules.MaxLease + 1} {
		s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.Retry(s.ctx, r, queue.RetryOptions{Delay: delay})) })
		s.refuses(queue.ErrInvalid, func() error {
			return s.Store.Release(s.ctx, r, queue.ReleaseOptions{Delay: delay})
		})
	}
	s.retry(r, queue.RetryOptions{Delay: rules.MaxLease})
}
