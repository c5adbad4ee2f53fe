package conformance

import (
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

var uniqueCases = []testCase{
	{"any text, per queue", uniqueText},
	{"the window starts at the ack", uniqueWindow},
	{"replace", uniqueReplace},
	{"only the owner frees it", uniqueOwner},
	{"one of several producers wins", uniqueRace},
}

func unique(text string, window time.Duration) messageOption {
	return func(m *queue.Message) { m.Unique, m.UniqueFor = text, window }
}

// holdsUnique checks that owner holds a unique key.
func (s *fixture) holdsUnique(owner queue.Enqueued, text string) {
	s.Helper()
	before := s.revision()
	for _, x := range []queue.IfExists{queue.Refuse, queue.Replace} {
		s.is(errOf(s.Store.Enqueue(s.ctx, owner.Queue, message("other", unique(text, 0), ifExists(x)))), queue.ErrDuplicate)
	}
	e := s.put(owner.Queue, "other", unique(text, 0), ifExists(queue.Keep))
	equal(s, "holder", e.Ref(), owner.Ref())
	equal(s, "kept", e.Kept, true)
	equal(s, "revision", s.revision(), before)
}

func uniqueText(s *fixture) {
	long := strings.Repeat("x", 5000)
	for _, text := range []string{"https://example.com/?a=b c", "a@example.com", "A@example.com", "42:17", "\x00\n\xff", long, long + "y"} {
		s.holdsUnique(s.put(mail, "", unique(text, 0)), text)
	}
	s.put(desk, "a", unique("42:17", 0))
}

func uniqueWindow(s *fixture) {
	a := s.put(mail, "a", unique("u", 0))
	s.running()
	s.Advance(2 * queue.DefaultUniqueFor)
	s.reapOne()
	s.holdsUnique(a, "u")
	s.ack(s.running())
	s.put(mail, "a") // the ID is free
	s.clear(mail, true, 1)
	s.Advance(queue.DefaultUniqueFor - time.Millisecond)
	s.holdsUnique(a, "u")
	s.Advance(time.Millisecond)
	a = s.put(mail, "a", unique("u", 0))
	s.reap(queue.ReapOptions{}) // the old window must not end the new hold
	s.holdsUnique(a, "u")
	s.ack(s.running())
	s.deleteQueue(mail)
	s.put(mail, "a", unique("u", 0))
}

func uniqueReplace(s *fixture) {
	replace := queue.EnqueueChange{Queue: mail, Message: message("a", unique("u", 0), ifExists(queue.Replace))}
	s.holdsUnique(s.update(replace, replace)[1].Enqueued, "u")
	s.running()
	s.refusedAt(0, queue.ErrDuplicate, replace)
}

func uniqueOwner(s *fixture) {
	a := s.put(mail, "a", unique("u", 0))
	s.fail(s.running(), "no")
	s.reprocess("a")
	s.holdsUnique(a, "u")
	s.fail(s.running(), "no")
	a = s.put(mail, "a", unique("u", 0))
	s.refusedAt(0, queue.ErrDuplicate, queue.ReprocessChange{FailedName: "a"})
	s.update(queue.PurgeChange{FailedName: "a"})
	s.holdsUnique(a, "u")
}

func uniqueRace(s *fixture) {
	s.refuses(queue.ErrDuplicate, func() error {
		return errOf(s.Store.EnqueueBatch(s.ctx, mail, []queue.Message{message("a", unique("u", 0)), message("b", unique("u", 0))}))
	})
	s.allSucceed(8, func(i int) error {
		return errOf(s.Store.Enqueue(s.ctx, mail, message(fmt.Sprint(i), unique("u", 0), ifExists(queue.Keep))))
	})
	s.wantCounters(mail, queue.Counters{Enqueued: 1})
}
