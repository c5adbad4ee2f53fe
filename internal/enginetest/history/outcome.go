package history

import (
	"cmp"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// ending describes how a message ended. It is zero while the message is live.
type ending struct {
	endedAt   int64
	keptUntil int64 // the outcome is retained until then; 0: it is not
	result    string

	last bool // no generation of the ID has ended since
	tied bool // another one was cleared with it, so either can count as the last

	// Of a failed message.
	namespace string
	as        string // empty: ID~generation
}

func (x *message) failedName() string { return cmp.Or(x.as, x.id+"~"+x.gen) }

func (x *message) sameID(y *message) bool { return x.queue == y.queue && x.id == y.id }

// end ends the live message x, and fails a parent that needed it.
func (m *Model) end(x *message, how phase) {
	m.endAlone(x, how)
	m.failParent(x)
}

// endAlone is like end, but does not fail the parent.
func (m *Model) endAlone(x *message, how phase) {
	counters := &m.queue(x.queue).counters
	switch how {
	case completed:
		counters.Completed++
	case failed:
		counters.Failed++
	case cancelled:
		counters.Cancelled++
	case expired:
		counters.Expired++
	case cleared:
		counters.Cleared++
	case replaced:
		counters.Superseded++
	}
	if x.phase == leased && (how == cancelled || how == cleared) {
		m.endAttempt(x, "cancelled", "")
	}
	x.keyUntil = m.keyUntil(x, how)
	for _, earlier := range m.all(x.sameID) {
		earlier.last = false
	}
	x.phase = how
	x.endedAt = m.Now
	x.last = true
	if how != failed {
		m.remove(x)
	}
}

// remove starts the retention of x, which has just left the store for good.
func (m *Model) remove(x *message) {
	retention := cmp.Or(x.retention, m.queue(x.queue).settings.Retention)
	if x.phase == expired {
		retention = max(retention, time.Hour)
	}
	if retention != 0 {
		x.keptUntil = x.endedAt + retention.Milliseconds()
	}
	x.cascade = x.children > 0 && (x.phase == cancelled || x.cancelling || m.ancestorCancelled(x))
}

// forget drops the ended messages that no call can see.
func (m *Model) forget() {
	m.messages = m.all(func(x *message) bool {
		if x.stored() || x.cascade || m.lasts(x.keptUntil) || m.lasts(x.keyUntil) {
			return true
		}
		parent := m.at(x.parent)
		return parent != nil && (parent.stored() || m.retained(parent))
	})
}

// known reports whether Outcome can see x.
func (m *Model) known(x *message) bool { return x.stored() || m.lasts(x.keptUntil) }

// endedLast returns the generation of an ID that ended last, or nil if its
// outcome is unknown.
func (m *Model) endedLast(name, id string) *message {
	return m.newest(func(x *message) bool { return x.queue == name && x.id == id && x.last && m.known(x) })
}

// tracked returns the generation that a step of a queue.Store selects, or nil.
func (m *Model) tracked(st Step) *message {
	if live := m.selected(st.Queue, st.IDs[0], st.Gen); live != nil {
		return live[len(live)-1]
	}
	return m.ended(st)
}

// ended is like tracked, but ignores live generations.
func (m *Model) ended(st Step) *message {
	if st.Gen == "" {
		return m.endedLast(st.Queue, st.IDs[0])
	}
	return m.newest(func(x *message) bool { return x.ref() == refOf(st) && !x.live() && m.known(x) })
}

func (m *Model) outcome(st Step, got *Result) Result {
	x := m.tracked(st)
	if reported := nth(got.Outcomes, 0); x != nil && x.tied && st.Gen == "" {
		x = cmp.Or(m.newest(func(y *message) bool { return y.last && y.ref() == reported.Ref && m.known(y) }), x)
		if reported.State == queue.Unknown {
			x = nil
		}
	}
	if x == nil {
		return Result{Outcomes: []Fate{{Ref: refOf(st), State: queue.Unknown}}}
	}
	if !x.stored() {
		m.reach("outcome: it is retained")
	}
	return Result{Outcomes: []Fate{m.fate(x, nth(got.Outcomes, 0))}}
}

func (m *Model) childOutcomes(st Step, got *Result) (want Result) {
	parent := m.tracked(st)
	if parent != nil && parent.tied && st.Gen == "" {
		return *got
	}
	if parent == nil || !parent.stored() && !m.retained(parent) {
		return refused(queue.ErrNotFound)
	}
	children := m.childrenOf(parent)
	slices.SortFunc(children, func(a, b *message) int { return cmp.Compare(a.position, b.position) })
	for i, child := range children {
		if !m.known(child) {
			m.reach("outcome: a parent sees a child that is not retained")
		}
		want.Outcomes = append(want.Outcomes, m.fate(child, nth(got.Outcomes, i)))
	}
	return want
}

// fate returns the outcome of x. It learns the generation from reported.
func (m *Model) fate(x *message, reported Fate) Fate {
	m.learn(x, reported.Ref.ID, reported.Ref.Generation)
	f := Fate{Ref: x.ref(), EndedAt: x.endedAt}
	switch x.phase {
	case completed:
		f.State = queue.Completed
		f.Result = x.result
	case failed:
		f.State = queue.Failed
		f.Error = x.lastError
		f.Failed = x.failedName()
		f.Space = x.namespace
	case purged:
		f.State = queue.Failed
		f.Error = x.lastError
	case expired:
		f.State = queue.Expired
		f.Error = "expired"
		if x.lastError != "" {
			f.Error += "; last error: " + x.lastError
		}
	case cancelled, cleared, replaced:
		f.State = queue.Cancelled
		f.Error = string(x.phase)
	default:
		f.State = m.state(x)
	}
	return f
}
