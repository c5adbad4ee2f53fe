package core

import (
	"context"
	"strings"
)

// skippedError is the error in the outcome of a skipped message.
const skippedError = "damaged payload: skipped by a backup, restore or copy"

// Skipped names a message that was imported with a placeholder for a damaged
// payload.
type Skipped struct {
	Queue, ID, Generation string
	Namespace, FailedName string // if it is failed
}

// SkippedOf returns the name of m.
func SkippedOf(m Ref) Skipped {
	s := Skipped{Queue: m.Queue, ID: m.ID, Generation: m.Generation}
	if strings.HasPrefix(m.Record, failedTable+" ") {
		s.Namespace, s.FailedName = splitKey(m.Record)
	}
	return s
}

func (t transfer) Drop(ctx context.Context, marker string, list []Skipped) error {
	return t.runner.Run(ctx, &Op{Kind: Grow, Call: call("dropSkipped", marker, list), Apply: func(tx *Tx) error {
		if stored, _ := get[string](tx, copyKey); stored != marker {
			return ErrMarker
		}
		for _, s := range list {
			tx.queue(s.Queue).dropSkipped(s)
		}
		return nil
	}})
}

// dropSkipped fails a message as a claim would for its damage, purges it, and
// keeps only its outcome. It does nothing if the message is gone.
func (q *queueTx) dropSkipped(s Skipped) {
	slot := q.slot(s.ID)
	if live := slot.selected(s.Generation); live != nil {
		m := *live[0]
		m.LastError = skippedError
		q.Counters.Damaged++
		s.Namespace = q.Namespace
		s.FailedName = q.giveUp(s.ID, slot, m)
	} else if _, n := q.findFailed(s.ID, s.Generation); n.FailedName != "" { // a skipped child may have failed it
		s.Namespace = n.Namespace
		s.FailedName = n.FailedName
	}
	if f, ok := get[Failed](q.tx, failedKey(s.Namespace, s.FailedName)); ok && f.Message.Generation == s.Generation {
		q.purge(s.Namespace, s.FailedName, f)
	}
	if name, n := q.outcomeNote(s.ID, s.Generation); n.Message != nil {
		q.dropNote(name)
		n.Message = nil
		q.putNote(name, n)
	}
}
