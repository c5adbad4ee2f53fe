package core

import "example.com/holdfast/queue"

// cancel ends the selected generations, or marks one that is leased.
func (tx *Tx) cancel(ref queue.Ref) (running bool, err error) {
	found, running := tx.writable(ref.Queue).cancel(ref.ID, ref.Generation)
	if !found {
		return false, notFound(ref.Queue, ref.ID)
	}
	return running, nil
}

func (q *queueTx) cancel(id, generation string) (found, running bool) {
	for _, selected := range q.slot(id).selected(generation) {
		s := q.slot(id) // ending the other generation has changed it
		for _, m := range s.selected(selected.Generation) {
			if found, running = true, m.leased(); !running {
				q.finish(id, s, m, &q.Counters.Cancelled, cancelled(byCancel))
			} else if !m.meta().Cancelled {
				q.writeSlot(id, s, s.replace(m, m.edited(func(x *Meta) { x.Cancelled = true })))
			}
		}
	}
	return found, running
}

// finishIfCancelled ends the front message if it was cancelled while leased.
// Every way to end a lease, except an ack, starts with it.
func (q *queueTx) finishIfCancelled(id string, s Slot) bool {
	marked := s.front().meta().Cancelled
	if marked {
		q.finish(id, s, s.front(), &q.Counters.Cancelled, cancelled(byCancel))
	}
	return marked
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
	s, selected := old, old.selected(ref.Generation)
	if selected == nil {
		return notFound(ref.Queue, ref.ID)
	}
	for _, m := range selected {
		if m.NotBefore > tx.Now.Millis() {
			due := *m
			due.NotBefore = tx.Now.Millis() // not 0: it must not overtake what came due earlier
			s = s.replace(m, &due)
		}
	}
	if s != old {
		q.putSlot(ref.ID, old, s)
	}
	return nil
}
