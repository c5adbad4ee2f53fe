package conformance

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

var expiryCases = []testCase{
	{"it uses no slot and no rate", expiryClaim},
	{"in every pending state of a paused queue", expiryPaused},
	{"a running attempt finishes, and no other starts", expiryRunning},
	{"in a paused or limited group", expiryGroups},
	{"it frees its keys", expiryKeys},
	{"a lost child", expiryFlow},
	{"a late message refuses no child", expiryBeforeFlow},
	{"ticks", expiryTicks},
	{"a waiter needs no worker", expiryWaiter},
	{"reprocessed and resumed messages run", expiryRemoved},
	{"very many at once", expiryMany},
	{"a late message absorbs no enqueue", expiryBehindMany},
	{"a wrong clock destroys nothing", expiryWrongClock},
	{"invalid times", expiryInvalid},
}

func ttl(d time.Duration) messageOption     { return func(m *queue.Message) { m.TTL = d } }
func notAfter(t time.Time) messageOption    { return func(m *queue.Message) { m.NotAfter = t } }
func delayed(d time.Duration) messageOption { return func(m *queue.Message) { m.Delay = d } }

func (s *fixture) wantExpired(name string, n uint64) {
	s.Helper()
	equal(s, "expired", s.status(name).Counters.Expired, n)
}

func expiryClaim(s *fixture) {
	s.configure(mail, queue.Settings{Concurrency: 1, Rate: queue.Rate{Count: 1, Per: time.Hour}})
	a := s.put(mail, "a", ttl(minute))
	s.put(mail, "b", notAfter(s.Now().Add(minute+time.Millisecond)))
	s.Advance(minute)
	s.wantBlocker(mail, "a", queue.Blocker{Reason: queue.BlockedByExpiry})
	s.cannotLoad(mail, "a", queue.ErrNotFound)
	s.takes(mail, 2, "b")
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Claimed: 1, Expired: 1})

	// The queue has no retention.
	s.Advance(time.Hour - time.Millisecond)
	s.wantOutcome(a.Ref(), queue.Expired, "expired")
	s.Advance(time.Millisecond)
	s.wantOutcome(a.Ref(), queue.Unknown, "")
}

func expiryPaused(s *fixture) {
	for i, notice := range []func(){
		func() { s.takes(mail, 1, "") },
		func() { s.reap(queue.ReapOptions{Queues: []string{desk}}) },
	} {
		s.pause(mail)
		p := s.parkDue(mail)
		s.put(mail, "head", key("k"))
		es := s.enqueueBatch(mail,
			message("ready", ttl(minute)), message("scheduled", ttl(minute), s.after(time.Hour)), message("blocked", ttl(minute), key("k")))
		s.wantNextDue(s.Now().Add(minute), false, mail)
		p.returns(func() { s.Advance(minute) })
		notice()
		s.wantStates(es, "expired expired expired")
		s.wantExpired(mail, 3*uint64(i+1))
		s.wantNextDue(time.Time{}, false, mail)
		s.clear(mail, false, 1)
	}
}

func expiryRunning(s *fixture) {
	var es []queue.Enqueued
	for _, id := range strings.Fields("acked retried released reaped backoff") {
		es = append(es, s.put(mail, id, ttl(minute)))
	}
	ds := s.takes(mail, 5, "acked retried released reaped backoff")
	s.retry(ds[4].Receipt, queue.RetryOptions{Delay: time.Hour})
	s.Advance(minute)
	s.takes(mail, 1, "")
	s.wantStates(es, "processing processing processing processing expired")
	s.cannotLoad(mail, "reaped", queue.ErrNotFound) // its lease has ended

	s.ack(ds[0].Receipt)
	back := s.retry(ds[1].Receipt, queue.RetryOptions{Error: "HTTP 502", Delay: minute})
	equal(s, "expired by the retry", back.Expired && back.NotBefore.IsZero(), true)
	s.wantOutcome(es[1].Ref(), queue.Expired, "expired; last error: HTTP 502")
	equal(s, "expired by the release", s.update(queue.ReleaseChange{Receipt: ds[2].Receipt})[0].Returned.Expired, true)
	s.reapOne()
	s.wantStates(es[1:], "expired expired expired expired")
	s.wantGauges(mail, gauges{})
}

func expiryGroups(s *fixture) {
	in := func(group string) messageOption { return func(m *queue.Message) { m.Group = group } }
	s.configure(mail, queue.Settings{GroupConcurrency: 1})
	s.must(s.Store.Pause(s.ctx, mail, queue.PauseOptions{Group: "paused"}))
	s.put(mail, "a", in("limited"))
	es := s.enqueueBatch(mail, message("b", in("limited"), ttl(minute)), message("c", in("paused"), ttl(minute)))
	s.put(mail, "d", in("limited"))
	r := s.takes(mail, 3, "a")[0].Receipt
	s.parkDue(mail).returns(func() { s.Advance(minute) })
	s.takes(mail, 3, "")
	s.wantStates(es, "expired expired")
	s.ack(r)
	s.takes(mail, 3, "d")
}

func expiryKeys(s *fixture) {
	s.put(mail, "a", ttl(minute), key("k"), unique("u", time.Hour))
	s.put(mail, "b", key("k"))
	s.retry(s.running(), queue.RetryOptions{Delay: time.Hour})
	s.Advance(minute)
	equal(s, "kept", s.put(mail, "a", unique("u", time.Hour), ifExists(queue.Keep)).Kept, false)
	s.takes(mail, 2, "b a")
}

