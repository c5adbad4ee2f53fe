package conformance

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var updateCases = []testCase{
	{"accepts pointers to changes", pointersToChanges},
	{"every kind of change is validated", updateValidatesChanges},
	{"nothing to change", updateNothing},
	{"every change, each with its outcome", updateEvery},
	{"ack and claim in one commit", updateAckAndClaim},
	{"each change sees the earlier ones", updateInOrder},
	{"an empty claim succeeds", updateEmptyClaim},
	{"concurrent enqueues of one ID", updateConcurrent},
	{"payloads are copied", updateCopiesPayloads},
}

func updateNothing(s *fixture) {
	s.put(mail, "a")
	before := s.snapshot()
	s.update()
	s.unchanged(before)
}

func updateEvery(s *fixture) {
	s.puts(mail, "a", "b", "c", "d", "e", "f")
	ds := s.takes(mail, 5, "a b c d e")
	out := s.update(
		queue.AckChange{Receipt: ds[0].Receipt},
		queue.ReleaseChange{Receipt: ds[1].Receipt, Options: queue.ReleaseOptions{Delay: minute}},
		queue.RetryChange{Receipt: ds[2].Receipt, Options: queue.RetryOptions{Delay: minute, Error: "no"}},
		queue.ExtendChange{Receipt: ds[3].Receipt, Lease: time.Hour},
		queue.FailChange{Receipt: ds[4].Receipt, Options: queue.FailOptions{Error: "never", As: "e.bad"}},
		queue.EnqueueChange{Queue: spool, Message: message("x", key("k"), s.after(minute))},
		queue.ClaimChange{Queue: mail, Options: queue.ClaimOptions{Max: 3, Lease: minute, Label: "w"}},
		queue.CursorChange{Queue: mail, Cursor: "offset 6"},
	)
	if want := (queue.Returned{Queue: mail, ID: "c", Attempt: 1, Failures: 1, NotBefore: out[2].Returned.NotBefore}); out[2].Returned != want {
		s.Fatalf("returned %+v, want %+v", out[2].Returned, want)
	}
	s.sameTime("not before", out[2].Returned.NotBefore, s.Now().Add(minute))
	s.sameTime("extended to", out[3].Deadline, s.Now().Add(time.Hour))
	equal(s, "failed name", out[4].Failed, "e.bad")
	x := out[5].Enqueued
	if x.Queue != spool || x.ID != "x" || x.Kept || x.Generation != s.entry(spool, "x").Generation {
		s.Fatalf("enqueued %+v", x)
	}
	equal(s, "claimed", ids(out[6].Claimed.Deliveries), "f")
	equal(s, "label", s.entry(mail, "f").Label, "w")
	cursor, err := s.Store.Cursor(s.ctx, mail)
	s.must(err)
	equal(s, "cursor", cursor, "offset 6")
	equal(s, "b's returned", s.entry(mail, "b").Returned, "released")
	equal(s, "c's last error", s.entry(mail, "c").Error, "no")
	equal(s, "e's last error", s.showFailed("e.bad").Error, "never")
	s.wantGauges(mail, gauges{scheduled: 2, processing: 2, failed: 1})
	s.wantGauges(spool, gauges{scheduled: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 6, Claimed: 6, Completed: 1, Released: 1, Retried: 1, Failed: 1})
	s.wantCounters(spool, queue.Counters{Enqueued: 1})
}

func updateAckAndClaim(s *fixture) {
	s.putKeyed(mail, "k", "a", "b", "c")
	d := s.take(mail, "a")
	for _, want := range []string{"b", "c", ""} {
		before := s.snapshot().status.Revision
		out := s.update(queue.AckChange{Receipt: d.Receipt}, queue.ClaimChange{Queue: mail})
		equal(s, "claimed", ids(out[1].Claimed.Deliveries), want)
		if after := s.snapshot().status.Revision; after != before+1 {
			s.Fatalf("from revision %d to %d: want one commit", before, after)
		}
		if want != "" {
			d = out[1].Claimed.Deliveries[0]
		}
	}
	s.wantCounters(mail, queue.Counters{Enqueued: 3, Claimed: 3, Completed: 3})
}

