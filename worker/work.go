package worker

import (
	"errors"
	"slices"

	"example.com/holdfast/queue"
)

// work settles the finished messages and refills the free slots in one commit.
// It reports whether it started that commit.
func (w *worker) work() bool {
	b := w.planner.plan()
	if b == nil {
		return false
	}
	// The drain cancels claims but not settlements.
	op := OpSettle
	ctx := w.shutdown.settleCtx
	if len(b.shares) > 0 {
		ctx = w.shutdown.claimCtx
		if len(b.ready) == 0 {
			op = OpClaim
		}
	}
	began := w.clock.mark()
	w.calls.commit(ctx, op, b.changes, func(outcomes []queue.Applied, err error) {
		if err != nil {
			w.batchFailed(b, err)
			return
		}
		w.batchCommitted(b, outcomes, began)
	})
	return true
}

// claimed fills a slot for each delivery of a claim.
func (w *worker) claimed(s share, c queue.Claimed, began mark) {
	found := len(c.Deliveries) + len(c.Damaged)
	s.source.backoff.reset()
	s.source.empty = found < s.n
	s.source.fireAt = w.clock.now.Add(fireAfter)
	w.waiter.noteClaim(found)
	for _, d := range c.Damaged {
		w.events.damaged(d)
		if w.untilIdle != nil {
			w.untilIdle.noteDamage(d)
		}
	}
	suspects := false
	for _, d := range c.Deliveries {
		m := &claim{source: s.source, d: d, claimed: began, leased: w.clock.leasedSince(began)}
		if w.untilIdle != nil {
			m.overrunAt = w.untilIdle.overrunAt(m)
		}
		w.slots.add(m)
		w.events.emit(eventFor(EventClaimed, m), "")
		m.suspect = w.isolation.isSuspect(m)
		suspects = suspects || m.suspect
	}
	if len(c.Deliveries) > 0 {
		s.source.expectSuspect = suspects
	}
}

// finishMore collects all waiting results, so that they share one commit.
func (w *worker) finishMore() {
	for {
		select {
		case r := <-w.runner.results:
			w.finish(r.m, r.v)
		default:
			return
		}
	}
}

// finish records the result of a handler.
func (w *worker) finish(m *claim, v verdict) {
	m.elapsed = w.clock.now.Sub(m.started)
	w.planner.timings.handled(m.elapsed)
	if v.panicked {
		e := eventFor(EventPanicked, m)
		e.Err = v.err
		e.Elapsed = m.elapsed
		w.events.emit(e, v.cause)
	}
	if v.warning != nil {
		e := eventFor(eventStepRepeats, m)
		e.Err = v.warning
		w.events.emit(e, "")
	}
	w.isolation.survived(m, v)
	v = m.failIfOverrun(v, w.clock.now)
	if w.untilIdle != nil {
		w.untilIdle.noteResult(m, v)
	}
	if v.action == ActionUnhandled {
		m.source.yieldUntil = w.clock.now.Add(yieldPeriod)
	}
	if m.abandoned || m.lost != nil && !v.hasPause() {
		w.slots.drop(m, v)
		return
	}
	m.running = false
	m.settleAs(v, w.o.Random)
	for _, other := range w.slots.claims {
		if other.held {
			w.slots.releaseIfPaused(other)
		}
	}
}

// batchCommitted handles the outcomes of a successful batch.
func (w *worker) batchCommitted(b *batch, outcomes []queue.Applied, began mark) {
	w.settler.batchCommitted()
	found := 0
	for _, o := range outcomes[b.firstClaim:] {
		found += len(o.Claimed.Deliveries) + len(o.Claimed.Damaged)
	}
	if len(b.ready)+found > 0 { // else nothing was committed
		w.planner.timings.committed(w.clock.now.Sub(began.at))
	}
	for i, m := range b.ready {
		w.settler.settled(m, outcomes[b.settlement[i]].Returned)
	}
	if len(b.shares) == 0 {
		return
	}
	w.planner.raiseClaimLimit()
	w.isolation.endPause()
	w.finishMore() // a handler may have asked for a pause
	first := len(w.slots.claims)
	for i, s := range b.shares {
		w.claimed(s, outcomes[b.firstClaim+i].Claimed, began)
	}
	w.dispatch(w.slots.claims[first:])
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
	if w.planner.split(b, err) {
		return
	}
	switch {
	case at >= 0 && at < b.firstClaim:
		// The next iteration retries the rest of the batch.
		b.refuse(w.settler, at, refused.Err)
	case at >= b.firstClaim && at < len(b.changes):
		s := b.shares[at-b.firstClaim].source
		w.failures.record(OpClaim, &s.backoff, err)
	case len(b.shares) > 0:
		if cancelledBy(w.shutdown.claimCtx, err) {
			return
		}
		for _, s := range b.shares {
			w.failures.record(OpClaim, &s.source.backoff, err)
		}
	case refusedAs(err, queue.ErrTooLarge), refusedAs(err, queue.ErrFull) && b.ready[0].verdict.addsData():
		w.settler.refuse(b.ready[0], err) // split has left no other message in the batch
	case !cancelledBy(w.shutdown.settleCtx, err):
		w.settler.batchFailed(b.ready, err)
	}
}

// dispatch starts the messages that one commit has claimed. If there are
// suspects, it holds the first and releases all other messages.
func (w *worker) dispatch(claims []*claim) {
	first := slices.IndexFunc(claims, func(m *claim) bool { return m.suspect })
	for i, m := range claims {
		switch {
		case w.shutdown.phase != running:
			w.slots.release(m, ErrDraining)
		case w.slots.releaseIfPaused(m):
		case w.untilIdle != nil && w.untilIdle.snoozeAgain(m):
		case first < 0:
			w.runner.start(m)
		case i != first:
			w.slots.release(m, errSuspect)
		default:
			w.isolation.hold(m)
		}
	}
}
