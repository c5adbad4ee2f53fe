package core

import "example.com/holdfast/queue"

// cancel ends the selected generations, or marks one that is leased.
func (tx *Tx) cancel(ref queue.Ref) (running bool, err error) {
	q := tx.writable(ref.Queue)
	// This comes first, because ending a live generation changes the ID's last outcome.
	failed := q.cancelFailedParent(ref.ID, ref.Generation)
	live, running := q.cancel(ref.ID, ref.Generation)
	if !failed && !live {
		return false, notLive(ref.Queue, ref.ID)
	}
	return running, nil
}

func (q *queueTx) cancelFailedParent(id, generation string) (found bool) {
	m, failure := q.findFailed(id, generation)
	if m == nil || m.meta().Children == 0 {
		return false
	}
	n := cancelled(byCancel)
	n.EndedAt = q.tx.Now.Millis()
	q.endFailed(failure.Namespace, failure.FailedName, q.tx.failedOf(failure), n)
	return true
}

func (q *queueTx) cancel(id, generation string) (found, running bool) {
	for _, selected := range q.slot(id).selected(generation) {
		s := q.slot(id) // ending the other generation has changed it
		for _, m := range s.selected(selected.Generation) {
			found = true
			running = m.leased()
			if !running {
				q.finish(id, s, m, &q.Counters.Cancelled, cancelled(byCancel))
			} else if !m.meta().Cancelled {
				q.writeSlot(id, s, s.replace(m, m.edited(func(x *Meta) { x.Cancelled = true })))
				q.releaseUnique(id, m)
			}
		}
	}
	return found, running
}

// finishIfCancelled ends the front message if it was cancelled while leased.
// Every way to end a lease, except an ack, starts with it. If the message is
// retained, its history keeps cause as the reason why the attempt ended.
func (q *queueTx) finishIfCancelled(id string, s Slot, cause string) bool {
	m := s.front()
	if !m.meta().Cancelled {
		return false
	}
	q.finish(id, s, m, &q.Counters.Cancelled, cancelled(byCancel))
	if cause != "" && q.findRetained(id, m.Generation) != nil {
		q.recordAttempt(id, m, string(queue.Cancelled), cause)
	}
	return true
}

// dropChildren leaves the child notes of m to a sweep, which deletes them unless
// m is kept. It also cancels the children if cancel is set, or if m ended before
// a cancellation reached it.
func (q *queueTx) dropChildren(m *Message, kept, cancel bool) {
	if m.meta().Children == 0 {
		return
	}
	marker := FlowNote{Generation: m.Generation, Expires: atOnce, Retained: kept}
	if cancel || q.tx.cancelPending(m) {
		marker.State = queue.Cancelled
	} else if kept {
		return
	}
	q.putNote(flowName(m.Generation), marker)
}

// cancelPending reports whether m or an ancestor has an unfinished cancellation.
func (tx *Tx) cancelPending(m *Message) bool {
	ref := m.meta().Parent
	if m.meta().Cancelled || ref.ID == "" {
		return m.meta().Cancelled
	}
	q := tx.queue(ref.Queue)
	if parent := q.findStored(ref.ID, ref.Generation); parent != nil {
		return tx.cancelPending(parent)
	}
	return storedNote[FlowNote](q, flowName(ref.Generation)).State == queue.Cancelled
}

// cancelDoomed cancels the messages with the ID or unique key of in that a sweep
// is going to cancel. An enqueue must not take them for work that will run.
func (q *queueTx) cancelDoomed(in queue.Message) {
	if !q.Extended {
		return
	}
	owner, _ := q.uniqueOwner(in.Unique)
	for _, id := range []string{owner.ID, in.ID} {
		if id == "" {
			continue
		}
		for m := range q.slot(id).messages {
			if q.tx.cancelPending(m) {
				q.tx.cancelWithAncestors(queue.Ref{Queue: q.name, ID: id, Generation: m.Generation})
			}
		}
	}
}

// cancelWithAncestors works from the top, so that no parent fails for a
// cancelled child.
func (tx *Tx) cancelWithAncestors(ref queue.Ref) {
	m := tx.queue(ref.Queue).findStored(ref.ID, ref.Generation)
	if m == nil || m.meta().Cancelled {
		return
	}
	tx.cancelWithAncestors(m.meta().Parent)
	tx.cancelChild(ref)
}

// dropChild does one step for the marker that dropChildren stored under name.
// The last step deletes the marker.
func (q *queueTx) dropChild(name string, marker FlowNote) {
	if marker.Retained {
		q.cancelNextChild(name, marker)
		return
	}
	children := q.names(noteTable, childPrefix+marker.Generation+":", "", 1)
	if children == nil {
		q.deleteNote(name)
		return
	}
	child := storedNote[ChildNote](q, children[0])
	q.deleteNote(children[0])
	if marker.State == queue.Cancelled {
		q.tx.cancelChild(child.ref())
	}
}

// cancelNextChild is dropChild for a retained parent.
func (q *queueTx) cancelNextChild(name string, marker FlowNote) {
	child := q.child(marker.Generation, int(marker.Next))
	if child.ID == "" {
		q.deleteNote(name)
		return
	}
	marker.Next++
	q.putNote(name, marker)
	q.tx.cancelChild(child.ref())
}

// cancelChild cancels a live child. A child that has failed or is being removed
// gets no marker, so its children are visited at once. rules.MaxFlowMessages
// bounds that work.
func (tx *Tx) cancelChild(child queue.Ref) {
	q := tx.queue(child.Queue)
	if !tx.removing { // two removals must not wait for each other
		q.awaitRemoval()
	}
	switch m := q.findStored(child.ID, child.Generation); {
	case m == nil:
	case m.State == queue.Failed || q.hides(m.State):
		for i := range m.meta().Children {
			tx.cancelChild(q.child(m.Generation, i).ref())
		}
	default:
		q.cancel(child.ID, child.Generation)
	}
}

// interrupted returns the receipts whose message was cancelled or has ended.
func (tx *Tx) interrupted(receipts []queue.Receipt) (out []queue.Receipt) {
	for _, r := range receipts {
		if m, err := tx.Claimed(r); err != nil || m.meta().Cancelled {
			out = append(out, r)
		}
	}
	return out
}

// runNow removes the delay of the selected generations. putSlot keeps them
// behind their key and their children.
func (tx *Tx) runNow(ref queue.Ref) error {
	q := tx.writable(ref.Queue)
	old := q.slot(ref.ID)
	s := old
	selected := old.selected(ref.Generation)
	if selected == nil {
		return notLive(ref.Queue, ref.ID)
	}
	for _, m := range selected {
		if m.NotBefore > tx.Now.Millis() {
			due := *m
			due.NotBefore = tx.Now.Millis() // not 0: it must not overtake what came due earlier
			due.DelayedAt = due.NotBefore
			s = s.replace(m, &due)
		}
	}
	if s != old {
		q.putSlot(ref.ID, old, s)
	}
	return nil
}