func updateInOrder(s *fixture) {
	s.put(mail, "a", withPayload("1"))
	d := s.take(mail, "a")
	s.update(
		queue.AckChange{Receipt: d.Receipt},
		queue.EnqueueChange{Queue: mail, Message: message("a", withPayload("2"))}, // no duplicate any more
		queue.EnqueueChange{Queue: mail, Message: message("a", withPayload("3"), ifExists(queue.Replace))},
		queue.CursorChange{Queue: mail, Cursor: "first"},
		queue.CursorChange{Queue: mail, Cursor: "second"},
	)
	s.wantCounters(mail, queue.Counters{Enqueued: 3, Superseded: 1, Claimed: 1, Completed: 1})
	equal(s, "cursor", s.snapshot().cursors[mail], "second")
	d = s.take(mail, "a")
	equal(s, "payload", string(d.Payload), "3")
	out := s.update(
		queue.ReleaseChange{Receipt: d.Receipt},
		queue.ClaimChange{Queue: mail, Options: queue.ClaimOptions{Lease: minute}},
		queue.EnqueueChange{Queue: mail, Message: message("b")},
		queue.ClaimChange{Queue: mail, Options: queue.ClaimOptions{Lease: queue.NoDeadline}},
	)
	equal(s, "claimed", ids(out[1].Claimed.Deliveries)+ids(out[3].Claimed.Deliveries), "ab")
	equal(s, "attempt", out[1].Claimed.Deliveries[0].Attempt(), 2)
	s.sameTime("deadline", out[1].Claimed.Deliveries[0].Deadline, s.Now().Add(minute))
	s.sameTime("deadline", out[3].Claimed.Deliveries[0].Deadline, time.Time{})
	s.Advance(minute)
	s.reapOne()
	r := out[1].Claimed.Deliveries[0].Receipt
	out = s.update(queue.ExtendChange{Receipt: r}, queue.AckChange{Receipt: r}, queue.EnqueueChange{Queue: mail, Message: message("c")}, queue.ClaimChange{Queue: mail})
	s.sameTime("deadline by default", out[0].Deadline, s.Now().Add(queue.DefaultLease))
	s.sameTime("deadline by default", out[3].Claimed.Deliveries[0].Deadline, s.Now().Add(queue.DefaultLease))
	s.wantGauges(mail, gauges{processing: 2})
}

func updateEmptyClaim(s *fixture) {
	s.put(mail, "a", s.after(minute))
	out := s.update(
		queue.ClaimChange{Queue: mail},
		queue.ClaimChange{Queue: "unknown"},
		queue.EnqueueChange{Queue: mail, Message: message("b")},
	)
	equal(s, "claimed", ids(out[0].Claimed.Deliveries)+ids(out[1].Claimed.Deliveries), "")
	s.wantGauges(mail, gauges{ready: 1, scheduled: 1})
	before := s.snapshot()
	s.update(queue.ClaimChange{Queue: "unknown"})
	s.unchanged(before)
}

// Sixteen callers try to ack one claim and enqueue a follow-up. Exactly one
// does both, and the others do neither.
func updateConcurrent(s *fixture) {
	for range 5 {
		s.put(mail, "a")
		r := s.take(mail, "a").Receipt
		errs := s.together(16, func(i int) error {
			_, err := s.Store.Update(s.ctx,
				queue.EnqueueChange{Queue: spool, Message: message(fmt.Sprint(i))},
				queue.CursorChange{Queue: spool, Cursor: fmt.Sprint(i)},
				queue.AckChange{Receipt: r})
			return err
		})
		won := ""
		for i, err := range errs {
			if err == nil {
				won += fmt.Sprint(i)
			} else {
				s.is(err, queue.ErrGone)
			}
		}
		s.ack(s.takes(spool, 16, won)[0].Receipt)
		s.cursorIs(spool, won)
	}
	s.wantCounters(spool, queue.Counters{Enqueued: 5, Claimed: 5, Completed: 5})
}

func updateCopiesPayloads(s *fixture) {
	m := message("a", withPayload(`"before"`))
	out := s.update(queue.EnqueueChange{Queue: mail, Message: m}, queue.ClaimChange{Queue: mail})
	copy(m.Payload, "xxxxxxxx")
	d := out[1].Claimed.Deliveries[0]
	equal(s, "payload", string(d.Payload), `"before"`)
	copy(d.Payload, "yyyyyyyy")
	equal(s, "payload shown", string(s.entry(mail, "a").Payload), `"before"`)
}

