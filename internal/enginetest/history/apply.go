package history

import (
	"reflect"
	"slices"

	"example.com/holdfast/queue"
)

// Apply runs a step on the model, returns the expected result and reports
// whether got matches it. Generations and revisions are taken from got, which
// is nil if the result is unknown. After a mismatch the model must be
// discarded.
func (m *Model) Apply(st Step, got *Result) (want Result, ok bool) {
	if got == nil {
		return m.apply(st, &Result{}), true
	}
	want = m.apply(st, got)
	return want, reflect.DeepEqual(m.normalize(want), m.normalize(*got))
}

func (m *Model) apply(st Step, got *Result) Result {
	switch st.Op {
	case Enqueue:
		return m.enqueue(st, got)
	case Claim:
		return m.claim(st, got)
	case Load:
		return m.load(st, got)
	case Ack, Release, Retry, Extend, Fail, ReplacePayload:
		return m.settle(st, got)
	case Reap:
		return m.reap(st, got)
	case Reprocess, Purge:
		return m.removeFailed(st)
	case Clear:
		return m.clear(st)
	case DeleteQueue:
		return m.deleteQueue(st.Queue)
	case Pause:
		m.queue(st.Queue).paused = true
	case Resume:
		m.queue(st.Queue).paused = false
	case Namespace:
		m.queue(st.Queue).namespace = st.Space
	case Update:
		return m.update(st, got)
	case Advance:
		m.Now += st.Delay.Milliseconds()
	case Die:
		m.dead = append(m.dead, st.Holder)
	default:
		return m.read(st, got)
	}
	return Result{}
}

func refused(err error) Result { return Result{Refused: err.Error()} }

// normalize clears the fields that the model cannot predict.
func (m *Model) normalize(a Result) Result {
	at := func(times ...*int64) { // keep only whether the time is set
		for _, t := range times {
			if m.RealClock {
				*t = min(*t, 1)
			}
		}
	}
	stamp := func(t *int64) {
		if m.RealClock {
			*t = 0
		}
	}
	number := func(n *uint64) {
		if m.Shared {
			*n = 0
		}
	}
	number(&a.Revision)
	at(&a.Until)
	a.Deliveries = slices.Clone(a.Deliveries)
	for i := range a.Deliveries {
		d := &a.Deliveries[i]
		number(&d.Fence)
		at(&d.Deadline)
		stamp(&d.EnqueuedAt)
	}
	a.Entries = slices.Clone(a.Entries)
	for i := range a.Entries {
		x := &a.Entries[i]
		number(&x.Fence)
		at(&x.NotBefore, &x.Deadline)
		stamp(&x.EnqueuedAt)
		stamp(&x.FailedAt)
	}
	a.Applied = slices.Clone(a.Applied)
	for i := range a.Applied {
		a.Applied[i] = m.normalize(a.Applied[i])
	}
	return a
}

// observeRevision returns the highest revision seen. A result with a lower one
// will not match.
func (m *Model) observeRevision(revision uint64) uint64 {
	m.revision = max(m.revision, revision)
	return m.revision
}

// enqueue adds all the messages, or none and lists the duplicates.
func (m *Model) enqueue(st Step, got *Result) Result {
	before := m.Clone()
	var want Result
	var at []int
	for i, id := range st.IDs {
		x := message{id: id, notBefore: max(st.NotBefore, m.later(st.Delay)), enqueuedAt: m.Now, phase: pending}
		if i < len(st.Keys) {
			x.key = st.Keys[i]
		}
		gen := ""
		if i < len(got.Gens) {
			gen = got.Gens[i]
		}
		as, kept := m.enqueueOne(st.Queue, x, st.IfExists, gen)
		if as == nil {
			at = append(at, i)
			continue
		}
		want.Gens, want.Kept = append(want.Gens, as.gen), append(want.Kept, kept)
	}
	if at != nil {
		*m = *before
		want = refused(queue.ErrDuplicate)
		if len(st.IDs) > 1 {
			want.At = at
		}
		return want
	}
	if slices.Contains(want.Kept, false) {
		want.Revision = m.observeRevision(got.Revision)
	}
	return want
}

// enqueueOne returns the new or kept generation, or nil for a duplicate.
func (m *Model) enqueueOne(name string, x message, exists queue.IfExists, gen string) (as *message, kept bool) {
	q := m.queue(name)
	newest := q.find(x.id, true)
	if newest == nil {
		newest = q.find(x.id, false)
	}
	switch {
	case newest == nil:
	case exists == queue.Refuse:
		return nil, false
	case exists == queue.Keep:
		m.learn(newest, x.id, gen)
		return newest, true
	case newest.phase == pending: // Replace
		q.remove(newest)
		q.counters.Superseded++
	}
	m.learn(&x, x.id, gen)
	x.seq = q.next
	q.next++
	q.counters.Enqueued++
	q.live = append(q.live, x)
	return &x, false
}

// update applies all the changes in order, or none.
func (m *Model) update(st Step, got *Result) Result {
	before := m.Clone()
	var want Result
	for i, c := range st.Changes {
		var result Result
		if i < len(got.Applied) {
			result = got.Applied[i]
		}
		var out Result
		if c.Op == Cursor {
			m.queue(c.Queue).cursor = c.Cursor
		} else {
			out = m.apply(c, &result)
		}
		if out.Refused != "" {
			*m = *before
			out.At = []int{i}
			return out
		}
		want.Applied = append(want.Applied, out)
	}
	return want
}
