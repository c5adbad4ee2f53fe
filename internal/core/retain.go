package core

import "example.com/holdfast/queue"

// A message that ends with a retention moves into its OutcomeNote. Its other
// notes stay where they are until that note is dropped.

// keep returns the copy of m that an outcome with this state retains. It returns
// nil on a full disk, where draining a queue must free its payloads.
func (q *queueTx) keep(m *Message, state queue.State) *Message {
	if q.tx.DiskFull {
		return nil
	}
	kept := *m
	if state == queue.Completed {
		kept = unreaped(kept)
	}
	kept.State = state
	kept.NotBefore = 0
	kept.DelayedAt = 0
	kept.Returned = ""
	kept.Lease = nil
	return &kept
}

// retainedBytes returns the size of the payload that a note retains.
func retainedBytes(note Note) int64 {
	if n, _ := note.(OutcomeNote); n.Message != nil {
		return n.Message.Payload.Size
	}
	return 0
}

// discard deletes the notes of a message that leaves the store, except those of
// its children, which a sweep deletes.
func (q *queueTx) discard(m *Message) {
	if m.Attempts > 0 {
		q.deleteNote(historyName(m.Generation))
	}
}

// dropNote deletes a note, and what belongs to a message that it retains.
func (q *queueTx) dropNote(name string) {
	n, _ := storedNote[Note](q, name).(OutcomeNote)
	q.deleteNote(name)
	if n.Message == nil {
		return
	}
	q.discard(n.Message)
	if n.Message.meta().Children > 0 {
		unfinished := storedNote[FlowNote](q, flowName(n.Generation))
		q.putNote(flowName(n.Generation), FlowNote{Generation: n.Generation, State: unfinished.State, Expires: atOnce})
	}
}

func (tx *Tx) forget(ref queue.Ref) error {
	q := tx.writable(ref.Queue)
	name, n := q.outcomeNote(ref.ID, ref.Generation)
	if n.Message == nil {
		return q.notStored(ref.ID)
	}
	q.dropNote(name)
	return nil
}

// findRetained returns a retained message, or nil. An empty generation selects
// the one that ended last.
func (q *queueTx) findRetained(id, generation string) *Message {
	if q.Removal == deleteQueue {
		return nil
	}
	_, n := q.outcomeNote(id, generation)
	return n.Message
}

// stores reports whether a generation is live, failed or retained, even if its
// retention is over.
func (q *queueTx) stores(id, generation string) bool {
	for _, name := range []string{lastName(id), pastName(generation)} {
		if n := storedNote[OutcomeNote](q, name); n.Generation == generation && n.Message != nil {
			return true
		}
	}
	return q.findStored(id, generation) != nil
}
