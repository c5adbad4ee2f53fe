package core

import (
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A pending message with a NotAfter is in notAfterIndex, which spans all queues.
// A sweep ends those that are late. So does an operation that claims from or
// enqueues to a queue with such messages, before it does anything else.

// maxExpire is the number of late messages that one operation ends.
const maxExpire = 256

// maxLateness is how long after its NotAfter, in milliseconds, a message must be
// found for the clock to be trusted.
const maxLateness = int64(30 * 24 * time.Hour / time.Millisecond)

// latePending is the error of an enqueue to a full queue that may hold more late
// messages than one operation ends. Run sweeps, and repeats the operation.
type latePending struct{}

func (latePending) Error() string { return "late messages have to be ended first" }

// setNotAfter gives a new message its expiry time. m.Meta must be its own.
func (tx *Tx) setNotAfter(m *Message, in queue.Message) {
	at := tx.Now.after(in.TTL)
	if !in.NotAfter.IsZero() {
		at = roundUp(in.NotAfter)
	}
	if at == 0 {
		return
	}
	m.Meta.NotAfter = at
	if tx.Now.BootID != "" {
		m.Meta.BootID = tx.Now.BootID
		m.Meta.BootNotAfter = tx.Now.Boot.Milliseconds() + at - tx.Now.Millis()
	}
}

// withoutNotAfter returns m, or a copy of it that never expires.
func (m *Message) withoutNotAfter() *Message {
	if m.meta().NotAfter == 0 {
		return m
	}
	return m.edited(func(x *Meta) {
		x.NotAfter = 0
		x.BootID = ""
		x.BootNotAfter = 0
	})
}

// expiring reports whether m is in notAfterIndex.
func (m *Message) expiring() bool {
	return m.meta().NotAfter != 0 && m.State != queue.Processing && m.State != queue.Failed
}

// late reports whether no attempt of m may start any more.
func (tx *Tx) late(m *Message) bool {
	return m.meta().NotAfter != 0 && m.Meta.NotAfter <= tx.Now.Millis()
}

// clockInDoubt reports whether m may be late only because the clock is wrong
// now, or was wrong when m was enqueued.
func (tx *Tx) clockInDoubt(m *Message) bool {
	x := m.Meta
	if x.BootID != "" && x.BootID == tx.Now.BootID {
		return tx.Now.Boot.Milliseconds()+clockTolerance < x.BootNotAfter
	}
	return tx.Now.Millis()-max(x.NotAfter, m.EnqueuedAt) > maxLateness
}

// endLate ends the late message m of s as expired. If the clock is in doubt, it
// fails m instead, which can be undone, and returns the failed name.
func (q *queueTx) endLate(id string, s Slot, m *Message) (failedName string) {
	lastError := ""
	if m.LastError != "" {
		lastError = "; last error: " + m.LastError
	}
	if q.tx.clockInDoubt(m) {
		failed := *m
		failed.LastError = rules.CutError("expired, but the clock may be wrong" + lastError)
		return q.giveUp(id, s, failed)
	}
	n := OutcomeNote{State: queue.Expired, Error: rules.CutError("expired" + lastError)}
	q.finish(id, s, m, &q.Counters.Expired, n)
	return ""
}

// endIfLate ends a message that its worker has just returned, if it is late.
func (q *queueTx) endIfLate(id string, out *queue.Returned) {
	if q.Counts.Expiring == 0 {
		return
	}
	if s := q.slot(id); s.Claimed != nil && q.tx.late(s.Claimed) {
		out.FailedName = q.endLate(id, s, s.Claimed)
		out.Expired = out.FailedName == ""
		out.NotBefore = time.Time{}
	}
}

// expireSome ends late messages of all queues, earliest first, and reports
// whether any may be left.
func (tx *Tx) expireSome() (more bool) {
	for range maxExpire {
		// Read them one by one, because ending a child may fail its parent.
		due := tx.dueEntries(notAfterIndex, 1)
		if due == nil {
			return false
		}
		q := tx.queue(queueOf(due[0]))
		q.awaitRemoval()
		s, m := q.resolve(due[0])
		q.endLate(due[0].id, s, m)
	}
	return true
}

// expireFirst calls expireSome once per operation, if q has messages that expire.
func (q *queueTx) expireFirst() {
	if q.Counts.Expiring > 0 && !q.tx.lateChecked {
		q.tx.lateChecked = true
		q.tx.moreLate = q.tx.expireSome()
	}
}

// expireBefore is expireFirst for an enqueue. However many messages are late, it
// ends those with the ID or unique key of in, which must not be kept in its place.
func (q *queueTx) expireBefore(in queue.Message) {
	q.expireFirst()
	if q.Counts.Expiring == 0 {
		return
	}
	owner, _ := q.uniqueOwner(in.Unique)
	for _, id := range []string{owner.ID, in.ID} {
		for m := q.firstLate(id); m != nil; m = q.firstLate(id) {
			q.endLate(id, q.slot(id), m)
		}
	}
}

// firstLate returns a pending generation of an ID that is late, or nil.
func (q *queueTx) firstLate(id string) *Message {
	if id == "" {
		return nil
	}
	for m := range q.slot(id).messages {
		if m.expiring() && q.tx.late(m) {
			return m
		}
	}
	return nil
}

// expireBeforeFlow calls expireBefore for every message of f. That cannot wait
// until each is added, because no part of a flow may end before it is complete.
func (tx *Tx) expireBeforeFlow(f queue.Flow) {
	tx.writable(f.Queue).expireBefore(f.Message)
	for _, child := range f.Children {
		tx.expireBeforeFlow(child)
	}
}

// nextExpiry returns the earliest NotAfter of a pending message, or 0.
func (tx *Tx) nextExpiry() int64 {
	for _, e := range tx.entries(notAfterIndex+" ", end(notAfterIndex+" "), 1) {
		return timeOf(e)
	}
	return 0
}
