package history

import (
	"slices"

	"example.com/holdfast/queue"
)

// read applies a read-only step.
func (m *Model) read(st Step, got *Result) (want Result) {
	q := m.queue(st.Queue)
	switch st.Op {
	case Status:
		want.Revision, want.Gauges, want.Complete = m.observeRevision(got.Revision), map[string]queue.QueueStatus{}, true
		for _, name := range st.Queues {
			g := m.gauges(name)
			want.Gauges[name] = g
			want.Complete = want.Complete && g.Pending == 0 && g.Processing == 0
		}
	case Cursor:
		want.Cursor = q.cursor
	case List:
		want.Revision, want.Entries = m.observeRevision(got.Revision), m.entries(st, got, func(message) bool { return true })
	case ListFailed:
		want.Revision, want.Entries = m.observeRevision(got.Revision), m.failedEntries(st, got)
	case Peek:
		next := m.ready(q, false)
		next = next[:min(st.N, len(next))]
		want.Entries = m.entries(st, got, func(x message) bool { return slices.Contains(next, x.seq) })
	case Show:
		want.Entries = m.entries(st, got, func(x message) bool { return x.id == st.IDs[0] })
		if want.Entries == nil {
			return refused(queue.ErrNotFound)
		}
	}
	return want
}

func (m *Model) gauges(name string) queue.QueueStatus {
	q := m.queue(name)
	g := queue.QueueStatus{Paused: q.paused, FailedNamespace: q.namespace, Counters: q.counters}
	for i, state := range m.states(q) {
		switch state {
		case queue.Processing:
			g.Processing++
			if x := q.live[i]; x.deadline != 0 && m.past(x.deadline) {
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
		g.Pending++
	}
	for _, x := range m.failed {
		if x.queue == name {
			g.Failed++
		}
	}
	return g
}

// entries returns the live messages that match asked and the step's filters.
func (m *Model) entries(st Step, got *Result, asked func(x message) bool) (out []Entry) {
	q := m.queue(st.Queue)
	for i, state := range m.states(q) {
		x := &q.live[i]
		if !asked(*x) || st.State != "" && state != st.State || st.Key != "" && x.key != st.Key {
			continue
		}
		if n := len(out); n < len(got.Entries) {
			m.learn(x, got.Entries[n].ID, got.Entries[n].Gen)
		}
		s := m.entry(st, st.Queue, x)
		s.State = state
		switch x.phase {
		case pending:
		case leased:
			reported := ""
			if n := len(out); n < len(got.Entries) {
				reported = got.Entries[n].Receipt
			}
			s.Receipt, s.Fence, s.Deadline = m.receipt(st.Queue, x, reported), x.fence, x.deadline
			s.Overdue = x.deadline != 0 && m.past(x.deadline)
		default:
			s.Returned = string(x.phase)
		}
		s.NotBefore = x.notBefore
		out = append(out, s)
	}
	return out
}

func (m *Model) entry(st Step, name string, x *message) Entry {
	s := Entry{
		Queue: name, ID: x.id, Gen: x.gen, Key: x.key, EnqueuedAt: x.enqueuedAt,
		Attempts: x.attempts, Uncounted: x.uncounted, Expiries: x.expiries, LastError: x.lastError,
	}
	if st.Op == Peek || st.Op == Show {
		s.Version = x.version
	}
	return s
}

// failedEntries returns the failed messages that match the step's filters.
func (m *Model) failedEntries(st Step, got *Result) (out []Entry) {
	for i := range m.failed {
		g := &m.failed[i]
		if g.namespace != st.Space || st.Queue != "" && g.queue != st.Queue {
			continue
		}
		if n := len(out); n < len(got.Entries) {
			m.learn(&g.message, got.Entries[n].ID, got.Entries[n].Gen)
		}
		s := m.entry(st, g.queue, &g.message)
		s.State, s.Failed, s.Space, s.FailedAt = queue.Failed, g.name, g.namespace, g.at
		out = append(out, s)
	}
	return out
}
