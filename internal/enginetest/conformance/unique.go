package conformance

import (
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var uniqueCases = []testCase{
	{"any text, per queue", uniqueText},
	{"the window starts at the ack", uniqueWindow},
	{"replace", uniqueReplace},
	{"replace waits behind a claimed holder", uniqueReplaceClaimed},
	{"only while live", uniqueWhileLive},
	{"keep ignores a cancelled message", keepCancelled},
	{"a cancelled holder completes", uniqueCancelledCompletes},
	{"keep ignores a child that is being cancelled", keepCancelledChild},
	{"only the owner frees it", uniqueOwner},
	{"one of several producers wins", uniqueRace},
	{"forever: each file once", foreverEachFileOnce},
	{"forever: a failed holder", foreverFailedHolder},
	{"forever: a failed root", foreverFailedRoot},
	{"forever: a failure behind a claimed generation", foreverBehindClaimed},
	{"freeing a key", uniqueFree},
	{"a chain hands its key on", handOverChain},
	{"only a follow-up gets the key", handOverOnlyToFollowUp},
}

func unique(text string, window time.Duration) messageOption {
	return func(m *queue.Message) { m.Unique, m.UniqueFor = text, window }
}

// holdsUnique checks that owner holds a unique key.
func (s *fixture) holdsUnique(owner queue.Enqueued, text string) {
	s.Helper()
	before := s.revision()
	s.is(errOf(s.Store.Enqueue(s.ctx, owner.Queue, message("other", unique(text, 0)))), queue.ErrDuplicate)
	e := s.put(owner.Queue, "other", unique(text, 0), ifExists(queue.Keep))
	equal(s, "holder", e.Ref(), owner.Ref())
	equal(s, "kept", e.Kept, true)
	if state := s.outcome(e.Ref()).State; state != queue.Unknown {
		equal(s, "state", e.State, state)
	} else {
		equal(s, "state", e.State, queue.Completed)
	}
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
	s.Advance(2 * rules.DefaultUniqueFor)
	s.reapOne()
	s.holdsUnique(a, "u")
	s.ack(s.running())
	s.put(mail, "a") // the ID is free
	s.clear(mail, true, 1)
	s.Advance(rules.DefaultUniqueFor - time.Millisecond)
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
	b := s.put(mail, "b", unique("u", 0), ifExists(queue.Replace))
	s.holdsUnique(b, "u")
	s.wantCounters(mail, queue.Counters{Enqueued: 3, Superseded: 2})
	s.ack(s.takes(mail, 2, "b")[0].Receipt)
	s.refusedAt(0, queue.ErrDuplicate, replace)
}

func uniqueReplaceClaimed(s *fixture) {
	replace := func(id string) queue.EnqueueChange {
		return queue.EnqueueChange{Queue: mail, Message: message(id, unique("u", 0), ifExists(queue.Replace))}
	}
	a := s.put(mail, "a", unique("u", 0))
	r := s.running()
	newer := s.update(replace(""), replace("b"))[1].Enqueued
	equal(s, "ID", newer.ID, "a")
	s.holdsUnique(newer, "u")
	s.takes(mail, 1, "")
	s.cancel(newer.Ref(), false)
	s.holdsUnique(a, "u")

	s.put(mail, "b", s.after(time.Hour))
	s.refusedAt(0, queue.ErrDuplicate, replace("b"))
	s.put(mail, "a", ifExists(queue.Replace)) // unrelated work
	s.refusedAt(0, queue.ErrDuplicate, replace(""))

	newer = s.update(replace("a"))[0].Enqueued
	s.ack(r)
	s.holdsUnique(newer, "u")
	equal(s, "claimed", s.running().Ref(), newer.Ref())
}

func uniqueWhileLive(s *fixture) {
	a := s.put(mail, "a", unique("u", queue.UniqueWhileLive))
	r := s.running()
	s.holdsUnique(a, "u")
	s.ack(r)
	s.Jump(-time.Second)
	s.put(mail, "b", unique("u", 0))
}

func keepCancelled(s *fixture) {
	for _, again := range []queue.Message{
		message("a", ifExists(queue.Keep)),
		message("a", unique("u", queue.UniqueWhileLive), ifExists(queue.Keep)),
		message("b", unique("u", queue.UniqueWhileLive), ifExists(queue.Keep)),
	} {
		for _, settle := range []func(queue.Receipt){s.ack, func(r queue.Receipt) { s.release(r, 0) }} {
			first := s.put(mail, "a", unique("u", queue.UniqueWhileLive))
			r := s.running()
			s.cancel(first.Ref(), true)
			keep := queue.EnqueueChange{Queue: mail, Message: again}
			second := s.update(keep)[0].Enqueued
			equal(s, "kept", second.Kept, false)
			settle(r)
			equal(s, "kept message", s.update(keep)[0].Enqueued.Ref(), second.Ref())
			d := s.take(mail, again.ID)
			equal(s, "claimed", d.Receipt.Ref(), second.Ref())
			s.ack(d.Receipt)
		}
	}
}

func uniqueCancelledCompletes(s *fixture) {
	a := s.put(mail, "a", unique("u", time.Hour))
	r := s.running()
	s.cancel(a.Ref(), true)
	s.ack(r)
	s.holdsUnique(a, "u")

	a = s.put(mail, "a", unique("v", time.Hour))
	r = s.running()
	s.cancel(a.Ref(), true)
	s.put(mail, "b", unique("v", minute))
	s.complete(mail, "b", "")
	s.ack(r)
	s.Advance(minute)
	s.holdsUnique(a, "v")
}

// A CancelChange leaves the descendants to the next Reap.
func keepCancelledChild(s *fixture) {
	for _, again := range []queue.Message{message("a", ifExists(queue.Keep)), message("b", unique("u", 0), ifExists(queue.Keep))} {
		es := s.flow(node(desk, "p", node(desk, "m", with(node(mail, "a"), unique("u", 0)))))
		second := s.update(queue.CancelChange{Ref: es[0].Ref()}, queue.EnqueueChange{Queue: mail, Message: again})[1].Enqueued
		s.reap(queue.ReapOptions{})
		s.wantStates(append(es, second), "unknown unknown unknown ready")
		s.clear(mail, false, 1)
	}
}

func uniqueOwner(s *fixture) {
	a := s.put(mail, "a", unique("u", 0))
	s.fail(s.running(), "no")
	s.reprocess("a")
	s.holdsUnique(a, "u")
	s.fail(s.running(), "no")
	a = s.put(mail, "a", unique("u", 0))
	s.refusedAt(0, queue.ErrDuplicate, queue.ReprocessChange{Ref: ref(mail, "a")})
	s.update(queue.PurgeChange{Ref: ref(mail, "a")})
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
