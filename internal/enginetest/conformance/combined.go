package conformance

import (
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

// These cases combine many changes in one Update.

var combinedCases = []testCase{
	{"a hundred of each call in one commit", combinedBatches},
	{"outcomes", combinedOutcomes},
	{"LoadChange behaves like Load", combinedLoads},
	{"settle, follow up, claim the next", combinedFollowUp},
	{"a whole life cycle", combinedLifecycle},
	{"changes after Fail", combinedFailed},
	{"changes after Reap", combinedReap},
}

const batchSize = 100

// many enqueues and claims a batch of messages.
func (s *fixture) many(claimed bool) (names []string, ds []queue.Delivery) {
	s.Helper()
	var ms []queue.Message
	for i := range batchSize {
		names = append(names, fmt.Sprintf("m%03d", i))
		ms = append(ms, message(names[i]))
	}
	s.enqueueBatch(mail, ms...)
	if claimed {
		ds = s.claim(mail, queue.ClaimOptions{Max: batchSize, Lease: minute})
		equal(s, "claimed", len(ds), batchSize)
	}
	return names, ds
}

func combinedBatches(s *fixture) {
	receipts := func(change func(r queue.Receipt) queue.Change) func(s *fixture) []queue.Change {
		return func(s *fixture) (changes []queue.Change) {
			_, ds := s.many(true)
			for _, d := range ds {
				changes = append(changes, change(d.Receipt))
			}
			return changes
		}
	}
	failed := func(change func(name string) queue.Change) func(s *fixture) []queue.Change {
		return func(s *fixture) (changes []queue.Change) {
			names, ds := s.many(true)
			var fail []queue.Change
			for i, d := range ds {
				fail = append(fail, queue.FailChange{Receipt: d.Receipt})
				changes = append(changes, change(names[i]))
			}
			s.update(fail...)
			return changes
		}
	}
	for _, c := range []struct {
		name       string
		changes    func(s *fixture) []queue.Change
		wantGauges gauges
		counter    func(c *queue.Counters) *uint64
	}{
		{"enqueue", func(*fixture) (changes []queue.Change) {
			for i := range batchSize {
				changes = append(changes, queue.EnqueueChange{Queue: mail, Message: message(fmt.Sprint("m", i))})
			}
			return changes
		}, gauges{ready: batchSize}, func(c *queue.Counters) *uint64 { return &c.Enqueued }},
		{"claim", func(s *fixture) (changes []queue.Change) {
			s.many(false)
			for range batchSize {
				changes = append(changes, queue.ClaimChange{Queue: mail})
			}
			return changes
		}, gauges{processing: batchSize}, func(c *queue.Counters) *uint64 { return &c.Claimed }},
		{"load", func(s *fixture) (changes []queue.Change) {
			names, _ := s.many(false)
			for _, id := range names {
				changes = append(changes, queue.LoadChange{Queue: mail, ID: id})
			}
			return changes
		}, gauges{processing: batchSize}, func(c *queue.Counters) *uint64 { return &c.Claimed }},
		{"ack", receipts(func(r queue.Receipt) queue.Change { return queue.AckChange{Receipt: r} }),
			gauges{}, func(c *queue.Counters) *uint64 { return &c.Completed }},
		{"release", receipts(func(r queue.Receipt) queue.Change { return queue.ReleaseChange{Receipt: r} }),
			gauges{ready: batchSize}, func(c *queue.Counters) *uint64 { return &c.Released }},
		{"retry", receipts(func(r queue.Receipt) queue.Change {
			return queue.RetryChange{Receipt: r, Options: queue.RetryOptions{Delay: minute}}
		}), gauges{scheduled: batchSize}, func(c *queue.Counters) *uint64 { return &c.Retried }},
		{"extend", receipts(func(r queue.Receipt) queue.Change { return queue.ExtendChange{Receipt: r} }),
			gauges{processing: batchSize}, nil},
		{"fail", receipts(func(r queue.Receipt) queue.Change { return queue.FailChange{Receipt: r} }),
			gauges{failed: batchSize}, func(c *queue.Counters) *uint64 { return &c.Failed }},
		{"reap", receipts(func(r queue.Receipt) queue.Change { return queue.ReapChange{Receipt: r} }),
			gauges{ready: batchSize}, func(c *queue.Counters) *uint64 { return &c.Reaped }},
		{"reprocess", failed(func(name string) queue.Change { return queue.ReprocessChange{Ref: ref(mail, name)} }),
			gauges{ready: batchSize}, func(c *queue.Counters) *uint64 { return &c.Reprocessed }},
		{"purge", failed(func(name string) queue.Change { return queue.PurgeChange{Ref: ref(mail, name)} }),
			gauges{}, func(c *queue.Counters) *uint64 { return &c.Purged }},
	} {
		s.Log(c.name)
		changes := c.changes(s)
		want := s.status(mail).Counters
		before := s.snapshot().status.Revision
		s.update(changes...)
		equal(s, "revision", s.snapshot().status.Revision, before+1)
		s.wantGauges(mail, c.wantGauges)
		if c.counter != nil {
			*c.counter(&want) += batchSize
		}
		s.wantCounters(mail, want)
		s.sweep()
	}
}

func combinedOutcomes(s *fixture) {
	s.put(mail, "loaded", s.after(time.Hour), key("k"), withPayload("1"))
	s.puts(mail, "named", "capped", "failed", "purged")
	s.fail(s.load(mail, "failed").Receipt, "before")
	s.fail(s.load(mail, "purged").Receipt, "before")
	named := s.load(mail, "named").Receipt
	capped := s.load(mail, "capped").Receipt
	out := s.update(
		queue.LoadChange{Queue: mail, ID: "loaded", Options: queue.LoadOptions{Lease: minute, Label: "w"}},
		queue.ReapChange{Receipt: named},
		queue.ReapChange{Receipt: capped, MaxExpiries: 1},
		queue.ReprocessChange{Ref: ref(mail, "failed")},
		queue.PurgeChange{Ref: ref(mail, "purged")},
	)
	ds := out[0].Claimed.Deliveries
	if len(ds) != 1 || len(out[0].Claimed.Damaged) > 0 {
		s.Fatalf("loaded %+v", out[0])
	}
	e := s.entry(mail, "loaded")
	equal(s, "receipt", ds[0].Receipt, e.Receipt)
	equal(s, "label", e.Label, "w")
	equal(s, "key, payload", ds[0].Key+string(ds[0].Payload), "k1")
	s.sameTime("deadline", ds[0].Deadline, s.Now().Add(minute))
	equal(s, "reaped", out[1].Returned, queue.Returned{Queue: mail, ID: "named", Attempt: 1, Cause: queue.ReapedByOperator, Expiries: 1})
	equal(s, "reaped", out[2].Returned, queue.Returned{Queue: mail, ID: "capped", Attempt: 1, Cause: queue.ReapedByOperator, Expiries: 1, FailedName: "capped"})
	s.wantGauges(mail, gauges{ready: 2, processing: 1, failed: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 5, Claimed: 5, Reaped: 2, Failed: 3, Reprocessed: 1, Purged: 1})
	s.ack(ds[0].Receipt)
}

func combinedLoads(s *fixture) {
	s.putKeyed(mail, "k", "k1", "k2")
	s.put(mail, "late", s.after(time.Hour))
	s.puts(mail, "over")
	over := s.load(mail, "over")
	s.Advance(minute)
	s.pause(mail)
	load := func(id string) queue.Change { return queue.LoadChange{Queue: mail, ID: id} }
	out := s.update(load("late"), load("k2"), load("over"))
	equal(s, "attempt of a takeover", out[2].Claimed.Deliveries[0].Attempt(), over.Attempt()+1)
	equal(s, "expiries of a takeover", out[2].Claimed.Deliveries[0].Expiries, 1)
	s.sameTime("deadline by default", out[0].Claimed.Deliveries[0].Deadline, s.Now().Add(queue.DefaultLease))
	k2 := out[1].Claimed.Deliveries[0].Receipt
	s.refusedAt(0, queue.ErrLeased, load("k1"), queue.AckChange{Receipt: k2})
	out = s.update(queue.AckChange{Receipt: k2}, load("k1")) // its key is free by then
	equal(s, "loaded", ids(out[1].Claimed.Deliveries), "k1")
	s.refusedAt(2, queue.ErrLeased, queue.EnqueueChange{Queue: mail, Message: message("new")}, load("new"), load("new"))
	s.wantCounters(mail, queue.Counters{Enqueued: 4, Claimed: 5, Reaped: 1, Completed: 1})
}

func combinedFollowUp(s *fixture) {
	s.puts(mail, "a", "b")
	d := s.take(mail, "a")
	out := s.update(
		queue.AckChange{Receipt: d.Receipt},
		queue.EnqueueChange{Queue: spool, Message: message("a.1", withPayload("1"))},
		queue.EnqueueChange{Queue: spool, Message: message("a.2", withPayload("2"))},
		queue.CursorChange{Queue: spool, Cursor: "a"},
		queue.ClaimChange{Queue: mail},
		queue.ClaimChange{Queue: spool, Options: queue.ClaimOptions{Max: 9}},
	)
	equal(s, "revision", out[1].Enqueued.Revision, s.revision())
	equal(s, "next message", ids(out[4].Claimed.Deliveries), "b")
	equal(s, "follow-ups", ids(out[5].Claimed.Deliveries), "a.1 a.2")
	equal(s, "payload", string(out[5].Claimed.Deliveries[1].Payload), "2")
	out = s.update(
		queue.RetryChange{Receipt: out[4].Claimed.Deliveries[0].Receipt},
		queue.AckChange{Receipt: out[5].Claimed.Deliveries[0].Receipt},
		queue.ReleaseChange{Receipt: out[5].Claimed.Deliveries[1].Receipt},
		queue.ClaimChange{Queue: spool, Options: queue.ClaimOptions{Max: 9}},
		queue.ClaimChange{Queue: mail},
	)
	equal(s, "claimed again", ids(out[3].Claimed.Deliveries)+" "+ids(out[4].Claimed.Deliveries), "a.2 b")
	s.cursorIs(spool, "a")
	s.wantCounters(spool, queue.Counters{Enqueued: 2, Claimed: 3, Completed: 1, Released: 1})
}

func combinedLifecycle(s *fixture) {
	s.puts(mail, "a")
	r := s.take(mail, "a").Receipt
	out := s.update(
		queue.ExtendChange{Receipt: r},
		queue.ReapChange{Receipt: r},
		queue.ExtendChange{Receipt: r, Lease: minute}, // the worker is still alive
		queue.FailChange{Receipt: r},
		queue.ReprocessChange{Ref: ref(mail, "a")},
		queue.ClaimChange{Queue: mail, Options: queue.ClaimOptions{Max: 9}},
		queue.EnqueueChange{Queue: mail, Message: message("a", ifExists(queue.Replace))},
		queue.ClaimChange{Queue: mail}, // the newer generation waits
	)
	equal(s, "claimed", ids(out[5].Claimed.Deliveries)+ids(out[7].Claimed.Deliveries), "a")
	equal(s, "attempt", out[5].Claimed.Deliveries[0].Attempt(), 2)
	r = out[5].Claimed.Deliveries[0].Receipt
	s.update(queue.AckChange{Receipt: r}, queue.ClaimChange{Queue: mail})
	s.wantGauges(mail, gauges{processing: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Claimed: 3, Reaped: 1, Failed: 1, Reprocessed: 1, Completed: 1})
}

func combinedFailed(s *fixture) {
	s.puts(mail, "a", "b")
	s.put(mail, "c", withPayload("1"))
	ds := s.takes(mail, 3, "a b c")
	out := s.update(
		queue.FailChange{Receipt: ds[0].Receipt}, queue.PurgeChange{Ref: ref(mail, "a")},
		queue.FailChange{Receipt: ds[1].Receipt, Options: queue.FailOptions{As: "a"}}, // the name is free again
		queue.FailChange{Receipt: ds[2].Receipt}, queue.ReprocessChange{Ref: ref(mail, "c")},
		queue.LoadChange{Queue: mail, ID: "c"},
	)
	equal(s, "failed names", out[0].Failed+out[2].Failed+out[3].Failed, "aac")
	equal(s, "b failed as", s.showFailed("a").ID, "b")
	c := out[5].Claimed.Deliveries[0]
	equal(s, "payload of c", string(c.Payload), "1")
	equal(s, "attempt, failures of c", [2]uint64{c.Attempt(), c.Failures}, [2]uint64{2, 0})
	s.refusedAt(2, queue.ErrInFlight,
		queue.EnqueueChange{Queue: mail, Message: message("b")}, queue.LoadChange{Queue: mail, ID: "b"},
		queue.ReprocessChange{Ref: ref(mail, "b")})
	s.wantGauges(mail, gauges{processing: 1, failed: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 3, Claimed: 4, Failed: 3, Reprocessed: 1, Purged: 1})
}

func combinedReap(s *fixture) {
	s.puts(mail, "a", "b")
	ds := s.takes(mail, 2, "a b")
	out := s.update(
		queue.ReapChange{Receipt: ds[0].Receipt}, queue.AckChange{Receipt: ds[0].Receipt}, // valid until the next claim
		queue.ReapChange{Receipt: ds[1].Receipt}, queue.ClaimChange{Queue: mail},
	)
	d := out[3].Claimed.Deliveries[0]
	equal(s, "b's attempt, failures, expiries", [3]uint64{d.Attempt(), d.Failures, d.Expiries}, [3]uint64{2, 0, 1})
	s.loses(ds[1].Receipt, queue.ErrStale, 2, func() error { return s.Store.Ack(s.ctx, ds[1].Receipt) })
	s.refusedAt(1, queue.ErrStale, queue.ReapChange{Receipt: d.Receipt}, queue.ReapChange{Receipt: d.Receipt})
	s.ack(d.Receipt)
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Claimed: 3, Completed: 2, Reaped: 2})
}
