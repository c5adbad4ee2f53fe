package core

import (
	"cmp"
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// reap ends the leases that have expired or whose holder is dead. It skips a
// holder that cannot be checked now and a queue with an open import. That is an
// error only if nothing was reaped and, for an import, the queue was named.
// Without byDeadline, it ends only the leases of dead holders.
func (tx *Tx) reap(o queue.ReapOptions, byDeadline bool) (out []queue.Returned, err error) {
	names := slices.Sorted(slices.Values(o.Queues))
	if len(names) == 0 {
		for g := range tx.leaseGroups(leaseIndex + " ") {
			names = append(names, g.queue)
		}
	}
	var skipped error
	for _, name := range slices.Compact(names) {
		q := tx.queue(name)
		q.awaitRemoval()
		if q.importing() {
			if len(o.Queues) > 0 {
				skipped = tx.Importing(name, q.Import.Token)
			}
			continue
		}
		ended, err := q.endedLeases(o.Limit-len(out), byDeadline)
		skipped = cmp.Or(skipped, err)
		for _, e := range ended {
			s, m := q.resolve(e)
			cause, err := tx.leaseEnded(m.Lease)
			skipped = cmp.Or(skipped, err)
			if cause != "" {
				out = append(out, q.expire(e.id, s, cause, o.MaxExpiries))
			}
		}
		if len(out) == o.Limit {
			break
		}
	}
	if out == nil {
		return nil, skipped
	}
	return out, nil
}

// reapWindow is how many ended leases of a group are searched for the oldest
// messages.
const reapWindow = 1000

// endedLeases returns up to limit ended leases, oldest message first, and the
// first error from checking a holder.
func (q *queueTx) endedLeases(limit int, byDeadline bool) (ended []indexEntry, skipped error) {
	for g := range q.tx.leaseGroups(prefix(leaseIndex, q.name)) {
		to := q.expiredEnd(g)
		dead, err := q.tx.holderDead(g.holder)
		skipped = cmp.Or(skipped, err)
		rebooted := g.boot != "" && q.tx.Now.BootID != "" && g.boot != q.tx.Now.BootID
		if dead {
			to = end(g.prefix)
		} else if !byDeadline && !rebooted {
			continue
		}
		ended = append(ended, q.tx.entries(g.prefix, to, max(limit, reapWindow))...)
	}
	slices.SortFunc(ended, bySeq)
	return ended[:min(limit, len(ended))], skipped
}

// reapOne ends one lease whatever its deadline.
func (tx *Tx) reapOne(r queue.Receipt, maxExpiries uint64) (queue.Returned, error) {
	q, s, err := tx.claimed(r)
	if err != nil {
		return queue.Returned{}, err
	}
	if !s.Claimed.leased() {
		return queue.Returned{}, stale(r, r.Attempt, reaped)
	}
	return q.expire(r.ID, s, queue.ReapedByOperator, maxExpiries), nil
}

// expire returns a leased message to the queue, or fails it after maxExpiries,
// so that a message that kills its workers does not circulate forever.
func (q *queueTx) expire(id string, s Slot, cause queue.ReapCause, maxExpiries uint64) queue.Returned {
	m := *s.Claimed
	lease := *s.Claimed.Lease
	if cause == queue.ReapedByWorkerDeath {
		lease.Holder = "" // only another process can extend it now
	}
	m.Returned = reaped
	m.Lease = &lease
	m.Expiries++
	q.Counters.Reaped++
	out := queue.Returned{Queue: q.name, ID: id, Attempt: m.Attempts, Cause: cause, Expiries: m.Expiries}
	out.UncountedExpiries = m.meta().UncountedExpiries
	out.Cancelled = q.finishIfCancelled(id, s, reapErrors[cause])
	if out.Cancelled {
		return out
	}
	q.recordAttempt(id, s.Claimed, reaped, reapErrors[cause])
	if !rules.TooMany(m.Expiries, out.UncountedExpiries, maxExpiries) {
		q.putSlot(id, s, Slot{s.Pending, &m})
		return out
	}
	m.LastError = rules.ExpiriesError(m.Expiries, out.UncountedExpiries, maxExpiries, m.LastError)
	out.FailedName = q.giveUp(id, s, m)
	return out
}
