package history

import (
	"cmp"
	"slices"

	"example.com/holdfast/queue"
)

// read applies a read-only step.
func (m *Model) read(st Step, got *Result) (want Result) {
	switch st.Op {
	case Status:
		want.Revision = m.observeRevision(got.Revision)
		want.Gauges = map[string]queue.QueueStatus{}
		want.Complete = true
		for _, name := range st.Queues {
			g := m.gauges(name)
			want.Gauges[name] = g
			want.Complete = want.Complete && g.Pending == 0 && g.Processing == 0
		}
	case Cursor:
		want.Cursor = m.queue(st.Queue).cursor
	case List:
		list := slices.DeleteFunc(m.live(st.Queue), func(x *message) bool {
			return st.State != "" && m.state(x) != st.State || st.Key != "" && x.key != st.Key
		})
		want.Revision = m.observeRevision(got.Revision)
		want.Entries = m.entries(st, list, got)
	case ListFailed:
		want.Revision = m.observeRevision(got.Revision)
		want.Entries = m.entries(st, m.listFailed(st, got), got)
	case ListFinished:
		return m.listFinished(st, got)
	case Peek:
		want.Entries = m.peek(st, got)
	case ListGroups:
		want.Groups = m.listGroups(st.Queue)
	case Show:
		return m.show(st, got)
	case Outcome:
		return m.outcome(st, got)
	case Children:
		return m.childOutcomes(st, got)
	case ListPeriodic:
		want.Periodic = m.schedulesOf(st.Queue)
	}
	return want
}

func (m *Model) gauges(name string) queue.QueueStatus {
	q := m.queue(name)
	g := queue.QueueStatus{
		Paused: m.paused(name), PausedUntil: m.pausedUntil(name),
		FailedNamespace: q.namespace, Counters: q.counters, Settings: q.settings,
		Periodic: uint64(len(m.schedulesOf(name))),
		Failed:   uint64(len(m.all(func(x *message) bool { return x.queue == name && x.phase == failed }))),
	}
	for _, x := range m.live(name) {
		switch m.state(x) {
		case queue.Processing:
			g.Processing++
			if x.deadline != 0 && m.past(x.deadline) {
				g.Overdue++
			}
			continue
		case queue.Ready:
			g.Ready++
		case queue.Scheduled:
			g.Scheduled++
		case queue.Blocked:
			g.Blocked++
		}
		if m.waiting(x) {
			g.Waiting++
		}
		g.Pending++
	}
	return g
}

// listFailed returns the failed messages that match the step, sorted by name.
func (m *Model) listFailed(st Step, got *Result) []*message {
	list := m.all(func(x *message) bool {
		return x.phase == failed && x.namespace == st.Space && (st.Queue == "" || x.queue == st.Queue)
	})
	for _, x := range list { // the order can depend on generations
		for _, e := range got.Entries {
			if e.Queue == x.queue && e.Failed == cmp.Or(x.as, x.id+"~"+e.Gen) {
				m.learn(x, e.ID, e.Gen)
			}
		}
	}
	slices.SortFunc(list, func(a, b *message) int { return cmp.Compare(a.failedName(), b.failedName()) })
	return list
}

// entries describes live or failed messages. It learns unknown parts from got.
func (m *Model) entries(st Step, list []*message, got *Result) (out []Entry) {
	for i, x := range list {
		s := m.entry(x, nth(got.Entries, i))
		if st.Op == Peek || st.Op == Show {
			s.History = historyOf(x)
			s.Content = x.content
		}
		out = append(out, s)
	}
	return out
}

func (m *Model) entry(x *message, got Entry) Entry {
	m.learn(x, got.ID, got.Gen)
	s := Entry{
		Queue: x.queue, ID: x.id, Gen: x.gen, Key: x.key, Group: x.group, EnqueuedAt: x.enqueuedAt, Priority: x.priority,
		Attempts: x.attempts, Uncounted: x.uncounted, Expiries: x.expiries, Error: x.lastError,
		NotBefore: x.notBefore, NotAfter: x.notAfter, Children: x.children, LostChild: m.hasChild(x, (*message).lostChild),
	}
	for _, child := range m.childrenOf(x) {
		if child.live() {
			s.LiveChildren++
		}
	}
	if x.parentID != "" {
		s.Parent = x.parent.queue + " " + x.parentID
	}
	if x.phase == failed {
		s.State = queue.Failed
		s.Failed = x.failedName()
		s.Space = x.namespace
		s.EndedAt = x.endedAt
		return s
	}
	if !x.live() {
		s.State = m.fate(x, Fate{}).State
		s.EndedAt = x.endedAt
		s.NotBefore = 0
		s.LiveChildren = 0
		s.LostChild = got.LostChild // as it was when x ended, which the model does not keep
		return s
	}
	s.State = m.state(x)
	switch x.phase {
	case pending:
	case leased:
		s.Receipt = m.receipt(x, got.Receipt)
		s.Fence = x.fence
		s.Deadline = x.deadline
		s.Overdue = x.deadline != 0 && m.past(x.deadline)
		s.Cancelling = x.cancelling
	default:
		s.Returned = string(x.phase)
	}
	return s
}
