package conformance

import (
	"fmt"
	"slices"

	"example.com/holdfast/queue"
)

var reprocessCases = []testCase{
	{"returns to its original position", reprocessKeepsPosition},
	{"resets the failure count", reprocessResetsFailures},
	{"selects a message by queue and ID", failedByQueueAndID},
	{"finds a failure behind newer ones", failedBehindOthers},
	{"ahead of a pending message", reprocessAhead},
	{"not while its ID is in flight", reprocessInFlight},
	{"no such failed message", reprocessNotFailed},
	{"by a generated name", reprocessGeneratedName},
	{"by a chosen name", reprocessAs},
	{"a key's older message", reprocessKey},
	{"only the given failure", reprocessOnly},
}

func reprocessKeepsPosition(s *fixture) {
	s.puts(mail, "a", "b")
	first := s.entry(mail, "a")
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Error: "before"})
	s.take(mail, "a")
	s.Advance(minute)
	s.reapOne()
	d := s.take(mail, "a")
	s.fail(d.Receipt, "no")
	s.reprocess("a")
	e := s.entry(mail, "a")
	equal(s, "generation", e.Generation, first.Generation)
	equal(s, "sequence", e.Seq, first.Seq)
	equal(s, "state, returned", fmt.Sprint(e.State, e.Returned), fmt.Sprint(queue.Ready, "reprocessed"))
	equal(s, "attempts, uncounted, expiries", [3]uint64{e.Attempts, e.Uncounted, e.Expiries}, [3]uint64{3, 3, 0})
	equal(s, "last error", e.Error, "no")
	equal(s, "payload", string(e.Payload), string(payloadOf("a")))
	s.sameTime("enqueued at", e.EnqueuedAt, first.EnqueuedAt)
	s.wantGauges(mail, gauges{ready: 2})
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Claimed: 3, Retried: 1, Reaped: 1, Failed: 1, Reprocessed: 1})
	s.loses(d.Receipt, queue.ErrStale, 3, func() error { return s.Store.Ack(s.ctx, d.Receipt) })
	ds := s.takes(mail, 5, "a b")
	equal(s, "attempt", ds[0].Attempt(), 4)
	equal(s, "failures and expiries", ds[0].Failures+ds[0].Expiries, 0)
	equal(s, "last error", ds[0].Error, "no")
}

// The failed name of a message says nothing about its queue or ID.
func failedByQueueAndID(s *fixture) {
	failIn := func(name string) queue.Ref {
		s.put(name, "a")
		r := s.take(name, "a").Receipt
		s.retry(r, queue.RetryOptions{MaxFailures: 1})
		s.Advance(minute)
		return r.Ref()
	}
	shown := func(ref queue.Ref) queue.Ref {
		e, err := s.Store.Show(s.ctx, ref)
		s.must(err)
		equal(s, "payload", string(e.Payload), string(payloadOf("a")))
		return e.Ref()
	}
	other := failIn(spool) // takes the failed name "a"
	byID := queue.Ref{Queue: mail, ID: "a"}
	s.refuses(queue.ErrNotFailed, func() error { return s.Store.Reprocess(s.ctx, byID) })
	s.refuses(queue.ErrNotFailed, func() error { return s.Store.Purge(s.ctx, byID) })
	s.is(s.Store.Purge(s.ctx, queue.Ref{ID: "a"}), queue.ErrInvalid)

	first := failIn(mail)
	s.must(s.Store.Configure(s.ctx, mail, queue.ConfigureOptions{FailedNamespace: new("aside")}))
	second := failIn(mail)
	equal(s, "by ID", shown(byID), second)
	equal(s, "by generation", shown(first), first)
	live := s.put(mail, "a").Ref()
	equal(s, "the live generation", shown(byID), live)
	equal(s, "beside a live generation", shown(second), second)

	s.must(s.Store.Purge(s.ctx, byID))
	s.must(s.Store.Reprocess(s.ctx, byID))
	equal(s, "reprocessed", s.take(mail, "a").Receipt.Ref(), first)
	equal(s, "the other queue", shown(queue.Ref{Queue: spool, ID: "a"}), other)
}

// Once the ID has completed again, its outcome does not point to its failures.
func failedBehindOthers(s *fixture) {
	var failures []queue.Ref
	for _, space := range []string{"b", "", "", "a"} {
		s.keepFailedIn(mail, space)
		failures = append(failures, s.put(mail, "a").Ref())
		s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{MaxFailures: 1})
	}
	s.put(mail, "a")
	s.complete(mail, "a", "")
	var others []queue.Change
	for i := range 40 { // more than a store examines by time
		others = append(others, queue.EnqueueChange{Queue: mail, Message: message(fmt.Sprint("a", i))})
	}
	s.update(others...)
	others = nil
	for _, d := range s.claim(mail, queue.ClaimOptions{Max: 40}) {
		others = append(others, queue.FailChange{Receipt: d.Receipt})
	}
	s.update(others...)

	for _, want := range slices.Backward(failures) {
		equal(s, "the latest failure", s.shown(ref(mail, "a")).Ref(), want)
		s.update(queue.PurgeChange{Ref: ref(mail, "a")})
	}
	s.is(errOf(s.Store.Show(s.ctx, ref(mail, "a"))), queue.ErrNotFound)
}

