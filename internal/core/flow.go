package core

import (
	"fmt"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A parent counts its children in its Meta, and has a note for each. A child
// that ends updates its note and the counts, whatever the number of children. A
// failure climbs at most rules.MaxFlowDepth levels.

// waiting reports whether m must not be claimed because of its children.
func (m *Message) waiting() bool { return m.meta().LiveChildren > 0 && m.Attempts == 0 }

// child returns the note of a parent's child. It is zero if there is none.
func (q *queueTx) child(parent string, position int) ChildNote {
	return storedNote[ChildNote](q, childName(parent, position))
}

func (n ChildNote) live() bool { return n.State == "" }

func (n ChildNote) ref() queue.Ref {
	return queue.Ref{Queue: n.Queue, ID: n.ID, Generation: n.Generation}
}

// ending returns the outcome of the child.
func (n ChildNote) ending() OutcomeNote {
	return OutcomeNote{
		ID: n.ID, Generation: n.Generation, State: n.State, EndedAt: n.EndedAt,
		Result: n.Result, Error: n.Error, Namespace: n.Namespace, FailedName: n.FailedName,
	}
}

// asChild returns the note of a child in queueName that has the outcome n.
func (n OutcomeNote) asChild(queueName string) ChildNote {
	return ChildNote{
		Queue: queueName, ID: n.ID, Generation: n.Generation, State: n.State, EndedAt: n.EndedAt,
		Result: n.Result, Error: n.Error, Namespace: n.Namespace, FailedName: n.FailedName,
	}
}

// enqueueFlow adds a flow in depth-first order and appends the results to out.
func (tx *Tx) enqueueFlow(f queue.Flow, parent queue.Ref, position int, out []queue.Enqueued) ([]queue.Enqueued, error) {
	x := Meta{Children: len(f.Children), LiveChildren: len(f.Children), Parent: parent, Position: position, Optional: f.Optional}
	e, err := tx.enqueue(f.Queue, f.Message, x)
	out = append(out, e)
	if err != nil || e.Kept {
		return out, err
	}
	if parent.ID != "" {
		tx.queue(parent.Queue).putNote(childName(parent.Generation, position), ChildNote{Queue: e.Queue, ID: e.ID, Generation: e.Generation})
	}
	for i, child := range f.Children {
		out, err = tx.enqueueFlow(child, e.Ref(), i, out)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// find returns a live or failed message, and the outcome of a failed one. It
// returns nil if there is none or a removal hides it.
func (q *queueTx) find(id, generation string) (m *Message, failure OutcomeNote) {
	for _, m := range q.visibleSlot(id).selected(generation) {
		return m, OutcomeNote{}
	}
	if q.hides(queue.Failed) {
		return nil, OutcomeNote{}
	}
	return q.findFailed(id, generation)
}

// findStored returns a live or failed message, even if a removal hides it.
func (q *queueTx) findStored(id, generation string) *Message {
	for _, m := range q.slot(id).selected(generation) {
		return m
	}
	m, _ := q.findFailed(id, generation)
	return m
}

func (q *queueTx) findFailed(id, generation string) (*Message, OutcomeNote) {
	if _, n := q.outcomeNote(id, generation); n.FailedName != "" {
		return q.tx.failedOf(n).Message, n
	}
	return nil, OutcomeNote{}
}

// checkFailedRoot returns a *queue.FailedFlowError if the generation, or the last
// one of the ID, is the failed root of a flow.
func (q *queueTx) checkFailedRoot(id, generation string) error {
	if m, n := q.findFailed(id, generation); m != nil && m.meta().isRoot() {
		return flowFailed(queue.Ref{Queue: q.name, ID: id, Generation: m.Generation}, n.Namespace, n.FailedName)
	}
	return nil
}

// checkFailedRootID is like checkFailedRoot for an ID. Another generation may
// have ended after the root, so it also looks at the failed message of that name.
func (q *queueTx) checkFailedRootID(id string) error {
	if err := q.checkFailedRoot(id, ""); err != nil {
		return err
	}
	if f, ok := get[Failed](q.tx, failedKey(q.Namespace, id)); ok && f.Queue == q.name && f.ID == id {
		return q.checkFailedRoot(id, f.Message.Generation)
	}
	return nil
}

// updateParent stores n in the note of child and edits the parent's counts. It
// returns the edited parent as find does.
func (q *queueTx) updateParent(child *Message, n OutcomeNote, edit func(*Meta)) (parent *Message, failure OutcomeNote) {
	ref := child.meta().Parent
	if ref.ID == "" {
		return nil, failure
	}
	pq := q.tx.queue(ref.Queue)
	if pq.child(ref.Generation, child.Meta.Position).ID != "" { // a retained parent has notes too
		pq.putNote(childName(ref.Generation, child.Meta.Position), n.asChild(q.name))
	}
	parent, failure = pq.find(ref.ID, ref.Generation)
	if parent == nil {
		return nil, failure
	}
	parent = parent.edited(edit)
	if failure.FailedName != "" {
		old := q.tx.failedOf(failure)
		q.tx.write(failedKey(failure.Namespace, failure.FailedName), old, Failed{old.Queue, old.ID, old.FailedAt, parent})
	} else {
		s := pq.slot(ref.ID)
		pq.putSlot(ref.ID, s, s.replace(s.selected(ref.Generation)[0], parent))
	}
	return parent, failure
}

// childEnded reports the outcome of m to its parent, and fails a waiting parent
// that required a success.
func (q *queueTx) childEnded(m *Message, n OutcomeNote) {
	fatal := n.State != queue.Completed && !m.meta().Optional
	parent, _ := q.updateParent(m, n, func(x *Meta) {
		x.LiveChildren--
		if fatal && n.State == queue.Failed {
			x.FailedChildren++
		} else if fatal {
			x.LostChild = true
		}
	})
	if !fatal || parent == nil || parent.State == queue.Failed || parent.Attempts > 0 {
		return
	}
	failed := *parent
	ref := m.Meta.Parent
	failed.LastError = fmt.Sprintf("child %s/%s was %s", q.name, n.ID, n.Error)
	switch n.State {
	case queue.Failed:
		failed.LastError = fmt.Sprintf("child %s/%s failed: %s", q.name, n.ID, n.Error)
	case queue.Expired:
		failed.LastError = fmt.Sprintf("child %s/%s %s", q.name, n.ID, n.Error)
	}
	failed.LastError = rules.CutError(failed.LastError)
	pq := q.tx.queue(ref.Queue)
	pq.giveUp(ref.ID, pq.slot(ref.ID), failed)
}

// childReprocessed makes the parent of m wait for it again.
func (q *queueTx) childReprocessed(id string, m *Message) {
	required := !m.meta().Optional
	parent, failure := q.updateParent(m, OutcomeNote{ID: id, Generation: m.Generation}, func(x *Meta) {
		x.LiveChildren++
		if required {
			x.FailedChildren--
		}
	})
	if required && failure.FailedName != "" && parent.Attempts == 0 && !parent.Meta.LostChild {
		_ = q.tx.reprocess(m.meta().Parent, queue.ReprocessOptions{}) // a refusal leaves it failed
	}
}

// childPurged records that the failed message m will never succeed.
func (q *queueTx) childPurged(m *Message, n OutcomeNote) {
	q.updateParent(m, n, func(x *Meta) {
		if !m.Meta.Optional {
			x.FailedChildren--
			x.LostChild = true
		}
	})
}

// childrenPage is a part of the result of Children.
type childrenPage struct {
	Generation string // of the parent
	Total      int
	Outcomes   []queue.Outcome
}

func (tx *Tx) children(ref queue.Ref, from int) (page childrenPage, err error) {
	q := tx.queue(ref.Queue)
	parent, _ := q.find(ref.ID, ref.Generation)
	if parent == nil {
		parent = q.findRetained(ref.ID, ref.Generation)
	}
	if parent == nil {
		return page, notFound(ref.Queue, ref.ID)
	}
	page.Generation = parent.Generation
	page.Total = parent.meta().Children
	caughtUp := map[string]bool{}
	for i := from; i < min(page.Total, from+removeStep); i++ {
		n := q.child(parent.Generation, i)
		if n.ID == "" {
			return page, inconsistent("%s/%s has no record of child %d", ref.Queue, ref.ID, i)
		}
		out := n.ending().outcome(n.ref())
		if n.live() {
			if !caughtUp[n.Queue] {
				caughtUp[n.Queue] = true
				tx.queue(n.Queue).catchUp(0)
			}
			out = tx.outcome(out.Ref)
		}
		page.Outcomes = append(page.Outcomes, out)
	}
	return page, nil
}
