package conformance

import (
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var failCases = []testCase{
	{"under its ID", failUnderID},
	{"a taken name leaves the claim as it was", failTaken},
	{"an empty cause leaves the last error", failNoCause},
	{"the cause is truncated at a rune boundary", failTruncatesCause},
	{"purge", failPurge},
	{"refused names", failNames},
}

func failUnderID(s *fixture) {
	e := s.put(mail, "a", key("k"))
	enqueued := s.Now()
	s.Advance(time.Second)
	d := s.take(mail, "a")
	s.Advance(time.Second)
	equal(s, "failed name", s.fail(d.Receipt, "no such address"), "a")
	got := s.showFailed("a")
	if got.Queue != mail || got.ID != "a" || got.Generation != e.Generation || got.State != queue.Failed || got.Key != "k" ||
		got.FailedName != "a" || got.Namespace != "" || got.Attempts != 1 || got.Error != "no such address" {
		s.Fatalf("got %s", entryLine(got))
	}
	equal(s, "payload", string(got.Payload), string(payloadOf("a")))
	equal(s, "payload bytes", got.PayloadBytes, int64(len(got.Payload)))
	s.sameTime("enqueued at", got.EnqueuedAt, enqueued)
	s.sameTime("failed at", got.FailedAt, s.Now())
	s.wantGauges(mail, gauges{failed: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 1, Failed: 1})
	equal(s, "complete", s.status(mail).Complete(), true)
}

func failTaken(s *fixture) {
	s.put(mail, "a", withPayload("1"))
	s.fail(s.take(mail, "a").Receipt, "first")
	s.put(spool, "a", withPayload("2"))
	d := s.take(spool, "a")
	s.refuses(queue.ErrFailedExists, func() error { return errOf(s.Store.Fail(s.ctx, d.Receipt, queue.FailOptions{Error: "second"})) })
	name, err := s.Store.Fail(s.ctx, d.Receipt, queue.FailOptions{Error: "second", As: "b"})
	s.must(err)
	equal(s, "failed name", name, "b")
	equal(s, "payloads", string(s.showFailed("a").Payload)+string(s.showFailed("b").Payload), "12")
}

func failNoCause(s *fixture) {
	s.put(mail, "a")
	s.retry(s.take(mail, "a").Receipt, queue.RetryOptions{Error: "before"})
	s.fail(s.take(mail, "a").Receipt, "")
	equal(s, "last error", s.showFailed("a").Error, "before")
}

func failTruncatesCause(s *fixture) {
	s.put(mail, "a")
	long := strings.Repeat("é", rules.MaxErrorBytes/2-1) + "x\u2028 tail"
	s.fail(s.take(mail, "a").Receipt, long)
	equal(s, "last error", s.showFailed("a").Error, rules.CutError(long))
}

func failPurge(s *fixture) {
	s.put(mail, "a")
	s.fail(s.take(mail, "a").Receipt, "no")
	purge := func(name, id string) error { return s.Store.Purge(s.ctx, ref(name, id)) }
	s.refuses(queue.ErrNotFailed, func() error { return purge(mail, "b") })
	s.refuses(queue.ErrNotFailed, func() error { return purge(spool, "a") })
	s.refuses(queue.ErrInvalid, func() error { return purge(mail, "a~b~c") })
	s.must(purge(mail, "a"))
	s.refuses(queue.ErrNotFailed, func() error { return purge(mail, "a") })
	s.wantGauges(mail, gauges{})
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 1, Failed: 1, Purged: 1})
	s.put(mail, "a")
	equal(s, "failed name", s.fail(s.take(mail, "a").Receipt, "no"), "a") // the name is free again
}

func failNames(s *fixture) {
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	for _, as := range []string{"a/b", ".", "a~b", "nul", "a."} {
		s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.Fail(s.ctx, r, queue.FailOptions{As: as})) })
	}
	for _, name := range []string{"a/b", "a~"} {
		_, err := s.Store.List(s.ctx, "", queue.ListOptions{FailedName: name})
		s.is(err, queue.ErrInvalid)
	}
}
