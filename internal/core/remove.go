package core

import (
	"slices"

	"example.com/holdfast/queue"
)

// Removal marks a queue whose messages are being removed in steps. The commit
// that sets it decides the outcome. From then on reads hide the messages, and
// any operation that wants to change the queue first finishes the removal. So a
// removal that a crash interrupted resumes by itself.
type Removal string

const (
	clearPending  Removal = "pending"
	clearAll      Removal = "live"
	deleteQueue   Removal = "queue"
	abandonImport Removal = "import" // only the messages of the open import
)

// removals lists the states that each removal empties. Blocked messages go
// first, so that removing the others unblocks nothing.
var removals = map[Removal][]queue.State{
	clearPending:  {queue.Blocked, queue.Scheduled, queue.Ready},
	clearAll:      {queue.Blocked, queue.Scheduled, queue.Ready, queue.Processing},
	deleteQueue:   {queue.Blocked, queue.Scheduled, queue.Ready, queue.Processing, queue.Failed},
	abandonImport: {queue.Blocked, queue.Ready, queue.Failed},
}

// removeStep is the number of messages that one operation removes.
const removeStep = 500

// removalPending is the error of an operation that must wait for a removal.
// Run handles it; callers never see it.
type removalPending struct{ queue string }

func (e removalPending) Error() string { return "queue " + e.queue + " is being cleared" }

func (q *queueTx) awaitRemoval() {
	if q.Removal != "" {
		abortIf(removalPending{q.name})
	}
}

// hides reports whether reads must treat the messages in a state as removed. An
// abandoned import stays visible, and open, until its last message is gone.
func (q *queueTx) hides(state queue.State) bool {
	return q.Removal != abandonImport && slices.Contains(removals[q.Removal], state)
}

// visibleSlot returns a slot without the messages that a removal hides.
func (q *queueTx) visibleSlot(id string) Slot {
	s := q.slot(id)
	for m := range s.messages {
		if q.hides(m.State) {
			s = s.replace(m, nil)
		}
	}
	return s
}

// visible returns the queue record as it will be after the removal, and the
// number of messages that are still to be removed.
func (q *queueTx) visible() (record Queue, hidden uint64) {
	record = q.Queue
	for _, state := range removals[q.Removal] {
		if n := record.Counts.of(state); q.hides(state) {
			hidden, *n = hidden+uint64(*n), 0
		}
	}
	if q.Removal == deleteQueue {
		return Queue{}, hidden
	}
	record.Counters.Cleared += hidden
	return record, hidden
}

// continueRemoval does one step of the queue's removal, if it has one, and
// reports whether it is finished.
func (q *queueTx) continueRemoval() (done bool) {
	budget := removeStep
	for _, state := range removals[q.Removal] {
		if state == queue.Failed {
			budget -= q.removeSomeFailed(budget)
			continue
		}
		for _, e := range q.tx.oldest(q.inStates(state), q.Import.FirstSeq, budget) {
			s, m := q.resolve(e)
			q.finish(e.id, s, m, &q.Counters.Cleared)
			budget--
		}
	}
	if budget == 0 {
		return false
	}
	if q.Removal == abandonImport {
		q.tx.write(importKey(q.Import.Token), q.name, nil)
		q.Import = OpenImport{}
	}
	q.deleted, q.Removal = q.Removal == deleteQueue, ""
	return true
}

// removeSomeFailed examines up to limit failed messages and returns how many.
func (q *queueTx) removeSomeFailed(limit int) int {
	p := prefix(originIndex, q.name)
	list := q.tx.entries(after(p+q.Import.Kept), end(p), limit)
	for _, e := range list {
		if namespace, name, f := q.tx.resolveFailed(e.key); f.Message.Seq >= q.Import.FirstSeq {
			q.removeFailed(namespace, name, f, &q.Counters.Purged)
		} else {
			q.Import.Kept = e.key[len(p):]
		}
	}
	return len(list)
}
