package worker

import (
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// A share is the number of messages to claim from a source.
type share struct {
	source *source
	n      int
}

// work settles the finished jobs and refills the free slots in one commit.
//
// A queue whose claims are failing gets separate commits until it recovers, so
// that it cannot block settlements or other queues.
func (w *worker) work() bool {
	ready := fitting(w.ready())
	if len(ready) > 0 && w.delayBatch() {
		return false
	}
	open, failing := w.open(ready)
	free := w.o.Concurrency - len(w.jobs)
	if w.isolating(nil) { // a failing queue is claimed from without the settlements
		failing = nil
	}
	if len(failing) > 0 && free > 0 && (w.passed || len(ready) == 0 && len(open) == 0) {
		ready = nil
		open = failing[:1]
		w.passed = false
	} else {
		w.passed = len(failing) > 0
	}
	if len(ready) > 0 && ready[0].separate {
		open = nil
	}
	shares := singly(w.shares(open, ready, min(free+len(ready), w.claimLimit)))
	if len(ready) == 0 && len(shares) == 0 {
		return false
	}
	b := w.batch(ready, shares)
	// The drain cancels claims but not settlements.
	op := "settle"
	ctx := w.settleCtx
	if len(shares) > 0 {
		ctx = w.claimCtx
		if len(ready) == 0 {
			op = "claim"
		}
	}
	began := w.mark()
	w.commit(ctx, op, b.changes, func(outcomes []queue.Applied, err error) {
		if err != nil {
			w.batchFailed(b, err)
			return
		}
		w.batchCommitted(b, outcomes, began)
	})
	return true
}

// open returns the sources that may have messages, split by whether their last
// claim failed.
func (w *worker) open(ready []*claim) (open, failing []*source) {
	if w.phase != running || w.isolating(ready) {
		return nil, nil
	}
	for _, s := range w.sources {
		// A settlement may unblock a message with the same key or ID, and a
		// claim in the same commit is free.
		switch {
		case s.empty && settles(ready, s) == 0 || !w.due(s.claims.after) || !w.due(s.claimAt):
		case s.claims.failures > 0:
			failing = append(failing, s)
		default:
			open = append(open, s)
		}
	}
	return open, failing
}

// shares divides the free slots among the sources.
func (w *worker) shares(open []*source, ready []*claim, free int) []share {
	switch {
	case free <= 0 || len(open) == 0:
		return nil
	case len(open) > 1 && w.weighted():
		return w.weightedShares(free, open)
	case len(open) > 1 && open[0].empty:
		// Refill only its own slots. A queue at its concurrency limit can settle
		// in every commit, and would leave the others unused forever.
		n := min(settles(ready, open[0]), free)
		return append([]share{{open[0], n}}, w.shares(open[1:], ready, free-n)...)
	}
	return []share{{open[0], free}}
}

// weighted reports whether any queue has a weight.
func (w *worker) weighted() bool {
	return slices.ContainsFunc(w.sources, func(s *source) bool { return s.o.Weight > 0 })
}

func (s *source) weight() int { return max(s.o.Weight, 1) }

// weightedShares assigns each free slot to a random source, by weight.
func (w *worker) weightedShares(free int, open []*source) []share {
	total := 0
	for _, s := range open {
		total += s.weight()
	}
	n := make([]int, len(open))
	for range free {
		// The duration serves as a plain integer here.
		at := int(w.o.Random(time.Duration(total - 1)))
		for i, s := range open {
			at -= s.weight()
			if at < 0 {
				n[i]++
				break
			}
		}
	}
	var shares []share
	for i, s := range open {
		if n[i] > 0 {
			shares = append(shares, share{s, n[i]})
		}
	}
	return shares
}

// settles counts the ready jobs of a source.
func settles(ready []*claim, s *source) (n int) {
	for _, m := range ready {
		if m.source == s {
			n++
		}
	}
	return n
}

// claimed adds a job for each delivery of a claim.
func (w *worker) claimed(s share, c queue.Claimed, began mark) {
	found := len(c.Deliveries) + len(c.Damaged)
	s.source.claims.reset()
	s.source.empty = found < s.n
	w.claimedAt = w.now
	s.source.fireAt = w.now.Add(fireAfter)
	if found > 0 {
		w.emptyWakeups = 0
	}
	for _, d := range c.Damaged {
		w.damaged(d)
	}
	suspects := false
	for _, d := range c.Deliveries {
		m := &claim{source: s.source, d: d, claimed: began, leased: w.leasedSince(began)}
		w.jobs = append(w.jobs, m)
		w.emit(eventFor(EventClaimed, m), "")
		m.suspect = w.isSuspect(m)
		suspects = suspects || m.suspect
	}
	if len(c.Deliveries) > 0 {
		s.source.expectSuspect = suspects
	}
}
