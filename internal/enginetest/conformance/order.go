package conformance

import (
	"time"

	"example.com/holdfast/queue"
)

var orderCases = []testCase{
	{"by enqueue order, not due time", orderByPlace},
	{"a returned message keeps its place", orderReturned},
	{"a scheduled older generation blocks only its ID", orderOlderWaits},
}

func orderByPlace(s *fixture) {
	s.put(mail, "late", s.after(3*time.Second))
	s.put(mail, "soon", s.after(time.Second))
	s.put(mail, "now")
	s.put(mail, "later", s.after(4*time.Second))
	s.Advance(time.Second)
	equal(s, "peek", idsOf(s.peek(mail, 10)), "soon now")
	s.Advance(2 * time.Second)
	s.takes(mail, 10, "late soon now")
	s.Advance(time.Second)
	s.takes(mail, 10, "later")
}

func orderReturned(s *fixture) {
	s.puts(mail, "a", "b", "c", "d", "e")
	ds := s.takes(mail, 5, "a b c d e")
	s.release(ds[3].Receipt, 0)
	s.retry(ds[1].Receipt, queue.RetryOptions{})
	s.puts(mail, "f")
	s.takes(mail, 10, "b d f")
	s.Advance(minute)
	equal(s, "reaped", len(s.reap(queue.ReapOptions{})), 6)
	s.takes(mail, 10, "a b c d e f")
}

func orderOlderWaits(s *fixture) {
	s.put(mail, "a")
	d := s.take(mail, "a")
	s.put(mail, "a", ifExists(queue.Replace))
	s.put(mail, "b")
	s.release(d.Receipt, time.Hour)
	s.takes(mail, 10, "b")
	es := s.show(mail, "a", 2)
	equal(s, "states", [2]queue.State{es[0].State, es[1].State}, [2]queue.State{queue.Scheduled, queue.Blocked})
}
