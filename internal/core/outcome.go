package core

import (
	"cmp"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Reasons in a cancelled outcome.
const (
	byCancel  = "cancelled"
	byClear   = "cleared"
	byReplace = "replaced"
)

func cancelled(reason string) OutcomeNote { return OutcomeNote{State: queue.Cancelled, Error: reason} }

// finish removes the generation m from its slot and increments counter. Every
// way in which a live message ends goes through it. n says how it ended.
func (q *queueTx) finish(id string, s Slot, m *Message, counter *uint64, n OutcomeNote) {
	*counter++
	q.putSlot(id, s, s.replace(m, nil))
	if !q.Extended && n.State != queue.Failed {
		return
	}
	n.ID = id
	n.Generation = m.Generation
	n.EndedAt = q.tx.Now.Millis()
	kept := q.recordOutcome(m, n)
	switch {
	case n.State == queue.Completed:
		q.startUniqueWindow(id, m)
	case n.State == queue.Failed && m.meta().KeepsUniqueIfFailed() && !q.slot(id).Claimed.needsUnique(m.meta().Unique):
		// It stays the owner, unless an older generation with the key is still live.
	default:
		q.releaseUnique(id, m)
	}
	if kept && (n.State == queue.Completed || n.State == queue.Cancelled && m.leased()) {
		q.recordAttempt(id, m, string(n.State), "")
	}
	if n.State != queue.Failed { // a failed message may be reprocessed
		q.leave(m, kept, n.Error == byCancel)
	}
	q.childEnded(m, n)
}

// leave handles the notes of a message that has ended for good. kept says whether
// its outcome retains it, and cancel whether to cancel its children.
func (q *queueTx) leave(m *Message, kept, cancel bool) {
	if !kept {
		q.discard(m)
	}
	q.dropChildren(m, kept, cancel)
}

// recordOutcome makes n the last outcome of its ID, and reports whether that
// retains m. Even if n is not retained, an earlier outcome must stop being the
// last.
func (q *queueTx) recordOutcome(m *Message, n OutcomeNote) (kept bool) {
	name := lastName(n.ID)
	if earlier, ok := currentNote[OutcomeNote](q, name); ok {
		q.deleteNote(name) // first, because both notes have the same index keys
		q.putNote(pastName(earlier.Generation), earlier)
	} else {
		q.dropNote(name)
	}
	if n.State == queue.Failed {
		n.Error = "" // the failed record has it
		n.Seq = m.Seq
	} else {
		n = q.retained(m, n)
	}
	q.putOutcome(name, n)
	return n.Message != nil
}

// putOutcome stores an outcome, or deletes it if n is zero.
func (q *queueTx) putOutcome(name string, n OutcomeNote) {
	if n == (OutcomeNote{}) {
		q.deleteNote(name)
	} else {
		q.putNote(name, n)
	}
}

// retained returns n with its expiry time and, unless it was purged, its message.
// It returns zero if that time has passed.
func (q *queueTx) retained(m *Message, n OutcomeNote) OutcomeNote {
	retention := cmp.Or(m.meta().Retention, q.Settings.Retention)
	if m.meta().Awaited {
		retention = max(retention, rules.WaitRetention.Milliseconds())
	}
	if n.State == queue.Expired { // nobody has asked for this, so it must be visible
		retention = max(retention, rules.ExpiredRetention.Milliseconds())
	}
	n.Expires = n.EndedAt + retention
	if retention == 0 || n.Expires <= q.tx.Now.Millis() || q.Removal == deleteQueue {
		return OutcomeNote{}
	}
	n.Seq = m.Seq
	if n.State != queue.Failed {
		n.Message = q.keep(m, n.State)
	}
	return n
}

// outcomeNote returns the outcome of a generation, or the last one of the ID if
// generation is empty. The name is empty if there is none.
func (q *queueTx) outcomeNote(id, generation string) (name string, n OutcomeNote) {
	for _, name := range []string{lastName(id), pastName(generation)} {
		if n, ok := currentNote[OutcomeNote](q, name); ok && n.ID == id && (generation == "" || n.Generation == generation) {
			return name, n
		}
	}
	return "", OutcomeNote{}
}

// failedOf returns the failed record that an outcome points to.
func (tx *Tx) failedOf(n OutcomeNote) Failed {
	f, ok := get[Failed](tx, failedKey(n.Namespace, n.FailedName))
	if !ok || f.Message.Generation != n.Generation {
		abortIf(inconsistent("the outcome of %s has no failed message", n.ID))
	}
	return f
}

// selected returns the slot's messages of a generation, or all if it is empty.
// The one that is delivered last comes first.
func (s Slot) selected(generation string) (list []*Message) {
	for _, m := range []*Message{s.Pending, s.Claimed} {
		if m != nil && (generation == "" || m.Generation == generation) {
			list = append(list, m)
		}
	}
	return list
}

func (tx *Tx) outcome(ref queue.Ref) queue.Outcome {
	q := tx.queue(ref.Queue)
	if q.Removal == deleteQueue {
		return OutcomeNote{}.outcome(ref)
	}
	for _, m := range q.visibleSlot(ref.ID).selected(ref.Generation) {
		ref.Generation = m.Generation
		return queue.Outcome{Ref: ref, State: tx.stateOf(m), Progress: m.progress()}
	}
	for _, m := range q.slot(ref.ID).selected(ref.Generation) { // a removal hides it
		n := cancelled(byClear)
		n.Generation = m.Generation
		n.EndedAt = tx.Now.Millis()
		return q.retained(m, n).outcome(ref)
	}
	_, n := q.outcomeNote(ref.ID, ref.Generation)
	if n.FailedName != "" {
		n.Error = tx.failedOf(n).Message.LastError
	}
	return n.outcome(ref)
}

func (n OutcomeNote) outcome(ref queue.Ref) queue.Outcome {
	ref.Generation = cmp.Or(n.Generation, ref.Generation)
	return queue.Outcome{
		Ref: ref, State: cmp.Or(n.State, queue.Unknown), Result: optionalBytes(n.Result), Error: n.Error,
		FailedName: n.FailedName, Namespace: n.Namespace, EndedAt: optionalTime(n.EndedAt),
	}
}

func (m *Message) progress() []byte {
	if !m.leased() {
		return nil
	}
	return optionalBytes(m.Lease.Progress)
}

func optionalBytes(s string) []byte {
	if s == "" {
		return nil
	}
	return []byte(s)
}

// await returns an outcome. If the message is live, it makes sure that a caller
// who waits for it will see how it ends.
func (tx *Tx) await(ref queue.Ref) queue.Outcome {
	q := tx.queue(ref.Queue)
	out := tx.outcome(ref)
	if out.State.Live() {
		s := q.slot(ref.ID)
		if m := s.selected(out.Ref.Generation)[0]; !m.meta().Awaited && m.meta().Retention < rules.WaitRetention.Milliseconds() {
			q.writeSlot(ref.ID, s, s.replace(m, m.edited(func(x *Meta) { x.Awaited = true })))
		}
		tx.expireSome() // there may be no worker to do it
		out = tx.outcome(out.Ref)
	}
	return out
}
