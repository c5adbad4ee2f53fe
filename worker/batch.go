package worker

import (
	"errors"
	"time"

	"example.com/holdfast/queue"
)

// A batch is one Update: settlements, each with its follow-ups, then claims.
type batch struct {
	ready      []*claim
	first      []int // index in changes of each ready message's first change
	settlement []int // and of its settlement
	shares     []share
	claims     int // the index of the first claim
	changes    []queue.Change
}

func (w *worker) batch(ready []*claim, shares []share) *batch {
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
	b.claims = len(b.changes)
	for _, s := range shares {
		b.changes = append(b.changes, queue.ClaimChange{Queue: s.source.name, Options: queue.ClaimOptions{
			Max: s.n, Lease: s.source.o.Lease, Label: w.o.Label,
		}})
	}
	return b
}

// batchCommitted handles the outcomes of a successful batch.
func (w *worker) batchCommitted(b *batch, outcomes []queue.Applied, began mark) {
	w.settling.reset()
	found := 0
	for _, o := range outcomes[b.claims:] {
		found += len(o.Claimed.Deliveries) + len(o.Claimed.Damaged)
	}
	if len(b.ready)+found > 0 { // else nothing was committed
		w.timings.committed(w.now.Sub(began.at))
	}
	for i, m := range b.ready {
		w.settled(m, outcomes[b.settlement[i]].Returned)
	}
	if len(b.shares) == 0 {
		return
	}
	w.claimLimit = min(2*w.claimLimit, w.o.Concurrency)
	w.isolation.pauseUntil = time.Time{}
	w.finishMore() // a handler may have asked for a pause
	first := len(w.jobs)
	for i, s := range b.shares {
		w.claimed(s, outcomes[b.claims+i].Claimed, began)
	}
	w.dispatch(w.jobs[first:])
}

// batchFailed handles a failed or uncertain batch.
func (w *worker) batchFailed(b *batch, err error) {
	if errors.Is(err, queue.ErrUncertain) {
		for _, m := range b.ready {
			m.uncertain = true
		}
	}
	var refused *queue.UpdateError
	at := -1
	if errors.As(err, &refused) {
		at = refused.Index
	}
	if w.split(b, err) {
		return
	}
	switch {
	case at >= 0 && at < b.claims:
		// The next iteration retries the rest of the batch.
		b.refuse(w, at, refused.Err)
	case at >= b.claims && at < len(b.changes):
		s := b.shares[at-b.claims].source
		w.failed("claim", &s.claims, err)
	case len(b.shares) > 0:
		if cancelledBy(w.claimCtx, err) {
			return
		}
		for _, s := range b.shares {
			w.failed("claim", &s.source.claims, err)
		}
	case refusedAs(err, queue.ErrTooLarge), refusedAs(err, queue.ErrFull) && b.ready[0].verdict.addsData():
		w.refuse(b.ready[0], err) // split has left no other message in the batch
	case !cancelledBy(w.settleCtx, err):
		for _, m := range b.ready {
			m.tries++
			m.err = err
		}
		w.failed("settle", &w.settling, err)
	}
}

// refuse handles a refused settlement or follow-up.
func (b *batch) refuse(w *worker, at int, err error) {
	i := len(b.first) - 1
	for b.first[i] > at {
		i--
	}
	if at <= b.settlement[i] {
		w.refuse(b.ready[i], err)
		return
	}
	w.refuseFollowUp(b.ready[i], at-b.settlement[i]-1, err)
}
