package conformance

import "example.com/holdfast/queue"

var clearCases = []testCase{
	{"delete a queue", deleteQueue},
	{"pending and returned messages", clearPending},
	{"leased messages too", clearLeased},
	{"empty queue", clearNothing},
	{"IDs and keys are free again", clearFrees},
}

func clearPending(s *fixture) {
	s.puts(mail, "leased", "reaped", "released", "failed", "ready")
	s.put(mail, "scheduled", s.after(minute))
	ds := s.takes(mail, 4, "leased reaped released failed")
	s.put(mail, "leased", ifExists(queue.Replace))
	s.putKeyed(mail, "k", "k1", "k2")
	s.puts(spool, "a")
	s.reap(queue.ReapOptions{Receipt: &ds[1].Receipt})
	s.release(ds[2].Receipt, minute)
	s.fail(ds[3].Receipt, "no")
	s.wantGauges(mail, gauges{ready: 3, scheduled: 2, blocked: 2, processing: 1, failed: 1})
	s.clear(mail, false, 7)
	s.wantGauges(mail, gauges{processing: 1, failed: 1})
	s.wantGauges(spool, gauges{ready: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 9, Claimed: 4, Released: 1, Reaped: 1, Failed: 1, Cleared: 7})
	s.loses(ds[1].Receipt, queue.ErrGone, 0, func() error { return s.Store.Ack(s.ctx, ds[1].Receipt) })
	s.ack(ds[0].Receipt)
	equal(s, "complete", s.status(mail).Complete(), true)
}

func clearLeased(s *fixture) {
	s.puts(mail, "a", "b")
	d := s.take(mail, "a")
	s.put(mail, "a", ifExists(queue.Replace))
	s.clear(mail, true, 3)
	s.wantGauges(mail, gauges{})
	s.wantCounters(mail, queue.Counters{Enqueued: 3, Claimed: 1, Cleared: 3})
	for _, c := range s.settlements() {
		s.Log(c.name)
		s.loses(d.Receipt, queue.ErrGone, 0, func() error { return c.call(d.Receipt) })
	}
}

func clearNothing(s *fixture) {
	s.clear("unknown", true, 0)
	s.put(mail, "a")
	s.take(mail, "a")
	before := s.snapshot()
	s.clear(mail, false, 0)
	s.unchanged(before)
	s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.Clear(s.ctx, "mail/ack", queue.ClearOptions{})) })
}

func clearFrees(s *fixture) {
	s.putKeyed(mail, "k", "a", "b")
	s.take(mail, "a")
	s.clear(mail, false, 1)
	s.putKeyed(mail, "k", "b")
	s.takes(mail, 5, "") // a is still leased
	s.clear(mail, true, 2)
	s.putKeyed(mail, "k", "b", "a")
	d := s.take(mail, "b")
	equal(s, "attempt", d.Attempt(), 1)
	s.ack(d.Receipt)
	s.take(mail, "a")
}

func deleteQueue(s *fixture) {
	s.puts(mail+"/sub", "x", "y")
	s.fail(s.take(mail+"/sub", "x").Receipt, "")
	before := s.snapshot()

	s.putKeyed(mail, "k", "f1", "f2", "a", "blocked")
	s.fail(s.take(mail, "f1").Receipt, "")
	s.keepFailedIn(mail, "other")
	s.fail(s.take(mail, "f2").Receipt, "")
	old := s.take(mail, "a")
	s.put(mail, "ready")
	s.put(mail, "scheduled", s.after(minute))
	s.update(queue.CursorChange{Queue: mail, Cursor: "7"})
	s.pause(mail)
	for _, want := range []uint64{6, 0} {
		n, err := s.Store.DeleteQueue(s.ctx, mail)
		s.must(err)
		equal(s, "deleted", n, want)
	}
	after := s.snapshot()
	equal(s, "queues", len(after.status.Queues), len(before.status.Queues))
	equal(s, "failed", idsOf(after.failed[""])+idsOf(after.failed["other"]), "x")
	equal(s, "status", s.status(mail), queue.QueueStatus{})
	s.wantGauges(mail+"/sub", gauges{ready: 1, failed: 1})
	cursor, err := s.Store.Cursor(s.ctx, mail)
	s.must(err)
	equal(s, "cursor", cursor, "")

	// A late worker cannot settle a message of the new queue.
	s.put(mail, "a", key("k"))
	equal(s, "fence grew", s.take(mail, "a").Fence > old.Fence, true)
	s.loses(old.Receipt, queue.ErrGone, 0, func() error { return s.Store.Ack(s.ctx, old.Receipt) })
	_, err = s.Store.DeleteQueue(s.ctx, "")
	s.is(err, queue.ErrInvalid)
}
