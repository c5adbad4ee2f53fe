package core

import (
	"cmp"
	"strconv"

	"example.com/holdfast/queue"
)

// enqueue adds a validated message that has an ID.
func (tx *Tx) enqueue(name string, in queue.Message) (queue.Enqueued, error) {
	q := tx.writable(name)
	s := q.slot(in.ID)
	out := queue.Enqueued{Queue: name, ID: in.ID}
	switch {
	case s.front() == nil:
	case in.IfExists == queue.Keep:
		out.Generation, out.Revision, out.Kept = cmp.Or(s.Pending, s.Claimed).Generation, tx.Revision(), true
		return out, nil
	case in.IfExists == queue.Refuse:
		state := "pending"
		if s.front().leased() {
			state = "processing"
		}
		return queue.Enqueued{}, duplicate(name, in.ID, state)
	case s.Pending != nil:
		q.Counters.Superseded++
	}
	m := q.newMessage(in.Payload)
	m.Key, m.NotBefore = in.Key, tx.Now.after(in.Delay)
	if !in.NotBefore.IsZero() {
		m.NotBefore = roundUp(in.NotBefore)
	}
	q.putSlot(in.ID, s, Slot{m, s.Claimed})
	out.Generation, out.Revision = m.Generation, tx.Revision()
	return out, nil
}

// newMessage returns a new generation at the end of the queue.
func (q *queueTx) newMessage(payload []byte) *Message {
	m := &Message{
		Generation: q.tx.Commit + "." + strconv.Itoa(q.tx.generations),
		Seq:        q.Next,
		State:      queue.Ready,
		Payload:    newPayload(payload),
		EnqueuedAt: q.tx.Now.Millis(),
	}
	q.tx.generations++
	q.Next = increment(q.Next, "the sequence number")
	q.Counters.Enqueued++
	return m
}

// eachOfBatch calls f for n messages and returns all their errors as one
// *queue.BatchError, or nil.
func eachOfBatch(n int, f func(i int) error) error {
	var refused []queue.Refusal
	for i := range n {
		if err := f(i); err != nil {
			refused = append(refused, queue.Refusal{Index: i, Err: err})
		}
	}
	if refused != nil {
		return batchRefused(refused)
	}
	return nil
}
