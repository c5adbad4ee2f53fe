package salvage

import (
	"cmp"
	"fmt"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// lostError is the error in the outcome of a child that was not salvaged.
const lostError = "it was lost to damage"

// unknownID stands for the ID of a child of which nothing is left.
const unknownID = "lost"

// place is the position of a child in its flow.
type place struct {
	parent   queue.Ref
	position int
}

// cancellation reports whether m or an ancestor has an unfinished cancellation,
// and otherwise whether an unreadable record could show one.
func (b *builder) cancellation(m *message) (certain, possible bool) {
	for range rules.MaxFlowDepth + 1 {
		if m.Meta.Cancelled && m.State.Live() {
			return true, false
		}
		ref := m.Meta.Parent
		if ref.ID == "" {
			break
		}
		parent := b.generations[ref.Generation]
		if parent == nil || !parent.proven || parent.retained() {
			key := core.FlowKey(ref.Queue, ref.Generation)
			if n, _ := b.proven[key].(core.FlowNote); n.State == queue.Cancelled {
				return true, false
			}
			possible = possible || b.isUnknown(key)
		}
		if parent == nil { // its own parent, if it has one, is unknown
			return false, possible || b.cancelledFlows && b.mayBeStored(ref)
		}
		if !parent.proven { // its link to its own parent may be altered
			return false, possible || b.cancelledFlows || parent.Meta.Cancelled
		}
		if parent.retained() {
			break
		}
		m = parent
	}
	return false, possible
}

// mayBeStored reports whether an unreadable record may hold the message.
func (b *builder) mayBeStored(ref queue.Ref) bool {
	if _, finished := b.finished[ref.Generation]; finished {
		return false
	}
	for _, key := range []string{core.LastKey(ref.Queue, ref.ID), core.PastKey(ref.Queue, ref.Generation)} {
		if n, _ := b.proven[key].(core.OutcomeNote); n.Generation == ref.Generation || b.isUnknown(key) {
			return true // it has or may have failed
		}
	}
	return b.isUnknown(core.SlotKey(ref.Queue, ref.ID))
}

// linkFlows derives the notes and counts of every parent from its children.
func (b *builder) linkFlows() {
	for _, m := range b.messages {
		at := place{m.Meta.Parent, m.Meta.Position}
		if at.parent.ID == "" {
			continue
		}
		if b.children[at] == nil {
			b.children[at] = m
		} else { // an altered record
			m.Meta.Parent = queue.Ref{}
		}
	}
	for m := range b.surviving {
		b.linkChildren(m)
	}
}

// linkChildren writes the child notes of m. It fails m if a required child is
// doubtful or lost, or has failed for that reason.
func (b *builder) linkChildren(m *message) {
	if m.linked || m.Meta.Children == 0 {
		return
	}
	m.linked = true
	x := *m.Meta
	x.LiveChildren = 0
	x.FailedChildren = 0
	cause := ""
	for i := range x.Children {
		key := core.ChildKey(m.queue, m.Generation, i)
		child := b.children[place{m.ref(), i}]
		if child != nil && child.ending == nil {
			b.linkChildren(child)
		}
		n, changed := b.childNote(key, child)
		b.notes[key] = n
		required := child == nil || !child.Meta.Optional // a child without a record might be
		switch {
		case n.State == "":
			x.LiveChildren++
			continue
		case !required || n.State == queue.Completed:
			continue
		case n.FailedName != "":
			x.FailedChildren++
		case changed || !m.proven: // otherwise m knows already
			x.LostChild = true
		}
		if changed {
			cause = cmp.Or(cause, fmt.Sprintf("child %s/%s did not complete: %s", n.Queue, n.ID, n.Error))
		}
	}
	if m.retained() {
		return
	}
	*m.Meta = x
	if cause != "" && m.State.Live() {
		b.fail(m, cause)
	}
}

// childNote returns the note for key. child is nil if it has no record. changed is
// set unless the parent has seen that outcome in the source.
func (b *builder) childNote(key string, child *message) (n core.ChildNote, changed bool) {
	stored, proven := b.proven[key].(core.ChildNote)
	switch {
	case child != nil && child.ending == nil && !child.retained():
		n = core.ChildNote{Queue: child.queue, ID: child.id, Generation: child.Generation}
		if child.State == queue.Failed {
			n.State = queue.Failed
			n.EndedAt = child.failedAt
			n.Error = child.LastError
			n.Namespace = child.namespace
			n.FailedName = child.name
		}
		return n, child.failedNow
	case stored.State != "" && stored.FailedName == "":
		return stored, false
	case child != nil && child.retained():
		return b.finished[child.Generation], true
	case child != nil:
		return *child.ending, true
	}
	if !proven {
		stored, _ = b.doubtful[key].(core.ChildNote)
	}
	if outcome, ok := b.finished[stored.Generation]; ok {
		return outcome, true
	}
	n = core.ChildNote{Queue: stored.Queue, ID: stored.ID, Generation: stored.Generation, State: queue.Failed, Error: lostError, EndedAt: b.now}
	if cmp.Or(rules.CheckQueue(n.Queue), rules.CheckID(n.ID)) != nil {
		n.Queue, _ = core.SplitKey(key)
		n.ID = unknownID
	}
	return n, true
}
