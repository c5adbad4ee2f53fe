package conformance

import (
	"bytes"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var enqueueCases = []testCase{
	{"delay", enqueueDelay},
	{"accepted", enqueueAccepted},
	{"generated IDs", enqueueGeneratedIDs},
	{"not before is rounded up to the millisecond", enqueueRoundedUp},
	{"queues are independent", enqueueIndependentQueues},
	{"refused while live", enqueueRefusedWhileLive},
	{"an ID can be reused after its message ends", enqueueReusesID},
	{"concurrent enqueues of one ID", enqueueConcurrent},
	{"refused arguments", enqueueRefusedArguments},
	{"the payload is copied", enqueueCopiesPayload},
}

func enqueueAccepted(s *fixture) {
	e := s.put(mail, "a", key("k"))
	equal(s, "queue", e.Queue, mail)
	equal(s, "ID", e.ID, "a")
	equal(s, "kept", e.Kept, false)
	if e.Generation == "" || e.Revision == 0 {
		s.Fatalf("got %+v, want a generation and a revision", e)
	}
	later := s.put(mail, "b")
	if later.Revision <= e.Revision || later.Generation == e.Generation {
		s.Fatalf("the second, %+v, does not come after the first, %+v", later, e)
	}
	equal(s, "the store's revision", s.statusOf().Revision, later.Revision)
	got := s.entry(mail, "a")
	equal(s, "generation", got.Generation, e.Generation)
	equal(s, "state", got.State, queue.Ready)
	equal(s, "key", got.Key, "k")
	equal(s, "attempts", got.Attempts, 0)
	equal(s, "returned", got.Returned, "")
	equal(s, "last error", got.Error, "")
	equal(s, "payload", string(got.Payload), string(payloadOf("a")))
	s.sameTime("enqueued at", got.EnqueuedAt, s.Now())
	s.sameTime("not before", got.NotBefore, time.Time{})
	s.wantGauges(mail, gauges{ready: 2})
	s.wantCounters(mail, queue.Counters{Enqueued: 2})
}

func enqueueGeneratedIDs(s *fixture) {
	seen := map[string]bool{}
	for range 10 {
		e := s.put(mail, "")
		s.must(rules.CheckID(e.ID))
		if len(e.ID) != 36 || e.ID[14] != '7' || seen[e.ID] {
			s.Fatalf("generated ID %q, want a new UUIDv7", e.ID)
		}
		seen[e.ID] = true
		equal(s, "generation", s.entry(mail, e.ID).Generation, e.Generation)
	}
}

func enqueueRoundedUp(s *fixture) {
	asked := s.Now().Add(time.Second)
	s.put(mail, "a", at(asked.Add(time.Nanosecond)))
	s.put(mail, "b", at(asked))
	s.sameTime("not before of a", s.entry(mail, "a").NotBefore, asked.Add(time.Millisecond))
	s.sameTime("not before of b", s.entry(mail, "b").NotBefore, asked)
	s.Advance(time.Second)
	s.takes(mail, 2, "b")
	s.Advance(time.Millisecond)
	s.put(mail, "past", at(asked.Add(-time.Hour)))
	s.takes(mail, 2, "a past")
}

func enqueueIndependentQueues(s *fixture) {
	s.put(mail, "a", withPayload("1"))
	s.put(spool, "a", withPayload("2"))
	s.put("Mail", "a", withPayload("3"))
	equal(s, "payload", string(s.take(spool, "a").Payload), "2")
	s.wantGauges(mail, gauges{ready: 1})
	s.wantGauges("Mail", gauges{ready: 1})
	s.wantGauges(spool, gauges{processing: 1})
	s.wantGauges("other", gauges{})
}

func enqueueRefusedWhileLive(s *fixture) {
	again := func() error { return errOf(s.Store.Enqueue(s.ctx, mail, message("a"))) }
	s.put(mail, "a", s.after(minute))
	s.refuses(queue.ErrDuplicate, again) // scheduled
	s.Advance(minute)
	s.refuses(queue.ErrDuplicate, again) // ready
	d := s.take(mail, "a")
	s.refuses(queue.ErrDuplicate, again) // leased
	s.Advance(minute)
	s.refuses(queue.ErrDuplicate, again) // overdue
	s.reapOne()
	s.refuses(queue.ErrDuplicate, again) // returned
	s.retry(d.Receipt, queue.RetryOptions{Delay: minute})
	s.refuses(queue.ErrDuplicate, again) // returned with a delay
}

func enqueueReusesID(s *fixture) {
	s.put(mail, "a")
	s.ack(s.take(mail, "a").Receipt)
	s.put(mail, "a")
	s.fail(s.take(mail, "a").Receipt, "no")
	s.put(mail, "a") // a failed message is not a duplicate
	s.clear(mail, false, 1)
	s.put(mail, "a")
	s.wantGauges(mail, gauges{ready: 1, failed: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 4, Claimed: 2, Completed: 1, Failed: 1, Cleared: 1})
}

func enqueueConcurrent(s *fixture) {
	for _, x := range []queue.IfExists{queue.Refuse, queue.Keep, queue.Replace} {
		id := x.String()
		results := make([]queue.Enqueued, 16)
		errs := s.together(16, func(i int) (err error) {
			results[i], err = s.Store.Enqueue(s.ctx, mail, message(id, ifExists(x)))
			return err
		})
		accepted := map[string]int{}
		for i, err := range errs {
			switch {
			case err == nil && !results[i].Kept:
				accepted[results[i].Generation]++
			case err != nil && x == queue.Refuse:
				s.is(err, queue.ErrDuplicate)
			case err != nil || x != queue.Keep:
				s.Fatalf("%s: got %+v, %v", x, results[i], err)
			}
		}
		live := s.entry(mail, id)
		for i, err := range errs {
			if err == nil && results[i].Kept && results[i].Generation != live.Generation {
				s.Fatalf("%s: Keep returned generation %s, want the live one, %s", x, results[i].Generation, live.Generation)
			}
		}
		if want := map[bool]int{false: 1, true: 16}[x == queue.Replace]; len(accepted) != want || accepted[live.Generation] != 1 {
			s.Fatalf("%s: accepted %v, want %d; the live generation is %s", x, accepted, want, live.Generation)
		}
	}
	s.wantCounters(mail, queue.Counters{Enqueued: 18, Superseded: 15})
}

func enqueueRefusedArguments(s *fixture) {
	for _, c := range []struct {
		why   string
		queue string
		m     queue.Message
		want  error
	}{
		{"no queue", "", message("a"), queue.ErrInvalid},
		{"a reserved queue", "a/Ack", message("a"), queue.ErrInvalid},
		{"a queue name with a parent reference", "a/../b", message("a"), queue.ErrInvalid},
		{"a device as ID", mail, message("CON.json"), queue.ErrInvalid},
		{"a slash in an ID", mail, message("a/b"), queue.ErrInvalid},
		{"a non-ASCII ID", mail, message("é"), queue.ErrInvalid},
		{"a long ID", mail, message(strings.Repeat("a", rules.MaxNameBytes+1)), queue.ErrInvalid},
		{"a long key", mail, message("a", key(strings.Repeat("k", rules.MaxNameBytes+1))), queue.ErrInvalid},
		{"a key with a control character", mail, message("a", key("a\nb")), queue.ErrInvalid},
		{"a key of invalid UTF-8", mail, message("a", key("\xff")), queue.ErrInvalid},
		{"an unknown IfExists", mail, message("a", ifExists(3)), queue.ErrInvalid},
		{"before 1970", mail, message("a", at(time.UnixMilli(-1))), queue.ErrInvalid},
		{"milliseconds that overflow", mail, message("a", at(time.Unix(18446744073709552, 0))), queue.ErrInvalid},
		{"after 9999", mail, message("a", at(time.UnixMilli(253402300800000))), queue.ErrInvalid},
		{"no payload", mail, queue.Message{ID: "a"}, queue.ErrInvalidPayload},
	} {
		s.Log(c.why)
		err := s.refuses(c.want, func() error { return errOf(s.Store.Enqueue(s.ctx, c.queue, c.m)) })
		s.is(err, queue.ErrInvalid)
	}
	s.put(strings.Repeat("q/", 400)+"q", strings.Repeat("a", rules.MaxNameBytes),
		key("\U0001f4ec é"+strings.Repeat("k", 100)), at(time.UnixMilli(253402300799999)))
}

func enqueueCopiesPayload(s *fixture) {
	m := message("a", withPayload(`"before"`))
	_, err := s.Store.Enqueue(s.ctx, mail, m)
	s.must(err)
	copy(m.Payload, bytes.Repeat([]byte("x"), len(m.Payload)))
	equal(s, "payload", string(s.take(mail, "a").Payload), `"before"`)
}

func enqueueDelay(s *fixture) {
	delay := func(d time.Duration) messageOption { return func(m *queue.Message) { m.Delay = d } }
	s.put(mail, "a", delay(minute-1))
	s.sameTime("due time, rounded up", s.entry(mail, "a").NotBefore, s.Now().Add(minute))
	s.Advance(minute - time.Millisecond)
	s.takes(mail, 1, "")
	s.Advance(time.Millisecond)
	s.take(mail, "a")
	s.put(mail, "b", delay(rules.MaxLease))
	for _, bad := range [][]messageOption{{delay(-1)}, {delay(rules.MaxLease + 1)}, {delay(minute), s.after(minute)}} {
		s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.Enqueue(s.ctx, mail, message("c", bad...))) })
	}
}
