package conformance

import "example.com/holdfast/queue"

// A matrixEvent is a row of the matrix: an event after a claim, and the
// message's resulting state.
type matrixEvent struct {
	name    string
	happens func(s *fixture, d queue.Delivery) // d is the first claim of message a, for a minute
	after   messageState
	refused error // nil if the receipt is still valid
	current uint64
}

// expire lets a lease expire and reaps it.
func expire(s *fixture, _ queue.Delivery) {
	s.Advance(minute)
	s.reapOne()
}

var (
	returnedOnce = matrixEvent{refused: queue.ErrStale, current: 1}
	claimedAgain = matrixEvent{refused: queue.ErrStale, current: 2}
	gone         = matrixEvent{refused: queue.ErrGone}
)

func (e matrixEvent) named(name string, state messageState, happens func(s *fixture, d queue.Delivery)) matrixEvent {
	e.name = name
	e.after = state
	e.happens = happens
	return e
}

var matrixEvents = []matrixEvent{
	{name: "leased", after: leased(1, 0, 0), happens: func(*fixture, queue.Delivery) {}},
	{name: "overdue", after: leased(1, 0, 0), happens: func(s *fixture, _ queue.Delivery) { s.Advance(minute) }},
	{name: "extended", after: leased(1, 0, 0), happens: func(s *fixture, d queue.Delivery) { s.extend(d.Receipt, 2*minute) }},
	{name: "payload replaced", after: leased(1, 0, 0), happens: func(s *fixture, d queue.Delivery) {
		s.migrate(d.Receipt, `"replaced"`)
	}},
	{name: "newer generation pending", after: leased(1, 0, 0), happens: func(s *fixture, d queue.Delivery) {
		s.put(mail, "a", ifExists(queue.Replace))
		s.put(mail, "a", ifExists(queue.Replace))
	}},
	{name: "reaped", after: returned("reaped", 1, 0, 1), happens: expire},
	{name: "reaped by receipt", after: returned("reaped", 1, 0, 1), happens: func(s *fixture, d queue.Delivery) {
		s.reap(queue.ReapOptions{Receipt: &d.Receipt})
	}},
	{name: "reaped, newer generation pending", after: returned("reaped", 1, 0, 1), happens: func(s *fixture, d queue.Delivery) {
		s.put(mail, "a", ifExists(queue.Replace))
		expire(s, d)
	}},
	{name: "reaped, payload replaced", after: returned("reaped", 1, 0, 1), happens: func(s *fixture, d queue.Delivery) {
		expire(s, d)
		s.migrate(d.Receipt, `"replaced"`)
	}},
	{name: "reaped, extended", after: leased(1, 0, 0), happens: func(s *fixture, d queue.Delivery) {
		expire(s, d)
		s.extend(d.Receipt, minute)
	}},
	claimedAgain.named("reaped, claimed again", leased(2, 0, 1), func(s *fixture, d queue.Delivery) {
		expire(s, d)
		s.take(mail, "a")
	}),
	claimedAgain.named("taken over by load", leased(2, 0, 1), func(s *fixture, d queue.Delivery) {
		s.Advance(minute)
		s.load(mail, "a")
	}),
	returnedOnce.named("retried", returned("retried", 1, 0, 0), func(s *fixture, d queue.Delivery) {
		s.retry(d.Receipt, queue.RetryOptions{})
	}),
	returnedOnce.named("retried with a delay", returned("retried", 1, 0, 0).scheduled(), func(s *fixture, d queue.Delivery) {
		s.retry(d.Receipt, queue.RetryOptions{Delay: minute})
	}),
	claimedAgain.named("retried, claimed again", leased(2, 0, 0), func(s *fixture, d queue.Delivery) {
		s.retry(d.Receipt, queue.RetryOptions{})
		s.take(mail, "a")
	}),
	returnedOnce.named("released", returned("released", 1, 1, 0), func(s *fixture, d queue.Delivery) {
		s.release(d.Receipt, 0)
	}),
	returnedOnce.named("snoozed", returned("released", 1, 1, 0).scheduled(), func(s *fixture, d queue.Delivery) {
		s.release(d.Receipt, minute)
	}),
	returnedOnce.named("reaped, released", returned("released", 1, 1, 0), func(s *fixture, d queue.Delivery) {
		expire(s, d)
		s.release(d.Receipt, 0)
	}),
	gone.named("failed", messageState{queue.Failed, "", 1, 0, 0}, func(s *fixture, d queue.Delivery) {
		s.fail(d.Receipt, "no")
	}),
	gone.named("failed at MaxFailures", messageState{queue.Failed, "", 1, 0, 0}, func(s *fixture, d queue.Delivery) {
		s.retry(d.Receipt, queue.RetryOptions{MaxFailures: 1})
	}),
	gone.named("failed at MaxExpiries", messageState{queue.Failed, "", 1, 0, 1}, func(s *fixture, d queue.Delivery) {
		s.Advance(minute)
		s.reap(queue.ReapOptions{MaxExpiries: 1})
	}),
	returnedOnce.named("failed, reprocessed", returned("reprocessed", 1, 1, 0), func(s *fixture, d queue.Delivery) {
		s.fail(d.Receipt, "no")
		s.reprocess("a")
	}),
	claimedAgain.named("failed, reprocessed, claimed again", leased(2, 1, 0), func(s *fixture, d queue.Delivery) {
		s.fail(d.Receipt, "no")
		s.reprocess("a")
		s.take(mail, "a")
	}),
	gone.named("acked", messageState{}, func(s *fixture, d queue.Delivery) { s.ack(d.Receipt) }),
	gone.named("acked, ID enqueued and claimed again", messageState{}, func(s *fixture, d queue.Delivery) {
		s.ack(d.Receipt)
		s.put(mail, "a")
		s.take(mail, "a")
	}),
	gone.named("cleared with Leased", messageState{}, func(s *fixture, _ queue.Delivery) {
		s.clear(mail, true, 1)
	}),
}
