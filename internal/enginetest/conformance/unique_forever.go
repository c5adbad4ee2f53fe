package conformance

import (
	"strings"
	"time"

	"example.com/holdfast/queue"
)

const day = 24 * time.Hour

func forever(text string) messageOption { return unique(text, queue.UniqueForever) }

// A folder is scanned for a year, and the server rejects one of its files.
func foreverEachFileOnce(s *fixture) {
	files := []string{"/a b/фото \xff.jpg 3 1700000000", strings.Repeat("/long", 800) + " 3 1700000000"}
	scan := func() (states []queue.State) {
		for _, file := range files {
			states = append(states, s.put(mail, "", forever(file), ifExists(queue.Keep)).State)
		}
		return states
	}
	equal(s, "state of a new message", scan()[0], "")
	ds := s.claim(mail, queue.ClaimOptions{Max: 2})
	equal(s, "state", scan()[0], queue.Processing)
	s.ack(ds[0].Receipt)
	s.fail(ds[1].Receipt, "rejected")
	for range 4 {
		s.Advance(92 * day)
		s.reap(queue.ReapOptions{})
		states := scan()
		equal(s, "uploaded file", states[0], queue.Completed)
		equal(s, "rejected file", states[1], queue.Failed)
	}

	s.must(s.Store.Reprocess(s.ctx, ds[1].Receipt.Ref()))
	equal(s, "reprocessed file", scan()[1], queue.Ready)
	s.ack(s.take(mail, ds[1].Receipt.ID).Receipt)
	equal(s, "reprocessed file", scan()[1], queue.Completed)
	equal(s, "messages", s.status(mail).Counters.Enqueued, 2)
}

func foreverFailedHolder(s *fixture) {
	a := s.put(mail, "a", forever("u"))
	s.retry(s.running(), queue.RetryOptions{MaxFailures: 1})
	s.holdsUnique(a, "u")
	s.batchRefused([]queue.Message{message("b", forever("u"), ifExists(queue.Replace))}, map[int]error{0: queue.ErrDuplicate})
	s.must(s.Store.Purge(s.ctx, a.Ref()))

	s.cancel(s.put(mail, "a", forever("u")).Ref(), false)
	s.put(mail, "a", forever("u"), ttl(minute))
	s.Advance(minute)
	s.put(mail, "a", forever("u"))
	s.fail(s.running(), "no")
	s.deleteQueue(mail)

	// The key of this one is left for the final check of the store.
	s.put(mail, "a", forever("u"))
	s.fail(s.running(), "no")
}

func foreverFailedRoot(s *fixture) {
	f := with(node(desk, "p", node(mail, "a")), forever("u"))
	root := s.flow(f)[0]
	s.fail(s.running(), "no")
	s.refusedAt(0, queue.ErrFlowFailed, f)
	es := s.flow(with(f, ifExists(queue.Keep)))
	equal(s, "messages", len(es), 1)
	equal(s, "kept", es[0].Ref(), root.Ref())
	equal(s, "state", es[0].State, queue.Failed)
}

// The newer generation fails because the clock is in doubt when it expires.
func foreverBehindClaimed(s *fixture) {
	a := s.put(mail, "a", forever("u"))
	s.release(s.running(), 0)
	s.put(mail, "a", forever("u"), ifExists(queue.Replace), ttl(time.Hour))
	s.Jump(year)
	s.reap(queue.ReapOptions{})
	equal(s, "failed", s.status(mail).Counters.Failed, 1)
	s.holdsUnique(a, "u")
}

func uniqueFree(s *fixture) {
	const key = "a b\xff"
	free := queue.FreeUniqueChange{Queue: mail, Unique: key}
	s.refusedAt(0, queue.ErrInvalid, queue.FreeUniqueChange{Queue: mail})
	s.refusedAt(0, queue.ErrNotFound, free)
	a := s.put(mail, "a", forever(key))
	s.refusedAt(0, queue.ErrDuplicate, free)
	s.fail(s.running(), "no")
	s.update(free)
	s.refusedAt(0, queue.ErrNotFound, free)

	s.put(mail, "b", unique(key, time.Hour))
	s.complete(mail, "b", "")
	s.refusedAt(0, queue.ErrDuplicate, queue.ReprocessChange{Ref: a.Ref()})
	s.update(free, queue.ReprocessChange{Ref: a.Ref()})
	s.holdsUnique(a, key)
}
