package conformance

import (
	"time"

	"example.com/holdfast/queue"
)

// These cases combine keys with schedules and generations.

var blockingCases = []testCase{
	{"a scheduled message does not block its key", blockingScheduled},
	{"a due message takes its enqueue position", blockingDueTakesPlace},
	{"an older message comes due while its key is processing", blockingLeasedFirst},
	{"a blocked generation does not block its key", blockingBehindOwnID},
	{"a newer generation is unblocked when the older ends", blockingNewerJoins},
	{"a generation may have another key", blockingOtherKey},
	{"a replaced message unblocks its key", blockingSuperseded},
	{"two returned messages", blockingTwoReturned},
	{"scheduled versus blocked counts", blockingGauges},
}

func blockingScheduled(s *fixture) {
	s.put(mail, "a", key("k"), s.after(minute))
	s.putKeyed(mail, "k", "b", "c")
	s.wantGauges(mail, gauges{ready: 1, scheduled: 1, blocked: 1})
	s.ack(s.take(mail, "b").Receipt)
	s.ack(s.take(mail, "c").Receipt)
	s.Advance(minute)
	s.take(mail, "a")
}

func blockingDueTakesPlace(s *fixture) {
	s.put(mail, "a", key("k"), s.after(minute))
	s.putKeyed(mail, "k", "b", "c")
	s.ack(s.take(mail, "b").Receipt)
	s.Advance(minute)
	s.wantGauges(mail, gauges{ready: 1, blocked: 1})
	d := s.takes(mail, 5, "a")[0] // ahead of c, which was enqueued later
	s.release(d.Receipt, minute)
	s.takes(mail, 5, "")
}

func blockingLeasedFirst(s *fixture) {
	s.put(mail, "a", key("k"), s.after(time.Second))
	s.putKeyed(mail, "k", "b")
	d := s.take(mail, "b")
	s.Advance(time.Second)
	s.wantGauges(mail, gauges{blocked: 1, processing: 1})
	s.takes(mail, 5, "")
	s.release(d.Receipt, 0)
	s.wantGauges(mail, gauges{ready: 1, blocked: 1})
	s.takes(mail, 5, "a")
}

func blockingBehindOwnID(s *fixture) {
	s.put(mail, "a")
	d := s.take(mail, "a")
	s.put(mail, "a", ifExists(queue.Replace), key("k"))
	s.putKeyed(mail, "k", "b", "c")
	s.wantGauges(mail, gauges{ready: 1, blocked: 2, processing: 1})
	b := s.takes(mail, 5, "b")[0]
	s.ack(d.Receipt)
	s.wantGauges(mail, gauges{blocked: 2, processing: 1})
	s.ack(b.Receipt)
	s.takes(mail, 5, "a") // enqueued before c
}

func blockingNewerJoins(s *fixture) {
	s.putKeyed(mail, "k", "a")
	d := s.take(mail, "a")
	s.put(mail, "a", ifExists(queue.Replace), key("k"), withPayload("2"))
	s.putKeyed(mail, "k", "b")
	s.release(d.Receipt, 0)
	s.wantGauges(mail, gauges{ready: 1, blocked: 2})
	d = s.takes(mail, 5, "a")[0]
	s.ack(d.Receipt)
	d = s.takes(mail, 5, "a")[0]
	equal(s, "payload", string(d.Payload), "2")
	s.ack(d.Receipt)
	s.takes(mail, 5, "b")
}

func blockingOtherKey(s *fixture) {
	s.putKeyed(mail, "k", "a")
	d := s.take(mail, "a")
	s.put(mail, "a", ifExists(queue.Replace), key("l"))
	s.putKeyed(mail, "l", "b")
	s.putKeyed(mail, "k", "c")
	b := s.takes(mail, 5, "b")[0]
	s.release(d.Receipt, time.Hour)
	s.ack(b.Receipt)
	s.takes(mail, 5, "") // a is delayed and blocks both its newer generation and c
	s.ack(s.load(mail, "a").Receipt)
	s.takes(mail, 5, "a c")
}

func blockingSuperseded(s *fixture) {
	s.putKeyed(mail, "k", "a", "b")
	s.put(mail, "a", ifExists(queue.Replace), key("k"))
	s.wantGauges(mail, gauges{ready: 1, blocked: 1})
	s.ack(s.takes(mail, 5, "b")[0].Receipt)
	s.putKeyed(mail, "k", "c")
	s.put(mail, "a", ifExists(queue.Replace))
	s.takes(mail, 5, "c a")
}

func blockingTwoReturned(s *fixture) {
	s.putKeyed(mail, "k", "a", "b", "c")
	s.release(s.load(mail, "b").Receipt, minute)
	s.wantGauges(mail, gauges{ready: 1, scheduled: 1, blocked: 1})
	s.release(s.take(mail, "a").Receipt, 2*minute)
	s.wantGauges(mail, gauges{scheduled: 2, blocked: 1})
	s.Advance(minute)
	s.wantGauges(mail, gauges{scheduled: 1, blocked: 2}) // b is due, behind a
	s.takes(mail, 5, "")
	s.Advance(minute)
	s.ack(s.takes(mail, 5, "a")[0].Receipt)
	s.ack(s.takes(mail, 5, "b")[0].Receipt)
	s.takes(mail, 5, "c")
}

func blockingGauges(s *fixture) {
	s.putKeyed(mail, "k", "a")
	s.take(mail, "a")
	s.put(mail, "a", ifExists(queue.Replace), s.after(minute))
	s.put(mail, "b", key("k"), s.after(minute))
	s.put(mail, "c", key("k"))
	s.wantGauges(mail, gauges{scheduled: 1, blocked: 2, processing: 1})
	equal(s, "blocked by its own ID", s.show(mail, "a", 2)[1].State, queue.Blocked)
	equal(s, "not yet due", s.entry(mail, "b").State, queue.Scheduled)
	equal(s, "blocked by its key", s.entry(mail, "c").State, queue.Blocked)
	s.Advance(minute)
	s.wantGauges(mail, gauges{blocked: 3, processing: 1, overdue: 1})
}