func updateValidatesChanges(s *fixture) {
	var valid queue.Change = queue.CursorChange{Queue: mail, Cursor: "1"}
	r := queue.Receipt{Store: "s", Queue: mail, ID: "a", Generation: "g", Attempt: 1}
	for _, c := range []struct {
		bad  queue.Change
		want error
	}{
		{queue.EnqueueChange{Message: message("a")}, queue.ErrInvalid},
		{queue.EnqueueChange{Queue: "a", Message: queue.Message{ID: "."}}, queue.ErrInvalid},
		{queue.ClaimChange{Queue: "a/"}, queue.ErrInvalid},
		{queue.ClaimChange{Queue: "a", Options: queue.ClaimOptions{Max: -1}}, queue.ErrInvalid},
		{queue.ReleaseChange{Receipt: r, Options: queue.ReleaseOptions{Delay: -1}}, queue.ErrInvalid},
		{queue.RetryChange{Receipt: r, Options: queue.RetryOptions{Delay: -1}}, queue.ErrInvalid},
		{queue.ExtendChange{Receipt: r, Lease: 1}, queue.ErrInvalid},
		{queue.FailChange{Receipt: r, Options: queue.FailOptions{As: "a b"}}, queue.ErrInvalid},
		{queue.LoadChange{Queue: "a/", ID: "b"}, queue.ErrInvalid},
		{queue.LoadChange{Queue: "a"}, queue.ErrInvalid},
		{queue.LoadChange{Queue: "a", ID: "b", Options: queue.LoadOptions{Lease: 1}}, queue.ErrInvalid},
		{queue.ReprocessChange{}, queue.ErrInvalid},
		{queue.ReprocessChange{Ref: ref("a/", "a")}, queue.ErrInvalid},
		{queue.PurgeChange{Ref: ref(mail, "a/b")}, queue.ErrInvalid},
		{queue.PurgeChange{Ref: ref("..", "a")}, queue.ErrInvalid},
		{queue.CursorChange{Queue: "a//b"}, queue.ErrInvalid},
		{queue.CursorChange{Queue: "a", Cursor: "\xff"}, queue.ErrInvalid},
		{queue.CursorChange{Queue: "a", Cursor: strings.Repeat("x", rules.MaxCursorBytes+1)}, queue.ErrTooLarge},
		{node("a", "b", node("a/", "c")), queue.ErrInvalid},
		{queue.CancelChange{Ref: ref("a", "")}, queue.ErrInvalid},
		{queue.RunNowChange{Ref: queue.Ref{Queue: "a", ID: "b", Generation: "c d"}}, queue.ErrInvalid},
		{nil, queue.ErrInvalid},
		{&queue.AckChange{}, queue.ErrInvalid}, // a pointer is another type
	} {
		s.refusedAt(1, c.want, valid, c.bad, valid)
	}
	changes := slices.Repeat([]queue.Change{valid}, rules.MaxUpdate+1)
	s.refuses(queue.ErrTooLarge, func() error { return errOf(s.Store.Update(s.ctx, changes...)) })

	// An ack that comes first is not counted.
	s.put(mail, "acked")
	changes = slices.Insert(changes, 0, queue.Change(queue.AckChange{Receipt: s.take(mail, "acked").Receipt}))
	s.refuses(queue.ErrTooLarge, func() error { return errOf(s.Store.Update(s.ctx, changes...)) })
	s.update(changes[:rules.MaxUpdate+1]...)
}

func pointersToChanges(s *fixture) {
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	s.refusedAt(0, queue.ErrInvalid, (*queue.AckChange)(nil))
	next := queue.New[int](s.Store, spool)
	_, err := s.Store.Update(s.ctx, &queue.AckChange{Receipt: r}, new(next.Change(1, queue.EnqueueOptions{})), new(next.Flow(2, queue.EnqueueOptions{})))
	s.must(err)
	s.wantGauges(mail, gauges{})
	s.wantGauges(spool, gauges{ready: 2})
}
