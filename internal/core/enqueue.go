package core

import (
	"cmp"
	"strconv"

	"example.com/holdfast/queue"
)

// enqueue adds a prepared message. flow holds its place in a flow, if it has one.
func (tx *Tx) enqueue(name string, in queue.Message, flow Meta) (queue.Enqueued, error) {
	q := tx.writable(name)
	if flow.Parent.ID == "" { // see expireBeforeFlow
		q.expireBefore(in)
	}
	q.cancelDoomed(in)
	pending := q.Counts.pending()
	if owner, held := q.uniqueOwner(in.Unique); held {
		failed, _ := q.findFailed(owner.ID, owner.Generation)
		var err error
		switch {
		case in.IfExists == queue.Keep && (failed == nil || failed.meta().uniqueForever()):
			return q.kept(owner.ID, owner.Generation), nil
		case failed != nil:
			err = cmp.Or(q.checkFailedRoot(owner.ID, owner.Generation), uniqueFailed(name, owner.ID))
		case owner.Generation == tx.acked: // it hands the key to its follow-up
		case owner.Expires != 0:
			err = uniqueCompleted(name, owner.ID, owner.Expires)
		case in.IfExists == queue.Refuse:
			err = uniqueHeld(name, owner.ID)
		default:
			in.ID, err = q.replaceOwner(owner, in)
		}
		if err != nil {
			return queue.Enqueued{}, err
		}
	}
	s := q.slot(in.ID)
	newest := cmp.Or(s.Pending, s.Claimed)
	if flow.isRoot() && (newest == nil || newest.meta().Cancelled) {
		if err := q.checkFailedRootID(in.ID); err != nil {
			return queue.Enqueued{}, err
		}
	}
	switch {
	case newest == nil:
	case in.IfExists == queue.Keep && !newest.meta().Cancelled:
		return q.kept(in.ID, newest.Generation), nil
	case in.IfExists == queue.Refuse && s.front().leased():
		return queue.Enqueued{}, duplicate(name, in.ID, "processing")
	case in.IfExists == queue.Refuse:
		return queue.Enqueued{}, duplicate(name, in.ID, "pending")
	case s.Pending != nil:
		q.finish(in.ID, s, s.Pending, &q.Counters.Superseded, cancelled(byReplace))
		s = q.slot(in.ID)
	}
	// After a Replace there are fewer than before, and the new message adds none.
	if limit := q.Settings.MaxPending; limit != 0 && !tx.uncapped && q.Counts.pending() >= max(limit, pending) {
		if tx.moreLate && q.Counts.Expiring > 0 {
			abortIf(latePending{})
		}
		return queue.Enqueued{}, queueFull(name, limit)
	}
	m := q.newMessage(in.Payload)
	m.Key = in.Key
	m.NotBefore = tx.Now.after(in.Delay)
	m.Meta = newMeta(in, flow)
	if !in.NotBefore.IsZero() {
		m.NotBefore = roundUp(in.NotBefore)
	}
	tx.setNotAfter(m, in)
	q.putSlot(in.ID, s, Slot{m, s.Claimed})
	q.takeUnique(in.ID, m)
	return queue.Enqueued{Queue: name, ID: in.ID, Generation: m.Generation, Revision: tx.Revision()}, nil
}

// kept returns the result of an enqueue that adds nothing because of a live
// generation or the owner of a unique key.
func (q *queueTx) kept(id, generation string) queue.Enqueued {
	state := queue.Completed
	if m := q.findStored(id, generation); m != nil {
		state = q.tx.stateOf(m)
	}
	return queue.Enqueued{Queue: q.name, ID: id, Generation: generation, Revision: q.tx.Revision(), Kept: true, State: state}
}

// newMessage returns a new generation at the end of the queue.
func (q *queueTx) newMessage(payload []byte) *Message {
	m := &Message{
		Generation: q.tx.Commit + "." + strconv.Itoa(q.tx.generations),
		Seq:        q.takeSeq(),
		State:      queue.Ready,
		Payload:    newPayload(payload),
		EnqueuedAt: q.tx.Now.Millis(),
	}
	q.tx.generations++
	q.Counters.Enqueued++
	return m
}

// takeSeq returns a sequence number that is behind every message of the queue.
func (q *queueTx) takeSeq() uint64 {
	seq := q.Next
	q.Next = increment(seq, "the sequence number")
	return seq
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
