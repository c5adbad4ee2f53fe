package worker

import (
	"slices"
	"time"
)

// A planner chooses the next batch: which claims to settle, and how many messages
// to claim from each queue.
type planner struct {
	*env
	settler   *settler
	isolation *isolation

	timings    timings
	claimLimit int  // below Concurrency after a claim was refused as too large
	passed     bool // the last batch skipped a queue whose claims are failing
}

// A share is the number of messages to claim from a source.
type share struct {
	source *source
	n      int
}

// plan returns the next batch, or nil if there is nothing to settle or claim now.
//
// A queue whose claims are failing gets separate commits until it recovers, so
// that it cannot block settlements or other queues.
func (p *planner) plan() *batch {
	ready := fitting(p.settler.ready())
	if len(ready) > 0 && p.delayBatch() {
		return nil
	}
	open, failing := p.open(ready)
	free := p.slots.free()
	if p.isolation.forbidsClaims(nil) { // a failing queue is claimed from without the settlements
		failing = nil
	}
	if len(failing) > 0 && free > 0 && (p.passed || len(ready) == 0 && len(open) == 0) {
		ready = nil
		open = failing[:1]
		p.passed = false
	} else {
		p.passed = len(failing) > 0
	}
	if len(ready) > 0 && ready[0].separate {
		open = nil
	}
	shares := singly(p.shares(open, ready, min(free+len(ready), p.claimLimit)))
	if len(ready) == 0 && len(shares) == 0 {
		return nil
	}
	return p.batch(ready, shares)
}

// open returns the sources that may have messages, split by whether their last
// claim failed.
func (p *planner) open(ready []*claim) (open, failing []*source) {
	if p.shutdown.phase != running || p.isolation.forbidsClaims(ready) {
		return nil, nil
	}
	for _, s := range p.sources {
		// A settlement may unblock a message with the same key or ID, and a
		// claim in the same commit is free.
		switch {
		case s.empty && settles(ready, s) == 0 || !p.clock.due(s.backoff.after) || !p.clock.due(s.claimAt):
		case s.backoff.failures > 0:
			failing = append(failing, s)
		default:
			open = append(open, s)
		}
	}
	return open, failing
}

// shares divides the free slots among the sources.
func (p *planner) shares(open []*source, ready []*claim, free int) []share {
	switch {
	case free <= 0 || len(open) == 0:
		return nil
	case len(open) > 1 && p.weighted():
		return p.weightedShares(free, open)
	case len(open) > 1 && open[0].empty:
		// Refill only its own slots. A queue at its concurrency limit can settle
		// in every commit, and would leave the others unused forever.
		n := min(settles(ready, open[0]), free)
		return append([]share{{open[0], n}}, p.shares(open[1:], ready, free-n)...)
	}
	return []share{{open[0], free}}
}

// weighted reports whether any queue has a weight.
func (p *planner) weighted() bool {
	return slices.ContainsFunc(p.sources, func(s *source) bool { return s.o.Weight > 0 })
}

func (s *source) weight() int { return max(s.o.Weight, 1) }

// weightedShares assigns each free slot to a random source, by weight.
func (p *planner) weightedShares(free int, open []*source) []share {
	total := 0
	for _, s := range open {
		total += s.weight()
	}
	n := make([]int, len(open))
	for range free {
		// The duration serves as a plain integer here.
		at := int(p.o.Random(time.Duration(total - 1)))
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

// settles counts the messages of a source that are ready to be settled.
func settles(ready []*claim, s *source) (n int) {
	for _, m := range ready {
		if m.source == s {
			n++
		}
	}
	return n
}
