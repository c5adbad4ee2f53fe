package core

import (
	"errors"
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

func isRemovalPending(err error) bool {
	_, ok := errors.AsType[removalPending](err)
	return ok
}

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
			hidden += uint64(*n)
			*n = 0
		}
	}
	if q.Removal == deleteQueue {
		return Queue{}, hidden
	}
	record.Counts.Waiting = min(record.Counts.Waiting, record.Counts.Blocked)
	record.Counters.Cleared += hidden
	return record, hidden
}

// continueRemoval does one step of the queue's removal, if it has one, and
// reports whether it is finished.
func (q *queueTx) continueRemoval() (done bool) {
	q.tx.removing = true
	budget := removeStep
	for budget > 0 {
		n := q.removeSomeLive(budget)
		if n == 0 {
			break
		}
		budget -= n
	}
	if slices.Contains(removals[q.Removal], queue.Failed) {
		budget -= q.removeSomeFailed(budget)
	}
	if q.Removal == deleteQueue && q.Extended {
		// Finish the cancellations of flows before their markers are deleted.
		for ; budget > 0; budget-- {
			markers := q.names(noteTable, flowPrefix, "", 1)
			if markers == nil {
				break
			}
			q.dropChild(markers[0], storedNote[FlowNote](q, markers[0]))
		}
		for _, name := range q.names(groupTable, "", "", budget) {
			q.writeGroup(name, Group{})
			budget--
		}
		for _, name := range q.names(periodicTable, "", "", budget) {
			q.putPeriodic(name, Periodic{})
			budget--
		}
		for _, name := range q.names(noteTable, "", "", budget) {
			q.deleteNote(name)
			budget--
		}
	}
	if q.Extended || q.Removal == deleteQueue {
		// Nobody may ever change this queue again, but a parent elsewhere may wait
		// for its messages, and nothing shows the space that a deleted queue still
		// uses. So a sweep resumes the removal too.
		if budget == 0 {
			q.putNote(removalName, RemovalNote{Expires: atOnce})
		} else {
			q.deleteNote(removalName)
		}
	}
	if budget == 0 {
		return false
	}
	if q.Removal == abandonImport {
		q.tx.write(importKey(q.Import.Token), q.name, nil)
		q.Import = OpenImport{}
	}
	q.deleted = q.Removal == deleteQueue
	q.Removal = ""
	return true
}

// removeSomeLive removes up to limit messages of one state and returns how many.
// Removing a message can move another one to any pending state, so only a result
// of 0 shows that none is left.
func (q *queueTx) removeSomeLive(limit int) int {
	for _, state := range removals[q.Removal] {
		list := q.tx.oldest(q.inStates(state), q.Import.FirstSeq, limit)
		for _, e := range list {
			s := q.slot(e.id)
			m := s.withSeq(e.seq())
			if m == nil || m.leased() != (state == queue.Processing) {
				abortIf(inconsistent("index entry %q does not match message %s", e.key, e.id))
			}
			q.finish(e.id, s, m, &q.Counters.Cleared, cancelled(byClear))
		}
		if len(list) > 0 {
			return len(list)
		}
	}
	return 0
}

// withSeq returns the generation with an encoded sequence number, or nil.
func (s Slot) withSeq(seq string) *Message {
	for m := range s.messages {
		if number(m.Seq) == seq {
			return m
		}
	}
	return nil
}

// removeSomeFailed examines up to limit failed messages and returns how many.
func (q *queueTx) removeSomeFailed(limit int) int {
	p := prefix(originIndex, q.name)
	list := q.tx.entries(after(p+q.Import.Kept), end(p), limit)
	for _, e := range list {
		if namespace, name, f := q.tx.resolveFailed(e.key); f.Message.Seq >= q.Import.FirstSeq {
			q.purge(namespace, name, f)
		} else {
			q.Import.Kept = e.key[len(p):]
		}
	}
	return len(list)
}
