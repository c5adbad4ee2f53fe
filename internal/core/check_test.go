package core

import (
	"errors"
	"testing"

	"example.com/holdfast/queue"
)

func TestCheckFindsInconsistencies(t *testing.T) {
	f := newFixture(t)
	f.populate()
	f.populateNotes()
	must(f.openImport("q", "token"))

	// setState keeps the indexes and counts in step with the wrong state.
	setState := func(id string, state queue.State) func(*queueTx) {
		return func(q *queueTx) {
			s := q.slot(id)
			q.writeSlot(id, s, s.withState(s.front(), state))
		}
	}
	editParent := func(edit func(*Meta)) func(*queueTx) {
		return func(q *queueTx) {
			child := q.slot("live").front()
			q.updateParent(child, OutcomeNote{ID: "live", Generation: child.Generation}, edit)
		}
	}
	faults := map[string]func(*queueTx){
		"live children":   editParent(func(x *Meta) { x.LiveChildren-- }),
		"failed children": editParent(func(x *Meta) { x.FailedChildren++ }),
		"child without a parent": func(q *queueTx) {
			s := q.slot("live")
			q.writeSlot("live", s, Slot{Pending: s.Pending.edited(func(x *Meta) { x.Parent = queue.Ref{} })})
		},
		"extra child note":      func(q *queueTx) { q.putNote(childName("x", 0), ChildNote{ID: "x"}) },
		"extra unique key":      func(q *queueTx) { q.putNote(uniqueName("x"), storedNote[Note](q, uniqueName(digest("live")))) },
		"extra outcome":         func(q *queueTx) { q.putNote(lastName("x"), OutcomeNote{ID: "x", State: queue.Completed}) },
		"periodic count":        func(q *queueTx) { q.Counts.Periodic-- },
		"waiting count":         func(q *queueTx) { q.Counts.Waiting++ },
		"not extended":          func(q *queueTx) { q.Extended = false },
		"count":                 func(q *queueTx) { q.Counts.Ready++ },
		"live counter":          func(q *queueTx) { q.Counters.Completed++ },
		"failed counter":        func(q *queueTx) { q.Counters.Purged++ },
		"sequence number":       func(q *queueTx) { q.Next-- },
		"extra index entry":     func(q *queueTx) { q.tx.write("ready q b99", nil, "ready") },
		"blocked without a key": setState("ready", queue.Blocked),
		"head blocked":          setState("head", queue.Blocked),
		"ready behind a lease":  setState("waiting", queue.Ready),
		"two leases of a key": func(q *queueTx) {
			q.deliver("waiting", q.slot("waiting"), queue.LoadOptions{}, new(queue.Claimed))
		},
		"newer generation ready": func(q *queueTx) {
			s := q.slot("leased")
			q.writeSlot("leased", s, Slot{q.newMessage([]byte("1")), s.Claimed})
		},
	}
	for key, record := range f.tables.tree.Scan {
		if _, ok := record.(HistoryNote); ok {
			faults["stray "+key] = func(q *queueTx) { q.putNote(historyName("gone"), record.(Note)) }
			continue // a full disk leaves a message without one
		}
		faults["missing "+key] = func(q *queueTx) {
			q.tx.write(key, record, nil)
			clear(q.tx.queues)
		}
		if _, ok := record.(string); ok {
			faults["wrong "+key] = func(q *queueTx) { q.tx.write(key, record, "other") }
		}
	}
	for name, inject := range faults {
		err := f.Run(ctx, &Op{Kind: Read, Apply: func(tx *Tx) error {
			inject(tx.queue("q"))
			return tx.Check()
		}})
		if !errors.Is(err, ErrInconsistent) {
			t.Errorf("%s: got %v, want ErrInconsistent", name, err)
		}
	}
}
