package conformance

import (
	"time"

	"example.com/holdfast/queue"
)

func followUp(id string, options ...messageOption) queue.EnqueueChange {
	return queue.EnqueueChange{Queue: mail, Message: message(id, options...)}
}

func handOverChain(s *fixture) {
	for _, link := range []queue.EnqueueChange{
		followUp("", unique("u", 0)),
		followUp("", forever("u"), retain(time.Hour), ifExists(queue.Replace)),
		followUp("a", forever("u"), func(m *queue.Message) { m.Key = "k" }),
	} {
		holder := s.update(link)[0].Enqueued
		for range 4 {
			ack := queue.AckChange{Receipt: s.takes(mail, 2, holder.ID)[0].Receipt}
			holder = s.update(ack, link)[1].Enqueued
			s.refusedAt(0, queue.ErrGone, ack, link) // as after an uncertain commit
		}
		s.ack(s.take(mail, holder.ID).Receipt)
		s.holdsUnique(holder, "u")
		s.wantCounters(mail, queue.Counters{Enqueued: 5, Claimed: 5, Completed: 5})
		s.deleteQueue(mail)
	}
}

func handOverOnlyToFollowUp(s *fixture) {
	a := s.put(mail, "a", unique("u", 0))
	s.put(mail, "b")
	ds := s.takes(mail, 2, "a b")
	ackA := queue.AckChange{Receipt: ds[0].Receipt}
	ackB := queue.AckChange{Receipt: ds[1].Receipt}
	next := followUp("c", unique("u", 0))

	// A worker may commit several acks together, and that must change nothing.
	s.refusedAt(2, queue.ErrDuplicate, ackA, ackB, next)
	s.refusedAt(2, queue.ErrDuplicate, ackA, next, followUp("d", unique("u", 0)))

	out := s.update(ackA, followUp("self", unique("u", 0), ifExists(queue.Keep)))
	equal(s, "kept", out[1].Enqueued.Ref(), a.Ref())
	s.refusedAt(0, queue.ErrDuplicate, next)

	// Of two follow-ups with the key, the second meets a pending holder.
	s.put(mail, "a", unique("v", 0))
	out = s.update(queue.AckChange{Receipt: s.running()},
		followUp("c", unique("v", 0)), followUp("d", unique("v", 0), ifExists(queue.Replace)))
	s.holdsUnique(out[2].Enqueued, "v")
	s.takes(mail, 2, "d")
}
