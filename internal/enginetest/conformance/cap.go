package conformance

import (
	"errors"
	"fmt"

	"example.com/holdfast/queue"
)

var capCases = []testCase{
	{"a producer is refused until a message is claimed", capProducer},
	{"batches, flows and updates are refused as a whole", capAtomic},
	{"enqueues that add no message", capNoNewMessage},
	{"accepted work is exempt", capExempt},
	{"late messages make way", capExpiry},
	{"very many late messages make way", capManyLate},
	{"concurrent producers", capConcurrent},
}

func (s *fixture) isFull(m queue.Message) {
	s.Helper()
	err := s.refuses(queue.ErrQueueFull, func() error { return errOf(s.Store.Enqueue(s.ctx, mail, m)) })
	equal(s, "it matches ErrFull", errors.Is(err, queue.ErrFull), false)
}

func capProducer(s *fixture) {
	s.configure(mail, queue.Settings{MaxPending: 3})
	s.putKeyed(mail, "k", "a", "blocked")
	s.put(mail, "scheduled", s.after(minute))
	s.isFull(message("b"))
	s.wantFindings("warning queue_full mail")
	s.put(desk, "b")
	s.running()
	s.put(mail, "b")
	s.isFull(message("a", ifExists(queue.Replace))) // it would wait behind the claimed one
	s.refuses(queue.ErrInvalid, func() error { return s.Store.Configure(s.ctx, mail, queue.ConfigureOptions{MaxPending: new(-1)}) })
}

func capAtomic(s *fixture) {
	s.configure(mail, queue.Settings{MaxPending: 1})
	a, b := message("a"), message("b")
	s.batchRefused([]queue.Message{a, b}, map[int]error{1: queue.ErrQueueFull})
	s.refusedAt(1, queue.ErrQueueFull, queue.EnqueueChange{Queue: mail, Message: a}, queue.EnqueueChange{Queue: mail, Message: b})
	s.refuses(queue.ErrQueueFull, func() error {
		return errOf(s.Store.Update(s.ctx, node(desk, "root", node(mail, "a"), node(mail, "b"))))
	})
}

func capNoNewMessage(s *fixture) {
	s.put(mail, "a")
	s.put(mail, "b", unique("u", 0))
	s.configure(mail, queue.Settings{MaxPending: 1})
	s.put(mail, "a", ifExists(queue.Keep))
	s.put(mail, "a", ifExists(queue.Replace))
	s.put(mail, "c", unique("u", 0), ifExists(queue.Keep))
	s.put(mail, "c", unique("u", 0), ifExists(queue.Replace))
	s.refuses(queue.ErrDuplicate, func() error { return errOf(s.Store.Enqueue(s.ctx, mail, message("a"))) })
	s.isFull(message("d", ifExists(queue.Replace)))
}

func capExempt(s *fixture) {
	s.puts(mail, "a", "b", "c", "d", "e", "f")
	ds := s.takes(mail, 5, "a b c d e")
	s.configure(mail, queue.Settings{MaxPending: 1})
	s.retry(ds[0].Receipt, queue.RetryOptions{})
	s.release(ds[1].Receipt, 0)
	s.reap(queue.ReapOptions{Receipt: &ds[2].Receipt})
	s.reprocess(s.fail(ds[3].Receipt, "no"))
	s.update(queue.AckChange{Receipt: ds[4].Receipt}, queue.EnqueueChange{Queue: mail, Message: message("g")}, node(mail, "h"))
	s.setPeriodic(every(minute))
	s.fires(minute, 1)
	s.wantGauges(mail, gauges{ready: 8})
	s.isFull(message("i"))
}

func capExpiry(s *fixture) {
	s.configure(mail, queue.Settings{MaxPending: 1})
	s.put(mail, "a", ttl(minute))
	s.Advance(minute)
	s.put(mail, "b")
}

// One operation ends only the earliest of them, and a refusal undoes that.
func capManyLate(s *fixture) {
	var late []queue.Message
	for i := range 300 {
		late = append(late, message(fmt.Sprint(i), ttl(minute)))
	}
	for _, enqueue := range []func(){
		func() { s.put(mail, "a") },
		func() { s.enqueueBatch(mail, message("a")) },
		func() { s.flow(node(desk, "root", node(mail, "a"))) },
	} {
		s.configure(mail, queue.Settings{})
		s.enqueueBatch(mail, late...)
		s.configure(mail, queue.Settings{MaxPending: 1})
		s.Advance(minute)
		enqueue()
		s.isFull(message("b"))
		s.ack(s.take(mail, "a").Receipt)
	}
}

func capConcurrent(s *fixture) {
	s.configure(mail, queue.Settings{MaxPending: 3})
	for _, err := range s.together(10, func(int) error { return errOf(s.Store.Enqueue(s.ctx, mail, message(""))) }) {
		if err != nil {
			s.is(err, queue.ErrQueueFull)
		}
	}
	s.wantGauges(mail, gauges{ready: 3})
}
