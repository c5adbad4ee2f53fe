package conformance

import (
	"example.com/holdfast/queue"
)

var fenceCases = []testCase{
	{"concurrent settlements of one claim", fenceConcurrent},
	{"fences grow in the whole store and never repeat", fenceGrows},
}

func fenceConcurrent(s *fixture) {
	for range 5 {
		s.put(mail, "a")
		r := s.take(mail, "a").Receipt
		before := s.status(mail).Counters
		errs := s.together(16, func(i int) error {
			switch i % 4 {
			case 0:
				return s.Store.Ack(s.ctx, r)
			case 1:
				return s.settle("retry at MaxFailures", r)
			case 2:
				return s.settle("release", r)
			default:
				return s.settle("retry", r)
			}
		})
		won := 0
		for _, err := range errs {
			if err == nil {
				won++
			} else {
				s.is(err, queue.ErrLost)
			}
		}
		n := s.status(mail).Counters
		settled := n.Completed + n.Failed + n.Released + n.Retried - before.Completed - before.Failed - before.Released - before.Retried
		equal(s, "successful settlements and counted settlements", [2]uint64{uint64(won), settled}, [2]uint64{1, 1})
		s.clear(mail, false, s.status(mail).Unacked())
	}
}

func fenceGrows(s *fixture) {
	last := uint64(0)
	next := func(d queue.Delivery) {
		s.Helper()
		if d.Fence <= last {
			s.Fatalf("fence %d came after %d", d.Fence, last)
		}
		last = d.Fence
	}
	s.puts(mail, "a", "b", "c")
	s.puts(spool, "x")
	for _, d := range s.takes(mail, 2, "a b") {
		next(d)
	}
	next(s.take(spool, "x"))
	next(s.load(mail, "c"))
	s.Advance(minute)
	next(s.load(mail, "a")) // taken over
	s.reap(queue.ReapOptions{})
	out := s.update(
		queue.ClaimChange{Queue: mail},
		queue.ClaimChange{Queue: spool},
		queue.EnqueueChange{Queue: spool, Message: message("y")},
		queue.ClaimChange{Queue: spool},
	)
	for _, i := range []int{0, 1, 3} {
		next(out[i].Claimed.Deliveries[0])
	}
	s.clear(mail, true, 3)
	s.clear(spool, true, 2)
	s.put(mail, "a")
	next(s.take(mail, "a"))
}
