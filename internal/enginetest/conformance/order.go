package conformance

import (
	"time"

	"example.com/holdfast/queue"
)

var orderCases = []testCase{
	{"by enqueue order, not due time", orderByPlace},
	{"a returned message keeps its place", orderReturned},
	{"a repeated snooze goes to the back", orderSnoozed},
	{"a snooze stays ahead of its key and its ID", orderSnoozedHolds},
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

// snoozeFirst claims the next message, which must be id, and snoozes it for no time.
func (s *fixture) snoozeFirst(id string) {
	s.must(s.Store.Release(s.ctx, s.take(mail, id).Receipt, queue.ReleaseOptions{Snooze: true}))
}

func orderSnoozed(s *fixture) {
	s.puts(mail, "a", "b")
	s.snoozeFirst("a")
	s.snoozeFirst("a")
	s.put(mail, "c")
	equal(s, "peek", idsOf(s.peek(mail, 10)), "b a c")

	s.snoozeFirst("b")
	d := s.take(mail, "b")
	s.must(s.Store.SaveCheckpoint(s.ctx, d.Receipt, []byte("1")))
	s.must(s.Store.Release(s.ctx, d.Receipt, queue.ReleaseOptions{Snooze: true}))
	equal(s, "after progress", idsOf(s.peek(mail, 10)), "b a c")
	s.snoozeFirst("b")
	s.takes(mail, 10, "a c b")
}

func orderSnoozedHolds(s *fixture) {
	s.put(mail, "a", key("k"))
	s.put(mail, "b", key("k"))
	s.put(mail, "c")
	s.put(mail, "d")
	s.snoozeFirst("a")
	s.snoozeFirst("a")
	s.take(mail, "a")

	s.snoozeFirst("c")
	s.put(mail, "c", ifExists(queue.Replace))
	s.snoozeFirst("c")
	s.takes(mail, 10, "c d")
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
