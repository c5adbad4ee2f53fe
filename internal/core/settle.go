package core

import (
	"cmp"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// claimed returns the slot whose current claim r proves, for a change to it.
// Every transition that takes a receipt starts here.
func (tx *Tx) claimed(r queue.Receipt) (*queueTx, Slot, error) {
	q := tx.writable(r.Queue)
	s := q.slot(r.ID)
	return q, s, tx.checkReceipt(r, s)
}

// Claimed returns the message whose current claim r proves, for reading.
func (tx *Tx) Claimed(r queue.Receipt) (*Message, error) {
	s := tx.queue(r.Queue).visibleSlot(r.ID)
	return s.Claimed, tx.checkReceipt(r, s)
}

func (tx *Tx) checkReceipt(r queue.Receipt, s Slot) error {
	switch m := s.Claimed; {
	case r.Store != tx.StoreID:
		return otherStore(r, tx.StoreID)
	case s.front() == nil:
		return gone(r, "already completed, failed or removed")
	case s.Pending != nil && s.Pending.Generation == r.Generation:
		return stale(r, s.Pending.Attempts, "not claimed")
	case m == nil || m.Generation != r.Generation:
		return gone(r, "already completed, failed or removed; another message now has this ID")
	case m.Attempts != r.Attempt:
		return stale(r, m.Attempts, "claimed again")
	case m.Lease == nil:
		return stale(r, m.Attempts, string(m.returnReason()))
	case r.Nonce != "": // this state machine issues none
		return stale(r, m.Attempts, "claimed again")
	}
	return nil
}

func (tx *Tx) ack(r queue.Receipt, result []byte) error {
	q, s, err := tx.claimed(r)
	if err != nil {
		return err
	}
	q.endPauseSeries(s.Claimed.meta().Group)
	q.finish(r.ID, s, s.Claimed, &q.Counters.Completed, OutcomeNote{State: queue.Completed, Result: string(result)})
	tx.acked = r.Generation
	return nil
}

// unreaped returns a copy of m as it was before a reap. The worker has shown a
// valid receipt, so the attempt does not count as an expiry.
func unreaped(m Message) Message {
	if m.Returned == reaped {
		m.Expiries--
		m.Returned = ""
	}
	return m
}

func (tx *Tx) release(r queue.Receipt, o queue.ReleaseOptions) (out queue.Returned, _ error) {
	q, s, err := tx.claimed(r)
	if err != nil {
		return out, err
	}
	out.Cancelled = s.Claimed.meta().Cancelled
	q.release(r.ID, s, o)
	q.endIfLate(r.ID, &out)
	return out, nil
}

func (q *queueTx) release(id string, s Slot, o queue.ReleaseOptions) {
	if q.finishIfCancelled(id, s, o.Error) {
		return
	}
	q.recordAttempt(id, s.Claimed, releaseEnding(o), o.Error)
	m := unreaped(*s.Claimed)
	m.Returned = released
	m.Lease = nil
	if o.Unhandled {
		m.Returned = unhandled
	}
	if o.Sleep {
		m.Returned = slept
	}
	q.tx.trackUnhandled(&m)
	q.tx.setDelay(&m, o.Delay)
	m.Uncounted++
	if o.Snooze {
		q.countSnooze(&m, s)
	}
	q.Counters.Released++
	q.putSlot(id, s, Slot{s.Pending, &m})
}

// countSnooze counts a snooze of m, a copy of the claimed message of s. From the
// second without progress, m goes to the back of the queue. Snoozes have no limit,
// so a few slow messages at the front could otherwise take every claim. A message
// that others of its key or ID may be waiting for has to stay ahead of them.
func (q *queueTx) countSnooze(m *Message, s Slot) {
	*m = *m.edited(func(x *Meta) { x.Snoozes++ })
	if m.Meta.Snoozes > 1 && m.Key == "" && s.Pending == nil {
		m.Seq = q.takeSeq()
	}
}

// trackUnhandled starts or ends the time for which no worker has had a handler
// for m. m must be a copy that was just returned.
func (tx *Tx) trackUnhandled(m *Message) {
	var since int64
	if m.Returned == unhandled {
		since = earliest(m.meta().UnhandledSince, tx.Now.Millis())
	}
	if since != m.meta().UnhandledSince {
		*m = *m.edited(func(x *Meta) { x.UnhandledSince = since })
	}
}

func (tx *Tx) retry(r queue.Receipt, o queue.RetryOptions) (queue.Returned, error) {
	q, s, err := tx.claimed(r)
	if err != nil {
		return queue.Returned{}, err
	}
	out := queue.Returned{Queue: r.Queue, ID: r.ID, Attempt: r.Attempt}
	out.Cancelled = q.finishIfCancelled(r.ID, s, o.Error)
	if out.Cancelled {
		return out, nil
	}
	m := unreaped(*s.Claimed)
	m.LastError = cmp.Or(tx.cause(o.Error), m.LastError)
	out.Failures = m.recentFailures()
	if rules.TooMany(m.failures(), m.meta().EarlierFailures, o.MaxFailures) {
		if out.Failures < o.MaxFailures {
			m.LastError = rules.TotalFailuresError(m.failures(), m.LastError)
		}
		q.recordAttempt(r.ID, s.Claimed, string(queue.Failed), o.Error)
		out.FailedName = q.giveUp(r.ID, s, m)
		return out, nil
	}
	q.recordAttempt(r.ID, s.Claimed, retried, o.Error)
	m.Returned = retried
	m.Lease = nil
	tx.trackUnhandled(&m)
	if out.Failures == 1 {
		o.Delay = cmp.Or(o.FirstDelay, o.Delay)
	}
	tx.setDelay(&m, o.Delay)
	q.Counters.Retried++
	q.putSlot(r.ID, s, Slot{s.Pending, &m})
	out.NotBefore = optionalTime(m.NotBefore)
	q.endIfLate(r.ID, &out)
	return out, nil
}

func (tx *Tx) extend(r queue.Receipt, length time.Duration, progress []byte) (out queue.Applied, _ error) {
	q, s, err := tx.claimed(r)
	switch {
	case err != nil:
		return out, err
	case s.Claimed.leased():
	case q.keyLeased(s.Claimed.Key):
		return out, stale(r, r.Attempt, "reaped, and another message with the same key is processing")
	case q.Settings.queueLimit().freeSlots(q.Counts.Processing) == 0:
		return out, stale(r, r.Attempt, "reaped, and the queue is at its concurrency limit")
	case q.Settings.groupLimit().freeSlots(q.group(s.Claimed.meta().Group).Processing) == 0:
		return out, stale(r, r.Attempt, "reaped, and its group is at its concurrency limit")
	}
	lease := *s.Claimed.Lease
	if !s.Claimed.leased() && tx.Alive != nil {
		// The holder may have died since the reap, and the proof of that is kept
		// only for holders of messages in processing.
		alive, err := tx.Alive(lease.Holder)
		if err != nil {
			return out, err
		}
		if !alive {
			lease.Holder = ""
		}
	}
	m := unreaped(*s.Claimed)
	m.Lease = lease.renewed(tx.Now, length)
	m.Lease.Progress = cmp.Or(string(progress), m.Lease.Progress)
	// A time in the future, from a clock that was ahead, would hide a hang.
	if m.Lease.Progress != lease.Progress || lease.advancedAt() > tx.Now.Millis()+clockTolerance {
		m.Lease = m.Lease.advanced(tx.Now)
	}
	q.putSlot(r.ID, s, Slot{s.Pending, &m})
	return queue.Applied{Deadline: optionalTime(m.Lease.Deadline), Cancelling: m.meta().Cancelled}, nil
}
