package worker

import "example.com/holdfast/queue"

// A batch is one Update: settlements, each with its follow-ups, then claims.
type batch struct {
	ready      []*claim
	first      []int // index in changes of each ready message's first change
	settlement []int // and of its settlement
	shares     []share
	firstClaim int // index in changes
	changes    []queue.Change
}

func (p *planner) batch(ready []*claim, shares []share) *batch {
	b := &batch{ready: ready, shares: shares}
	for _, m := range ready {
		b.first = append(b.first, len(b.changes))
		if c := m.verdict.checkpoint; c != nil { // while the receipt is valid
			b.changes = append(b.changes, queue.CheckpointChange{Receipt: m.d.Receipt, Checkpoint: c})
		}
		b.settlement = append(b.settlement, len(b.changes))
		// Put the settlement first. If an uncertain commit succeeded, repeating
		// it then reports a lost claim instead of a duplicate follow-up.
		if !m.onlyPauses() {
			b.changes = append(b.changes, m.verdict.change(m.d.Receipt, m.delay))
		}
		b.changes = append(b.changes, m.verdict.followUps...)
	}
	b.firstClaim = len(b.changes)
	for _, s := range shares {
		b.changes = append(b.changes, queue.ClaimChange{Queue: s.source.name, Options: queue.ClaimOptions{
			Max: s.n, Lease: s.source.o.Lease, Label: p.o.Label,
		}})
	}
	return b
}

// refuse handles a refused settlement or follow-up.
func (b *batch) refuse(s *settler, at int, err error) {
	i := len(b.first) - 1
	for b.first[i] > at {
		i--
	}
	if at <= b.settlement[i] {
		s.refuse(b.ready[i], err)
		return
	}
	s.refuseFollowUp(b.ready[i], at-b.settlement[i]-1, err)
}
