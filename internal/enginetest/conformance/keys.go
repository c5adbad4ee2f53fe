package conformance

import (
	"time"

	"example.com/holdfast/queue"
)

var keyCases = []testCase{
	{"in order, one at a time", keysInOrder},
	{"other keys are not blocked", keysIndependent},
	{"a returned message holds its key, whatever its delay", keysReturnedHolds},
	{"every removal unblocks the next message", keysNextFollows},
	{"queues have keys of their own", keysPerQueue},
	{"keys are compared byte by byte", keysAreBytes},
	{"a key with a backlog does not hide others", keysDeep},
}

func (s *fixture) putKeyed(name, k string, ids ...string) {
	s.Helper()
	for _, id := range ids {
		s.put(name, id, key(k))
	}
}

func keysInOrder(s *fixture) {
	s.putKeyed(mail, "k", "c", "a", "b")
	for i, want := range []string{"c", "a", "b"} {
		s.wantGauges(mail, gauges{ready: 1, blocked: uint64(2 - i)})
		d := s.takes(mail, 5, want)[0]
		s.wantGauges(mail, gauges{blocked: uint64(2 - i), processing: 1})
		s.takes(mail, 5, "")
		s.ack(d.Receipt)
	}
}

func keysIndependent(s *fixture) {
	s.putKeyed(mail, "k", "k1", "k2")
	s.putKeyed(mail, "l", "l1", "l2")
	s.puts(mail, "x", "y")
	s.take(mail, "k1")
	equal(s, "peek", idsOf(s.peek(mail, 10)), "l1 x y")
	ds := s.takes(mail, 10, "l1 x y")
	s.takes(mail, 10, "")
	s.ack(ds[0].Receipt)
	s.takes(mail, 10, "l2")
}

func keysReturnedHolds(s *fixture) {
	s.putKeyed(mail, "k", "a", "b")
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Delay: minute})
	s.wantGauges(mail, gauges{scheduled: 1, blocked: 1})
	s.takes(mail, 5, "")
	s.Advance(minute - time.Millisecond)
	s.takes(mail, 5, "")
	s.Advance(time.Millisecond)
	s.wantGauges(mail, gauges{ready: 1, blocked: 1})
	d := s.takes(mail, 5, "a")[0]
	s.release(d.Receipt, minute)
	s.takes(mail, 5, "")
	s.ack(s.load(mail, "a").Receipt)
	s.take(mail, "b")
}

func keysNextFollows(s *fixture) {
	for _, c := range []struct {
		name  string
		leave func(d queue.Delivery)
	}{
		{"acked", func(d queue.Delivery) { s.ack(d.Receipt) }},
		{"failed", func(d queue.Delivery) { s.fail(d.Receipt, "no") }},
		{"capped", func(d queue.Delivery) { s.retry(d.Receipt, queue.RetryOptions{MaxFailures: 1}) }},
		{"expired", func(d queue.Delivery) {
			s.Advance(minute)
			s.reap(queue.ReapOptions{MaxExpiries: 1})
		}},
		{"late", func(d queue.Delivery) {
			s.Advance(minute)
			s.reapOne()
			s.ack(d.Receipt)
		}},
		{"updated", func(d queue.Delivery) { s.update(queue.AckChange{Receipt: d.Receipt}) }},
	} {
		s.Log(c.name)
		s.putKeyed(c.name, "k", "a", "b")
		c.leave(s.take(c.name, "a"))
		s.wantGauges(c.name, gauges{ready: 1, failed: s.status(c.name).Failed})
		s.ack(s.take(c.name, "b").Receipt)
	}
	s.putKeyed(mail, "k", "a")
	s.take(mail, "a")
	s.clear(mail, true, 1)
	s.putKeyed(mail, "k", "b")
	s.take(mail, "b")
}

func keysPerQueue(s *fixture) {
	s.putKeyed(mail, "k", "a")
	s.putKeyed(spool, "k", "a")
	s.take(mail, "a")
	s.take(spool, "a")
}

func keysAreBytes(s *fixture) {
	s.putKeyed(mail, "k", "a")
	s.putKeyed(mail, "K", "b")
	s.putKeyed(mail, "k ", "c")
	s.putKeyed(mail, "e\u0301", "d")
	s.putKeyed(mail, "\u00e9", "e")
	s.putKeyed(mail, "<&\u2028\"\\>", "f", "g")
	ds := s.takes(mail, 10, "a b c d e f")
	equal(s, "key", ds[5].Key, "<&\u2028\"\\>")
}

func keysDeep(s *fixture) {
	var ms []queue.Message
	for range 2000 {
		ms = append(ms, message("", key("k")))
	}
	ms = append(ms, message("last"))
	s.enqueueBatch(mail, ms...)
	s.wantGauges(mail, gauges{ready: 2, blocked: 1999})
	first := s.claim(mail, queue.ClaimOptions{})[0]
	s.take(mail, "last")
	s.wantGauges(mail, gauges{blocked: 1999, processing: 2})
	s.ack(first.Receipt)
	s.wantGauges(mail, gauges{ready: 1, blocked: 1998, processing: 1})
}
