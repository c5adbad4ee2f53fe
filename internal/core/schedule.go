package core

import (
	"time"

	"example.com/holdfast/queue"
)

// A scheduled message keeps that stored state after its time has come, until an
// operation promotes it. Normally an operation promotes everything that is due,
// so claims follow the enqueue order exactly.
//
// If more than maxPromote messages come due at once, the queue is behind. A
// claim then promotes only as many as it needs, earliest due time first. That
// is the order in which a worker that had kept up would have received them.
const maxPromote = 256

// dueRange returns the index range of the scheduled messages that are due.
func (q *queueTx) dueRange() (from, to string) {
	p := prefix(dueIndex, q.name)
	return p, p + number(q.tx.Now.Millis()+1)
}

// catchUp promotes every due message if there are few, and otherwise the first
// need of them. It reports whether due messages are left.
func (q *queueTx) catchUp(need int) (behind bool) {
	if q.Counts.Scheduled == 0 {
		return false
	}
	from, to := q.dueRange()
	due := q.tx.countUpTo(from, to, max(need, maxPromote)+1)
	if q.tx.promoted+due <= maxPromote || due < need {
		need = due
	}
	for _, e := range q.tx.entries(from, to, need) {
		s, _ := q.resolve(e)
		q.putSlot(e.id, s, s)
	}
	q.tx.promoted += need
	return due > need
}

// catchUpFor is catchUp for a claim of n messages. With groups it promotes as
// many as it may, because a group whose messages are left misses its turns.
func (q *queueTx) catchUpFor(n int) (behind bool) {
	if q.Counts.Grouped > 0 {
		n = max(n, maxPromote-q.tx.promoted)
	}
	return q.catchUp(n)
}

// promoteBefore promotes the oldest due message of m's key that was enqueued
// before m, if there is one. ok is false if it gave up after maxPromote messages
// that are not due.
func (q *queueTx) promoteBefore(m *Message) (promoted, ok bool) {
	p := keyPrefix(q.name, m.Key) + rankAbsent
	examined := 0
	id := ""
	for key, value := range q.tx.scan(p, p+number(m.Seq)) {
		e := indexEntry{key, value.(string)}
		if _, older := q.resolve(e); q.tx.stateOf(older) == queue.Ready {
			id = e.id
			break
		}
		examined++
		if examined == maxPromote {
			return false, false
		}
	}
	if id != "" {
		s := q.slot(id)
		q.putSlot(id, s, s)
	}
	return id != "", true
}

// nextDue returns the scheduled message with the earliest time, or nil.
func (q *queueTx) nextDue() *Message {
	p := prefix(dueIndex, q.name)
	for _, e := range q.tx.entries(p, end(p), int(min(q.Counts.Scheduled, 1))) {
		_, m := q.resolve(e)
		return m
	}
	return nil
}

// dueFrom returns the time from which m has been due.
func (m *Message) dueFrom() int64 { return max(m.EnqueuedAt, m.NotBefore) }

// dueAfter reports whether m came due later than the scheduled message other.
func (m *Message) dueAfter(other *Message) bool {
	at := m.dueFrom()
	return at > other.NotBefore || at == other.NotBefore && m.Seq > other.Seq
}

// Instant is one reading of the clocks.
type Instant struct {
	Wall   time.Time
	BootID string        // empty if the boot clock is unknown
	Boot   time.Duration // since boot, including suspend
}

// Millis returns the wall clock in Unix milliseconds, at least 0.
func (i Instant) Millis() int64 { return max(0, i.Wall.UnixMilli()) }

// MaxMillis is the latest time that is stored: the end of the year 9999.
const MaxMillis = 253402300799999

// after returns the time at which delay ends, or 0 if there is no delay.
func (i Instant) after(delay time.Duration) int64 {
	if delay <= 0 {
		return 0
	}
	if i.Wall.Unix() < 0 {
		i.Wall = time.Unix(0, 0)
	}
	return roundUp(i.Wall.Add(delay))
}

// roundUp converts t to milliseconds so that nothing happens earlier than asked.
func roundUp(t time.Time) int64 { return min(t.Add(time.Millisecond-1).UnixMilli(), MaxMillis) }

// optionalTime converts milliseconds to a time, and 0 to the zero time.
func optionalTime(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis)
}
