package conformance

import (
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var isolationCases = []testCase{
	{"a zero receipt fails no concurrent call", zeroReceiptAmongEnqueues},
	{"a malformed receipt is invalid in every call", malformedReceipts},
	{"a receipt with another nonce is stale", otherNonce},
	{"a malformed page cursor is invalid", malformedFailedCursor},
	{"a failure is compared to the millisecond", failureTimes},
	{"resolving no commit is invalid", resolveNothing},
}

func zeroReceiptAmongEnqueues(s *fixture) {
	const calls, every = 205, 41
	errs := s.together(calls, func(i int) error {
		if i%every == 0 {
			return s.Store.Ack(s.ctx, queue.Receipt{})
		}
		return errOf(s.Store.Enqueue(s.ctx, mail, message(fmt.Sprint("m", i))))
	})
	for i, err := range errs {
		if i%every == 0 {
			s.is(err, queue.ErrInvalidReceipt)
		} else {
			s.must(err)
		}
	}
	s.wantGauges(mail, gauges{ready: calls - calls/every})
}

func malformedReceipts(s *fixture) {
	s.put(mail, "a")
	valid := s.take(mail, "a").Receipt
	before := s.snapshot()
	for _, change := range []func(*queue.Receipt){
		func(r *queue.Receipt) { *r = queue.Receipt{} },
		func(r *queue.Receipt) { r.Queue = "" },
		func(r *queue.Receipt) { r.Queue += " a" },
		func(r *queue.Receipt) { r.ID += "\x00" },
		func(r *queue.Receipt) { r.Generation = strings.Repeat("g", rules.MaxNameBytes+1) },
		func(r *queue.Receipt) { r.Attempt = 0 },
		func(r *queue.Receipt) { r.Attempt = 1 << 53 },
		func(r *queue.Receipt) { r.Nonce = "\xff" },
	} {
		r := valid
		change(&r)
		for _, c := range []queue.Change{
			queue.AckChange{Receipt: r}, queue.ReleaseChange{Receipt: r}, queue.RetryChange{Receipt: r},
			queue.ExtendChange{Receipt: r}, queue.FailChange{Receipt: r}, queue.ReapChange{Receipt: r},
			queue.CheckpointChange{Receipt: r, Checkpoint: []byte("1")},
		} {
			s.is(errOf(s.Store.Update(s.ctx, c)), queue.ErrInvalidReceipt)
		}
		s.is(errOf(s.Store.Reap(s.ctx, queue.ReapOptions{Receipt: &r})), queue.ErrInvalidReceipt)
		s.is(s.Store.Migrate(s.ctx, r, to("1")), queue.ErrInvalidReceipt)
		s.is(errOf(s.Store.WaitCancelled(s.ctx, valid, r)), queue.ErrInvalidReceipt)
	}
	s.unchanged(before)
}

func otherNonce(s *fixture) {
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	r.Nonce += "x"
	s.loses(r, queue.ErrStale, 1, func() error { return s.Store.Ack(s.ctx, r) })
}

func malformedFailedCursor(s *fixture) {
	for _, after := range []string{"a\t", "\xff", "a b c"} {
		for _, o := range []queue.ListOptions{{Namespace: new("")}, {FailedName: "a"}, {State: queue.Failed}, {}} {
			o.After = after
			_, err := s.Store.List(s.ctx, "", o)
			s.is(err, queue.ErrInvalid)
		}
	}
}

func failureTimes(s *fixture) {
	s.put(mail, "a")
	s.fail(s.take(mail, "a").Receipt, "")
	only := s.showFailed("a").Failure()
	purge := func() error {
		return errOf(s.Store.Update(s.ctx, queue.PurgeChange{Ref: ref(mail, "a"), Options: queue.PurgeOptions{Only: only}}))
	}
	only.At = only.At.Add(-time.Microsecond)
	s.refuses(queue.ErrNotFailed, purge)
	only.At = only.At.Add(2 * time.Microsecond)
	s.must(purge())
}

func resolveNothing(s *fixture) {
	for _, u := range []*queue.UncertainError{nil, {}} {
		s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.Resolve(s.ctx, u)) })
	}
}
