package history

import (
	"cmp"
	"slices"
	"strings"

	"example.com/holdfast/queue"
)

// failedAs returns the failed message with a name, or nil.
func (m *Model) failedAs(namespace, name string) *message {
	return m.newest(func(x *message) bool { return x.phase == failed && x.namespace == namespace && x.failedName() == name })
}

// fail fails x under its ID or, if that is taken, ID~generation, and returns the
// name. It learns an unknown generation from the reported name.
func (m *Model) fail(x *message, reported string) string {
	x.namespace = m.queue(x.queue).namespace
	if m.failedAs(x.namespace, x.id) == nil {
		x.as = x.id
	} else if id, gen, found := strings.Cut(reported, "~"); found {
		m.learn(x, id, gen)
	}
	if x.hurried { // only the producer's due time is kept
		x.notBefore = 0
	}
	m.end(x, failed)
	return x.failedName()
}

// failure returns the failed generation that a step names or, if it names none,
// the latest failure of its ID. It returns nil if there is none.
func (m *Model) failure(st Step) *message {
	if x := m.ended(st); x != nil && x.phase == failed {
		return x
	}
	list := m.all(func(x *message) bool { return x.phase == failed && x.queue == st.Queue && x.id == st.IDs[0] })
	if st.Gen != "" || list == nil {
		return nil
	}
	return slices.MaxFunc(list, func(a, b *message) int { return cmp.Or(cmp.Compare(a.endedAt, b.endedAt), a.seq-b.seq) })
}

// removeFailed applies a Reprocess or Purge.
func (m *Model) removeFailed(st Step) Result {
	x := m.failure(st)
	if x == nil {
		return refused(queue.ErrNotFailed)
	}
	if st.Op == Purge {
		m.purge(x, purged)
	} else if err := m.reprocess(x, st.WithoutChildren); err != nil {
		return refused(err)
	}
	if st.FromStart && x.content.Checkpoint != "" {
		m.reach("checkpoint: Reprocess deletes it")
		x.content.Checkpoint = ""
	}
	return Result{}
}

// purge removes the failed message x, whose phase becomes how.
func (m *Model) purge(x *message, how phase) {
	m.queue(x.queue).counters.Purged++
	x.phase = how
	x.keyUntil = 0
	m.remove(x)
}

func (m *Model) reprocess(x *message, withoutChildren bool) error {
	lost := m.hasChild(x, (*message).lostChild)
	switch holder := m.keyHolder(x.queue, x.unique); {
	case m.inFlight(x.queue, x.id) != nil:
		return queue.ErrInFlight
	case m.hasChild(x, (*message).failedChild):
		m.reach("flow: Reprocess refuses a parent with a failed child")
		return queue.ErrWaiting
	case lost && !withoutChildren:
		m.reach("flow: Reprocess refuses a parent with a lost child")
		return queue.ErrChildLost
	case holder != nil && holder != x:
		m.reach("unique: Reprocess refuses a held key")
		return queue.ErrDuplicate
	case lost:
		m.reach("flow: a parent is reprocessed without a lost child")
	}
	for _, child := range m.childrenOf(x) {
		child.waived = child.waived || child.lostChild()
	}
	m.join(x)
	x.phase = reprocessed
	x.notAfter = 0
	x.uncounted = x.attempts
	x.expiries = 0
	x.uncountedExpiries = 0
	x.earlierFailures = 0
	x.snoozes = 0
	x.ending = ending{}
	x.keyUntil = 0
	m.queue(x.queue).counters.Reprocessed++
	m.reprocessParent(x)
	return nil
}

// clear removes the messages at once, so it fails only parents in other queues.
func (m *Model) clear(name string, alsoLeased bool) Result {
	list := slices.DeleteFunc(m.live(name), func(x *message) bool { return x.phase == leased && !alsoLeased })
	for _, x := range list {
		m.endAlone(x, cleared)
	}
	for _, x := range list {
		x.last = true
		x.tied = slices.ContainsFunc(list, func(y *message) bool { return y != x && y.id == x.id })
		m.failParent(x)
	}
	return Result{Count: uint64(len(list))}
}

func (m *Model) deleteQueue(name string) Result {
	stored := m.all(func(x *message) bool { return x.queue == name && x.stored() })
	m.clear(name, true)
	for _, x := range stored {
		if x.phase == failed {
			m.purge(x, purged)
		}
	}
	m.sweep(name)
	for _, x := range m.all(func(x *message) bool { return x.queue == name }) {
		x.keptUntil, x.keyUntil = 0, 0 // only a parent can still see it
	}
	m.schedules = slices.DeleteFunc(m.schedules, func(s schedule) bool { return s.queue == name })
	m.groups = slices.DeleteFunc(m.groups, func(g group) bool { return g.queue == name })
	m.configure(Step{Queue: name, Settings: Replacing(queue.Settings{})})
	m.queues[name] = &queueState{next: m.queue(name).next}
	return Result{Count: uint64(len(stored))}
}
