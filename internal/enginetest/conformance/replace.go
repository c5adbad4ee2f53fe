package conformance

import "example.com/holdfast/queue"

var replaceCases = []testCase{
	{"a pending message is superseded", replacePending},
	{"uses the new key and schedule", replaceKeyAndSchedule},
	{"a returned message is not touched", replaceReturned},
	{"only the pending message is superseded", replaceWaiting},
	{"an ID that is not live", replaceNothing},
	{"Keep returns the live message", keepLive},
	{"Keep returns the newer generation", keepNewest},
}

func replacePending(s *fixture) {
	old := s.put(mail, "a", withPayload("1"))
	e := s.put(mail, "a", withPayload("2"), ifExists(queue.Replace))
	if e.Kept || e.Generation == old.Generation {
		s.Fatalf("got %+v, want a generation other than %s", e, old.Generation)
	}
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Superseded: 1})
	d := s.take(mail, "a")
	equal(s, "payload", string(d.Payload), "2")
	equal(s, "generation", d.Receipt.Generation, e.Generation)
	s.ack(d.Receipt)
	s.takes(mail, 5, "")
}

func replaceKeyAndSchedule(s *fixture) {
	s.put(mail, "a", key("k"))
	s.put(mail, "b", key("k"))
	s.wantGauges(mail, gauges{ready: 1, blocked: 1})
	s.put(mail, "a", ifExists(queue.Replace), key("l"), s.after(minute))
	s.wantGauges(mail, gauges{ready: 1, scheduled: 1})
	s.put(mail, "a", ifExists(queue.Replace))
	equal(s, "key", s.entry(mail, "a").Key, "")
	s.takes(mail, 5, "b a")
}

func replaceReturned(s *fixture) {
	s.put(mail, "a", withPayload("1"))
	s.release(s.take(mail, "a").Receipt, minute)
	s.put(mail, "a", withPayload("2"), ifExists(queue.Replace))
	s.wantGauges(mail, gauges{scheduled: 1, blocked: 1})
	s.takes(mail, 5, "") // the delayed older generation blocks the newer one
	s.Advance(minute)
	d := s.take(mail, "a")
	equal(s, "payload", string(d.Payload), "1")
	equal(s, "attempt", d.Attempt(), 2)
	s.takes(mail, 5, "")
	s.fail(d.Receipt, "no")
	d = s.take(mail, "a")
	equal(s, "payload", string(d.Payload), "2")
	equal(s, "attempt", d.Attempt(), 1)
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Claimed: 3, Released: 1, Failed: 1})
}

func replaceWaiting(s *fixture) {
	s.put(mail, "a", withPayload("1"))
	d := s.take(mail, "a")
	s.put(mail, "a", withPayload("2"), ifExists(queue.Replace))
	s.put(mail, "a", withPayload("3"), ifExists(queue.Replace))
	s.wantGauges(mail, gauges{blocked: 1, processing: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 3, Superseded: 1, Claimed: 1})
	s.refuses(queue.ErrDuplicate, func() error { return errOf(s.Store.Enqueue(s.ctx, mail, message("a"))) })
	s.release(d.Receipt, 0)
	d = s.take(mail, "a")
	equal(s, "payload", string(d.Payload), "1")
	s.ack(d.Receipt)
	equal(s, "payload", string(s.take(mail, "a").Payload), "3")
}

func replaceNothing(s *fixture) {
	e := s.put(mail, "a", ifExists(queue.Replace))
	equal(s, "kept", e.Kept, false)
	k := s.put(mail, "b", ifExists(queue.Keep))
	equal(s, "kept", k.Kept, false)
	s.wantCounters(mail, queue.Counters{Enqueued: 2})
}

func keepLive(s *fixture) {
	first := s.put(mail, "a", withPayload("1"))
	kept := func() {
		s.Helper()
		before := s.snapshot()
		e := s.put(mail, "a", withPayload("2"), ifExists(queue.Keep), key("k"))
		if !e.Kept || e.Queue != mail || e.ID != "a" || e.Generation != first.Generation ||
			e.Revision < first.Revision || e.Revision > before.status.Revision {
			s.Fatalf("got %+v, want %+v kept", e, first)
		}
		s.unchanged(before)
	}
	kept() // ready
	d := s.take(mail, "a")
	kept() // leased
	s.release(d.Receipt, minute)
	kept() // returned
	s.Advance(minute)
	equal(s, "payload", string(s.take(mail, "a").Payload), "1")
}

func keepNewest(s *fixture) {
	s.put(mail, "a")
	s.take(mail, "a")
	newer := s.put(mail, "a", ifExists(queue.Replace))
	equal(s, "kept", s.put(mail, "a", ifExists(queue.Keep)).Generation, newer.Generation)
}
