package core

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// MaxDamaged is about how many damaged messages one transaction fails. Each
// costs a read while the store is locked.
const MaxDamaged = 1000

// claim leases ready messages and fails those with a damaged payload. more
// reports that it stopped at a work limit, so another transaction may find more.
func (tx *Tx) claim(name string, o queue.ClaimOptions) (out queue.Claimed, more bool) {
	q := tx.writable(name)
	q.awaitTick()
	q.expireFirst()
	allowed, _ := q.allowance()
	o.Max = min(o.Max, allowed)
	if q.paused() || o.Max == 0 {
		return out, false
	}
	mark := tx.writes
	before := q.Queue

	// While the queue is behind, a message that came due after another must
	// wait until that one is promoted. Otherwise it could overtake its own key.
	var horizon *Message
	more = q.catchUpFor(o.Max)
	if more {
		horizon = q.nextDue()
	}
	refreshed := q.refreshGroups(o.Max)
	var size int64
	batch := o.Max // candidates to read at once
	for candidates := []indexEntry(nil); len(out.Deliveries) < o.Max; {
		if len(candidates) == 0 {
			candidates = q.candidates(min(batch, o.Max-len(out.Deliveries)))
			if len(candidates) == 0 {
				break
			}
			batch = min(2*batch, o.Max)
		}
		id := candidates[0].id
		s, m := q.resolve(candidates[0])
		if q.finishIfCancelled(id, s, "") { // a copy has dropped its lease
			return out, true
		}
		if tx.late(m) { // expireFirst has not reached it
			q.endLate(id, s, m)
			return out, true
		}
		if more && m.dueAfter(horizon) {
			if q.Counts.Grouped == 0 && m.meta().Priority == 0 {
				break
			}
			// Turns and priority keep only the order within a key.
			promoted, ok := q.promoteBefore(m)
			if !ok {
				break
			}
			if promoted {
				candidates = nil
				batch = 1
				continue
			}
		}
		if size > 0 && o.MaxBytes > 0 && size+m.contentBytes() > o.MaxBytes {
			break
		}
		if !q.deliver(id, s, queue.LoadOptions{Lease: o.Lease, Label: o.Label, WithoutHolder: o.WithoutHolder}, &out) {
			if tx.damaged >= MaxDamaged && len(out.Deliveries)+len(out.Damaged) >= o.Max {
				return out, true
			}
			// Failing it may have unblocked an older message.
			candidates = nil
			batch = 1
			continue
		}
		candidates = candidates[1:]
		size += m.contentBytes()
	}
	switch {
	case len(out.Deliveries)+len(out.Damaged) > 0:
	case more:
		q.catchUp(maxPromote) // those promoted so far were all blocked
	case refreshed || q.foundHeld > 0:
		more = true
	default:
		tx.rollback(mark) // an empty claim commits nothing
		q.Queue = before
	}
	return out, more
}

// load claims one message whatever its schedule and position. It takes over a
// lease that has ended, or that has neither a deadline nor a holder.
func (tx *Tx) load(name, id string, o queue.LoadOptions) (out queue.Claimed, err error) {
	q := tx.writable(name)
	s := q.slot(id)
	switch m := s.front(); {
	case m == nil || m.meta().Cancelled:
		return out, notFound(name, id)
	case tx.late(m) && !m.leased():
		return out, tooLate(name, id, m.Meta.NotAfter)
	case m.waiting():
		return out, childrenLive(name, id, m.Meta.LiveChildren)
	case m.leased():
		cause, err := tx.leaseEnded(m.Lease)
		if err != nil {
			return out, err
		}
		if cause == "" && (m.Lease.Deadline != 0 || m.Lease.Holder != "") {
			return out, messageLeased(name, id, m.Attempts, m.Lease)
		}
		if tx.late(m) {
			return out, tooLate(name, id, m.Meta.NotAfter)
		}
		q.recordAttempt(id, m, reaped, reapErrors[cmp.Or(cause, queue.ReapedByOperator)])
	case q.keyLeased(m.Key):
		return out, keyBusy(name, id, m.Key)
	}
	q.deliver(id, s, o, &out)
	return out, nil
}

// deliver leases the front message of s and adds it to out. If its payload or
// checkpoint is damaged, it fails the message instead and returns false.
func (q *queueTx) deliver(id string, s Slot, o queue.LoadOptions, out *queue.Claimed) bool {
	tx := q.tx
	m := *s.front()
	payload, checkpoint, part, damage := tx.contents(q.name, id, &m)
	if damage != "" {
		m = *m.edited(func(x *Meta) { x.Damaged = true })
		m.LastError = rules.CutError("damaged " + part + ": " + damage)
		q.Counters.Damaged++
		tx.damaged++
		out.Damaged = append(out.Damaged, &queue.DamagedError{Queue: q.name, ID: id, FailedName: q.giveUp(id, s, m), Reason: damage})
		return false
	}
	if m.leased() { // a takeover is a reap and a claim in one
		m.Expiries++
		q.Counters.Reaped++
	}
	failures := m.recentFailures()
	m.Attempts = increment(m.Attempts, "the attempt number")
	m.NotBefore = 0
	m.DelayedAt = 0
	m.Returned = ""
	m.Lease = tx.newLease(o)
	m.State = queue.Processing // spares putSlot a copy
	q.Counters.Claimed++
	q.Window = q.Settings.queueLimit().counted(q.Window, tx.Now.Millis())
	if q.pausedUntil() == 0 { // otherwise setting the clock back would revive it
		q.Pause = TimedPause{}
	}
	q.putClaimed(id, s, &m)
	out.Deliveries = append(out.Deliveries, queue.Delivery{
		Receipt: tx.receipt(q.name, id, &m), Payload: payload, Key: m.Key, Group: m.meta().Group,
		Fence: m.Lease.Fence, Deadline: optionalTime(m.Lease.Deadline),
		EnqueuedAt: time.UnixMilli(m.EnqueuedAt), NotAfter: optionalTime(m.meta().NotAfter), Error: m.LastError,
		Failures: failures, EarlierFailures: m.meta().EarlierFailures, Snoozes: m.meta().Snoozes, Expiries: m.Expiries,
		Checkpoint: checkpoint, UncountedExpiries: m.meta().UncountedExpiries,
		Kind: m.meta().Kind, Headers: maps.Clone(m.meta().Headers), Children: m.meta().Children,
	})
	return true
}

// putClaimed replaces the front message of s with its leased copy m.
func (q *queueTx) putClaimed(id string, s Slot, m *Message) {
	q.putSlot(id, s, Slot{s.replace(s.front(), nil).Pending, m})
}

// payloadOf is like payload, but its error names the message. A read
// error does not prove damage, so claims stop at that message until it is gone or
// can be read.
func (tx *Tx) payloadOf(name, id string, p *Payload) (data []byte, damage string) {
	err := catchAbort(func() error {
		data, damage = tx.payload(p)
		return nil
	})
	if err != nil {
		abortIf(fmt.Errorf("cannot read the payload of %s/%s; correct the cause or cancel that message: %w", name, id, err))
	}
	return data, damage
}

// payload returns a copy of a payload, or the reason why it is damaged.
func (tx *Tx) payload(p *Payload) (data []byte, damage string) {
	if p.Data != nil {
		return bytes.Clone(p.Data), ""
	}
	data, damage, err := tx.ReadPayload(p)
	abortIf(err)
	return data, damage
}

func (tx *Tx) receipt(name, id string, m *Message) queue.Receipt {
	return queue.Receipt{Store: tx.StoreID, Queue: name, ID: id, Generation: m.Generation, Attempt: m.Attempts}
}