func reprocessResetsFailures(s *fixture) {
	s.put(mail, "a")
	two := queue.RetryOptions{MaxFailures: 2}
	s.retry(s.take(mail, "a").Receipt, two)
	s.retry(s.take(mail, "a").Receipt, two)
	s.reprocess("a")
	equal(s, "failed name", s.retry(s.take(mail, "a").Receipt, two).FailedName, "")
	equal(s, "failed name", s.retry(s.take(mail, "a").Receipt, two).FailedName, "a")
	s.reprocess("a")
	s.take(mail, "a")
	s.Advance(minute)
	equal(s, "reaped", reapedIDs(s.reap(queue.ReapOptions{MaxExpiries: 2})), "a")
}

func reprocessAhead(s *fixture) {
	s.put(mail, "a", withPayload("1"))
	s.fail(s.take(mail, "a").Receipt, "no")
	s.put(mail, "a", withPayload("2"))
	s.wantGauges(mail, gauges{ready: 1, failed: 1})
	s.reprocess("a")
	s.wantGauges(mail, gauges{ready: 1, blocked: 1})
	d := s.take(mail, "a")
	equal(s, "payload", string(d.Payload), "1")
	s.takes(mail, 5, "")
	s.ack(d.Receipt)
	equal(s, "payload", string(s.take(mail, "a").Payload), "2")
}

func reprocessInFlight(s *fixture) {
	s.put(mail, "a", withPayload("1"))
	s.fail(s.take(mail, "a").Receipt, "no")
	s.put(mail, "a", withPayload("2"))
	again := func() error { return s.Store.Reprocess(s.ctx, ref(mail, "a")) }
	d := s.take(mail, "a")
	s.refuses(queue.ErrInFlight, again) // leased
	s.Advance(minute)
	s.refuses(queue.ErrInFlight, again) // overdue
	s.release(d.Receipt, minute)
	s.refuses(queue.ErrInFlight, again) // returned
	s.ack(s.load(mail, "a").Receipt)
	s.must(again())
	equal(s, "payload", string(s.take(mail, "a").Payload), "1")
}

func reprocessNotFailed(s *fixture) {
	s.puts(mail, "a", "b")
	s.fail(s.take(mail, "a").Receipt, "no")
	for _, r := range []queue.Ref{ref(mail, "b"), ref(mail, "unknown"), ref(spool, "a"), {Queue: mail, ID: "a", Generation: "g"}} {
		s.refuses(queue.ErrNotFailed, func() error { return s.Store.Reprocess(s.ctx, r) })
	}
	s.reprocess("a")
	s.refuses(queue.ErrNotFailed, func() error { return s.Store.Reprocess(s.ctx, ref(mail, "a")) })
}

func reprocessGeneratedName(s *fixture) {
	s.put(mail, "a", withPayload("1"))
	s.fail(s.take(mail, "a").Receipt, "no")
	s.put(mail, "a", withPayload("2"))
	generated := s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{MaxFailures: 1}).FailedName
	s.reprocess(generated)
	s.wantGauges(mail, gauges{ready: 1, failed: 1})
	d := s.take(mail, "a")
	equal(s, "payload", string(d.Payload), "2")
	equal(s, "failed name", s.retry(d.Receipt, queue.RetryOptions{MaxFailures: 1}).FailedName, generated)
}

func reprocessAs(s *fixture) {
	s.put(mail, "a")
	_, err := s.Store.Fail(s.ctx, s.take(mail, "a").Receipt, queue.FailOptions{As: "b"})
	s.must(err)
	s.put(mail, "b")
	s.reprocess("b")
	s.takes(mail, 5, "a b")
}

func reprocessKey(s *fixture) {
	s.put(mail, "a", key("k"))
	s.put(mail, "b", key("k"))
	s.put(mail, "c", key("k"))
	s.fail(s.take(mail, "a").Receipt, "no")
	d := s.take(mail, "b")
	s.reprocess("a")
	s.wantGauges(mail, gauges{blocked: 2, processing: 1})
	s.takes(mail, 5, "")
	s.release(d.Receipt, 0)
	d = s.take(mail, "a") // at its old place, ahead of b
	equal(s, "key", d.Key, "k")
	s.wantGauges(mail, gauges{blocked: 2, processing: 1})
	s.ack(d.Receipt)
	s.take(mail, "b")
}

func reprocessOnly(s *fixture) {
	refused := func(f queue.Failure) {
		s.Helper()
		s.refuses(queue.ErrNotFailed, func() error {
			return errOf(s.Store.Update(s.ctx, queue.ReprocessChange{Ref: ref(mail, "a"), Options: queue.ReprocessOptions{Only: f}}))
		})
		s.refuses(queue.ErrNotFailed, func() error {
			return errOf(s.Store.Update(s.ctx, queue.PurgeChange{Ref: ref(mail, "a"), Options: queue.PurgeOptions{Only: f}}))
		})
	}
	s.failIn(mail, "a")
	first := s.showFailed("a").Failure()
	refused(queue.Failure{Generation: first.Generation, Attempts: first.Attempts, At: first.At.Add(-minute)})
	s.must(errOf(s.Store.Update(s.ctx, queue.ReprocessChange{Ref: ref(mail, "a"), Options: queue.ReprocessOptions{Only: first}})))
	s.fail(s.take(mail, "a").Receipt, "no")
	refused(first) // a later attempt
	s.must(errOf(s.Store.Update(s.ctx, queue.PurgeChange{Ref: ref(mail, "a"), Options: queue.PurgeOptions{Only: s.showFailed("a").Failure()}})))
	s.failIn(mail, "a")
	refused(first) // another generation
}
