package core

import (
	"time"

	"example.com/holdfast/queue"
)

// Status returns the status of the named queues, or of all.
func (tx *Tx) Status(names []string) queue.Status {
	tx.refuseIfCopying()
	out := queue.Status{
		Revision: tx.Revision(), Confirmed: !tx.Unconfirmed,
		Queues: map[string]queue.QueueStatus{},
	}
	for _, q := range tx.selectQueues(names) {
		if len(names) > 0 || q.Removal != deleteQueue {
			out.Queues[q.name] = q.status()
		}
	}
	return out
}

func (q *queueTx) status() queue.QueueStatus {
	// Due messages that are not promoted count as ready. Finding out which of
	// them are blocked by their key would mean reading them all.
	var behind int64
	if q.catchUp(0) {
		behind = int64(q.tx.count(q.dueRange()))
	}
	r, _ := q.visible()
	behind = min(behind, r.Counts.Scheduled)
	pausedUntil := r.Pause.end(q.tx.Now.Millis())
	out := queue.QueueStatus{
		Pending: uint64(r.Counts.pending()), Processing: uint64(r.Counts.Processing),
		Ready: uint64(r.Counts.Ready + behind), Scheduled: uint64(r.Counts.Scheduled - behind),
		Blocked: uint64(r.Counts.Blocked), Failed: uint64(r.Counts.Failed),
		Paused: r.Paused || pausedUntil != 0, PausedUntil: optionalTime(pausedUntil),
		Importing: q.importing(), FailedNamespace: r.Namespace, Counters: r.Counters,
		Waiting: uint64(r.Counts.Waiting), Periodic: uint64(r.Counts.Periodic), Settings: r.Settings.public(),
	}
	if out.Processing > 0 {
		for g := range q.tx.leaseGroups(prefix(leaseIndex, q.name)) {
			out.Overdue += uint64(q.tx.count(g.prefix, q.expiredEnd(g)))
		}
	}
	return out
}

// complete returns the status if Wait may return it, and otherwise the name of a
// queue that is not complete.
func (tx *Tx) complete(o queue.WaitOptions) (_ queue.Status, busy string) {
	tx.promoted = 0
	status := tx.Status(o.Queues)
	for name, s := range status.Queues {
		done := s.Complete()
		switch {
		case o.Message != "":
			m := tx.queue(name).visibleSlot(o.Message).front()
			done = m == nil || o.IgnoreScheduled && tx.queue(name).waitsForTime(m)
		case o.IgnoreScheduled: // then whatever is blocked waits for a scheduled message
			if s.Ready > 0 {
				// Other queues may have used up the promotion limit.
				tx.promoted = 0
				s = tx.queue(name).status()
				status.Queues[name] = s
			}
			done = s.Ready == 0 && s.Processing == 0 && s.Waiting == 0
		}
		if !done || s.Importing {
			return queue.Status{}, name
		}
	}
	return status, ""
}

// due reports whether a claim has work to do in one of the queues. If not, next
// is the earliest time at which that may change without a commit, or 0.
func (tx *Tx) due(names []string) (yes bool, next int64) {
	tx.refuseIfCopying()
	for _, q := range tx.selectQueues(names) {
		if q.importing() || q.Removal != "" {
			continue
		}
		if q.Counts.Expiring > 0 {
			expiry := tx.nextExpiry()
			if expiry <= tx.Now.Millis() {
				return true, 0
			}
			next = earliest(next, expiry)
		}
		if q.Paused {
			continue
		}
		if until := q.pausedUntil(); until != 0 {
			if q.Counts.pending()+q.Counts.Periodic > 0 {
				next = earliest(next, until)
			}
			continue
		}
		tick := q.nextTick()
		if tick != 0 && tick <= tx.Now.Millis() || q.needsCorrection() {
			return true, 0
		}
		allowed, refill := q.allowance()
		next = earliest(next, earliest(tick, refill))
		if allowed == 0 {
			continue
		}
		// Give each queue the same limit as a claim, so that both agree.
		tx.promoted = 0
		if q.Counts.claimable() > 0 || q.catchUp(0) || q.Counts.claimable() > 0 || q.needsReview() {
			return true, 0
		}
		holdEnd := q.nextHoldEnd()
		if holdEnd != 0 && holdEnd <= tx.Now.Millis() {
			return true, 0
		}
		next = earliest(next, holdEnd)
		if m := q.nextDue(); m != nil {
			next = earliest(next, m.NotBefore)
		}
	}
	return false, next
}

// describeDue returns the result of NextDue.
func (tx *Tx) describeDue(names []string) queue.Due {
	ready, next := tx.due(names)
	if ready {
		return queue.Due{Ready: true}
	}
	var claimable int64
	for _, q := range tx.selectQueues(names) {
		claimable = earliest(claimable, q.claimableAt())
	}
	return DueAt(tx.Now.Millis(), next, claimable)
}

// DueAt returns the queue.Due of queues that are not ready. The arguments are
// Unix milliseconds, and 0 means never.
func DueAt(now, next, claimable int64) queue.Due {
	due := queue.Due{Next: optionalTime(next)}
	if claimable != 0 {
		due.MessageIn = max(time.UnixMilli(claimable).Sub(time.UnixMilli(now)), time.Millisecond)
	}
	return due
}

// claimableAt returns the earliest time at which a pending message can be claimed
// without another commit, or 0 if there is none.
func (q *queueTx) claimableAt() int64 {
	if q.importing() || q.Removal != "" || q.Paused {
		return 0
	}
	allowed, refill := q.allowance()
	if allowed == 0 && refill == 0 { // the queue is at its concurrency limit
		return 0
	}
	opens := max(q.pausedUntil(), refill)
	if q.Counts.claimable() > 0 {
		return opens
	}
	first := q.nextHoldEnd()
	if m := q.nextDue(); m != nil {
		first = earliest(first, m.NotBefore)
	}
	if first == 0 {
		return 0
	}
	return max(first, opens)
}

// earliest returns the earlier of two times, where 0 means never.
func earliest(a, b int64) int64 {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}