func expiryFlow(s *fixture) {
	child := with(node(mail, ""), ttl(minute))
	required := s.flow(node(desk, "required", child))
	s.flow(node(desk, "optional", optional(child)))
	parent := s.flow(with(node(desk, "parent", node(spool, "orphan")), ttl(minute)))
	s.Advance(minute)
	s.reap(queue.ReapOptions{})

	s.wantOutcome(required[0].Ref(), queue.Failed, "child mail/"+required[1].ID+" expired")
	equal(s, "lost child", s.showFailed("required").LostChild, true)
	s.isOutcome(s.children(s.take(desk, "optional").Receipt.Ref(), 1)[0], queue.Expired, "expired")
	s.wantStates(parent, "expired ready")
}

func expiryBeforeFlow(s *fixture) {
	s.configure(mail, queue.Settings{MaxPending: 2})
	old := s.enqueueBatch(mail, message("a", ttl(minute)), message("b", ttl(minute)))
	s.Advance(minute)
	s.flow(node(desk, "parent", node(mail, "a"), node(mail, "c")))
	s.wantStates(old, "expired expired")
}

func expiryTicks(s *fixture) {
	p := every(minute)
	p.Message.TTL = minute
	s.setPeriodic(p)
	equal(s, "TTL", s.listPeriodic(1)[0].Message.TTL, minute)
	s.fires(minute, 1)
	s.fires(minute, 1) // the first does not hold up the schedule
	s.wantExpired(mail, 1)
	s.wantGauges(mail, gauges{ready: 1})

	p.Message = message("", notAfter(s.Now().Add(time.Hour)))
	s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.SetPeriodic(s.ctx, p)) })
}

func expiryWaiter(s *fixture) {
	p, out := s.parkOutcome(s.put(mail, "a", ttl(minute)).Ref())
	p.returns(func() { s.Advance(minute) })
	s.isOutcome(*out, queue.Expired, "expired")
}

func expiryRemoved(s *fixture) {
	s.enqueueBatch(mail, message("a", ttl(minute)), message("b", ttl(minute)))
	ds := s.takes(mail, 2, "a b")
	s.fail(ds[0].Receipt, "no")
	s.saveCheckpoint(ds[1].Receipt, "1")
	s.Advance(time.Hour)
	s.reapOne()
	s.reprocess("a")
	s.takes(mail, 2, "a b")
}

func expiryMany(s *fixture) {
	const n = 600
	var batch []queue.Message
	for i := range n {
		batch = append(batch, message(fmt.Sprint(i), ttl(minute)))
	}
	s.enqueueBatch(mail, append(batch, message("a"))...)
	s.Advance(minute)
	equal(s, "claimed", ids(s.update(queue.ClaimChange{Queue: mail})[0].Claimed.Deliveries), "")
	if some := s.status(mail).Counters.Expired; some == 0 || some > n/2 {
		s.Fatalf("one commit ended %d of %d messages, want a bounded part", some, n)
	}
	s.take(mail, "a")
	s.wantExpired(mail, n)
}

// One operation ends only the earliest of many late messages.
func expiryBehindMany(s *fixture) {
	var earlier []queue.Message
	for i := range 1100 {
		earlier = append(earlier, message(fmt.Sprint(i), ttl(time.Second)))
	}
	s.enqueueBatch(desk, earlier...)
	old := s.enqueueBatch(mail,
		message("a", ttl(minute)), message("b", ttl(minute), unique("u", time.Hour)),
		message("c", ttl(minute)), message("d", ttl(minute)))
	s.Advance(minute)
	equal(s, "kept for its ID", s.put(mail, "a", ifExists(queue.Keep)).Kept, false)
	equal(s, "kept for its unique key", s.put(mail, "e", unique("u", time.Hour), ifExists(queue.Keep)).Kept, false)
	s.put(mail, "c")
	s.put(mail, "d", ifExists(queue.Replace))
	s.wantStates(old, "expired expired expired expired")
	s.takes(mail, 9, "a e c d")
	s.reap(queue.ReapOptions{})
}

func expiryWrongClock(s *fixture) {
	s.put(mail, "a", ttl(time.Hour))
	s.whileAhead(year, func() { s.takes(mail, 1, "") })
	s.whileAhead(time.Unix(10, 0).Sub(s.Now()), func() { s.put(mail, "b", ttl(time.Hour)) })
	s.takes(mail, 1, "")
	equal(s, "error", s.showFailed("b").Error, "expired, but the clock may be wrong")
	s.reprocess("a")
	s.reprocess("b")
	s.takes(mail, 2, "a b")
	s.wantExpired(mail, 0)
}

func expiryInvalid(s *fixture) {
	soon := s.Now().Add(minute)
	for _, c := range []struct {
		field string
		m     queue.Message
	}{
		{"TTL", message("a", ttl(-1))},
		{"TTL", message("a", ttl(minute), delayed(minute))},
		{"TTL", message("a", ttl(minute), notAfter(soon))},
		{"NotAfter", message("a", notAfter(soon), at(soon))},
		{"NotAfter", message("a", notAfter(time.Unix(0, 0)))},
	} {
		err := s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.Enqueue(s.ctx, mail, c.m)) })
		if bad, ok := errors.AsType[*queue.FieldError](err); !ok || bad.Field != c.field {
			s.Errorf("got error %v, want one for the field %s", err, c.field)
		}
	}
}
