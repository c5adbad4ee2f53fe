package worker

import "slices"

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

// open returns the sources that may have messages and are below their own
// Concurrency, split by whether their last claim failed.
func (p *planner) open(ready []*claim) (open, failing []*source) {
	if p.shutdown.phase != running || p.isolation.forbidsClaims(ready) {
		return nil, nil
	}
	for _, s := range p.sources {
		// A settlement may unblock a message with the same key or ID, and a
		// claim in the same commit is free.
		switch {
		case s.empty && countFrom(ready, s) == 0 || !p.clock.due(s.backoff.after) || !p.clock.due(s.claimAt):
		case s.backoff.failures > 0:
			if p.room(s, nil) > 0 {
				failing = append(failing, s)
			}
		case p.room(s, ready) > 0:
			open = append(open, s)
		}
	}
	return open, failing
}

// room returns how many messages the Concurrency of s allows in the commit that
// settles ready.
func (p *planner) room(s *source, ready []*claim) int {
	if s.o.Concurrency == p.o.Concurrency {
		return s.o.Concurrency // only the free slots limit it
	}
	return s.o.Concurrency - countFrom(p.slots.claims, s) + countFrom(ready, s)
}

// shares divides the free slots among the sources.
func (p *planner) shares(open []*source, ready []*claim, free int) []share {
	switch {
	case free <= 0 || len(open) == 0:
		return nil
	case len(open) > 1 && !p.o.StrictOrder:
		return p.weightedShares(open, ready, free)
	}
	n := min(free, p.room(open[0], ready))
	if len(open) > 1 && open[0].empty {
		// Refill only its own slots. A queue at the store's concurrency limit can
		// settle in every commit, and would leave the others unused forever.
		n = min(n, countFrom(ready, open[0]))
	}
	return append([]share{{open[0], n}}, p.shares(open[1:], ready, free-n)...)
}

// weightedShares gives each free slot to the source whose turn is next.
func (p *planner) weightedShares(open []*source, ready []*claim, free int) []share {
	shares := make([]share, len(open))
	room := make([]int, len(open))
	for i, s := range open {
		shares[i].source = s
		room[i] = p.room(s, ready)
	}
	for range free {
		next := -1
		for i, s := range open {
			if shares[i].n < room[i] && (next < 0 || s.turnIn < open[next].turnIn) {
				next = i
			}
		}
		if next < 0 {
			break
		}
		shares[next].n++
		p.takeTurn(open[next])
	}
	return slices.DeleteFunc(shares, func(s share) bool { return s.n == 0 })
}

// round is the virtual time in which each source gets as many turns as its Weight.
const round int64 = 1 << 40

// takeTurn advances the virtual time to the turn of s, and schedules its next one
// (stride scheduling). A source that has missed its turn is next in line, but it
// does not save up turns while it is empty.
func (p *planner) takeTurn(s *source) {
	passed := s.turnIn
	for _, other := range p.sources {
		other.turnIn = max(0, other.turnIn-passed)
	}
	s.turnIn = round / int64(max(s.o.Weight, 1))
}

// countFrom counts the claims that belong to a source.
func countFrom(claims []*claim, s *source) (n int) {
	for _, m := range claims {
		if m.source == s {
			n++
		}
	}
	return n
}
