package history

import (
	"slices"

	"example.com/holdfast/queue"
)

// childError is the last error of a parent that failed because of a child.
const childError = "child"

// root reports whether x is the root of a flow.
func (x *message) root() bool { return x.children > 0 && x.parentID == "" }

func (m *Model) childrenOf(parent *message) []*message {
	if parent.children == 0 {
		return nil
	}
	return m.all(func(x *message) bool { return x.parent == parent.place })
}

// hasChild reports whether a child of parent matches.
func (m *Model) hasChild(parent *message, match func(child *message) bool) bool {
	return slices.ContainsFunc(m.childrenOf(parent), match)
}

// waiting reports whether x cannot be claimed because of its children.
func (m *Model) waiting(x *message) bool { return x.attempts == 0 && m.hasChild(x, (*message).live) }

// failedChild reports whether x is a required child that can be reprocessed.
func (x *message) failedChild() bool { return !x.optional && x.phase == failed }

// lostChild reports whether x is a required child that will never complete.
func (x *message) lostChild() bool {
	return !x.optional && !x.stored() && x.phase != completed && !x.waived
}

// failParent fails the parent of child, which has just ended, if it needed it.
func (m *Model) failParent(child *message) {
	parent := m.at(child.parent)
	switch {
	case parent == nil || !parent.live() || parent.attempts > 0:
	case child.phase == completed:
		if !m.waiting(parent) {
			m.reach("flow: the last child unblocks its parent")
		}
	case child.optional:
		m.reach("flow: an optional child does not fail its parent")
	default:
		if child.parentID != "" && parent.parentID != "" {
			m.reach("flow: a failure climbs two levels")
		}
		m.reach("flow: a required child fails its parent")
		parent.lastError = childError
		m.fail(parent, "")
	}
}

// reprocessParent reprocesses the parent of child, if child was the last reason
// for its failure.
func (m *Model) reprocessParent(child *message) {
	parent := m.at(child.parent)
	if parent == nil || parent.phase != failed || parent.attempts > 0 || child.optional {
		return
	}
	if m.reprocess(parent, false) == nil {
		m.reach("flow: a parent is reprocessed with its child")
	} else {
		m.reach("flow: a parent stays failed although a child is reprocessed")
	}
}

// cancel applies the first commit of a Cancel, or a CancelChange.
func (m *Model) cancel(st Step) (want Result) {
	live := m.selected(st.Queue, st.IDs[0], st.Gen)
	if x := m.ended(st); x != nil && x.phase == failed && x.children > 0 {
		m.reach("cancel: a failed parent is removed")
		x.endedAt = m.Now
		m.purge(x, cancelled)
	} else if live == nil {
		return refused(queue.ErrNotFound)
	}
	for _, x := range slices.Backward(live) {
		m.cancelLive(x)
		want.Cancelled = want.Cancelled || x.live()
	}
	return want
}

// cancelLive ends x, or marks it if it is leased.
func (m *Model) cancelLive(x *message) {
	if x.phase == leased {
		m.reach("cancel: a leased message is marked")
		x.cancelling = true
		return
	}
	m.reach("cancel: a pending message ends")
	m.end(x, cancelled)
}

// ancestorCancelled reports whether a cancellation is on its way down to x.
func (m *Model) ancestorCancelled(x *message) bool {
	parent := m.at(x.parent)
	switch {
	case parent == nil:
		return false
	case parent.stored():
		return parent.cancelling || m.ancestorCancelled(parent)
	}
	return parent.cascade
}

// sweep cancels the descendants of the cancelled parents in one queue, or in
// all if name is empty.
func (m *Model) sweep(name string) {
	for {
		parent := m.newest(func(x *message) bool { return x.cascade && (name == "" || x.queue == name) })
		if parent == nil {
			return
		}
		m.cancelBelow(parent)
		parent.cascade = false
	}
}

// cancelDownTo applies the cancellation of an ancestor to x and those between.
func (m *Model) cancelDownTo(x *message) {
	if x == nil || !x.stored() || x.cancelling {
		return
	}
	m.cancelDownTo(m.at(x.parent))
	m.cancelDescendant(x)
}

func (m *Model) cancelBelow(parent *message) {
	for _, child := range m.childrenOf(parent) {
		if parent.phase == failed && child.live() {
			m.reach("cancel: it reaches below a failed child")
		}
		m.cancelDescendant(child)
	}
}

func (m *Model) cancelDescendant(x *message) {
	switch {
	case x.phase == failed:
		m.cancelBelow(x)
	case x.live():
		m.reach("cancel: it reaches a descendant")
		m.cancelLive(x)
	}
}
