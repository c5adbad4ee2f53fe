package history

import (
	"maps"
	"reflect"
	"slices"
)

// Apply runs a step on the model, returns the expected result and reports
// whether got matches it. Generations and revisions are taken from got, which
// is nil if the result is unknown. After a mismatch the model must be
// discarded.
func (m *Model) Apply(st Step, got *Result) (want Result, ok bool) {
	want, ok = m.commit(st, got)
	for _, op := range furtherCommits(st, want) {
		m.commit(Step{Op: op}, nil)
	}
	return want, ok
}

// sweep is the Step.Op of the commit that ends late messages and cancels the
// descendants of cancelled parents. No call consists of it alone.
const sweep = "sweep"

// furtherCommits returns what a call does after the commit that has its result.
func furtherCommits(st Step, a Result) []string {
	switch {
	case a.Refused != "":
		return nil
	case st.Op == Reap && st.Receipt == "":
		return []string{FirePeriodic, sweep}
	case st.Op == Cancel:
		return []string{sweep}
	}
	return nil
}

// commit is like Apply, but leaves out the further commits.
func (m *Model) commit(st Step, got *Result) (want Result, ok bool) {
	if m.claimFiresTicks(st) {
		m.fireTicks()
	}
	if got == nil {
		return m.apply(st, &Result{}), true
	}
	want = m.apply(st, got)
	return want, reflect.DeepEqual(m.normalize(want), m.normalize(*got))
}

// apply makes one call or one change of an update.
func (m *Model) apply(st Step, got *Result) Result {
	defer m.forget()
	switch st.Op {
	case Enqueue:
		return m.enqueue(st, got)
	case EnqueueFlow:
		return m.enqueueFlow(st, got)
	case Claim:
		return m.claim(st, got)
	case Load:
		return m.load(st, got)
	case Ack, Release, Retry, Extend, Fail, Migrate, SaveCheckpoint:
		return m.settle(st, got)
	case Reap:
		return m.reap(st, got)
	case Cancel:
		return m.cancel(st)
	case sweep:
		m.endLate()
		m.sweep("")
	case RunNow:
		return m.runNow(st)
	case FreeUnique:
		return m.freeUnique(st)
	case Reprocess, Purge:
		return m.removeFailed(st)
	case Clear:
		return m.clear(st.Queue, st.Leased)
	case DeleteQueue:
		return m.deleteQueue(st.Queue)
	case Pause, Resume:
		if st.Group != "" {
			m.pauseGroup(st)
		} else if st.Op == Pause {
			m.pause(st)
		} else {
			m.queue(st.Queue).paused = false
			m.queue(st.Queue).pausedUntil = 0
		}
	case Namespace:
		m.queue(st.Queue).namespace = st.Space
	case Configure:
		m.configure(st)
	case SetPeriodic:
		return m.setPeriodic(st)
	case RunPeriodic:
		return m.runPeriodic(st, got)
	case DeletePeriodic:
		return m.deletePeriodic(st)
	case FirePeriodic:
		m.fireTicks()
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
		at(&x.NotBefore, &x.NotAfter, &x.Deadline)
		stamp(&x.EnqueuedAt)
		stamp(&x.EndedAt)
		x.History = append([]Attempt(nil), x.History...)
		for j := range x.History {
			stamp(&x.History[j].StartedAt)
			stamp(&x.History[j].Millis)
		}
	}
	a.Gauges = maps.Clone(a.Gauges)
	for name, g := range a.Gauges {
		g.PausedUntil = g.PausedUntil.UTC() // a recorded history loses the zone
		a.Gauges[name] = g
	}
	a.Outcomes = slices.Clone(a.Outcomes)
	for i := range a.Outcomes {
		stamp(&a.Outcomes[i].EndedAt)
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

// update applies all the changes in order, or none.
func (m *Model) update(st Step, got *Result) Result {
	before := m.Clone()
	m.reached = nil // a change may be rolled back
	m.uncapped = slices.ContainsFunc(st.Changes, func(c Step) bool { return c.Op == Ack })
	var want Result
	for i, c := range st.Changes {
		var out Result
		if c.Op == Ack {
			m.acked, _ = m.byReceipt(c.Receipt)
		}
		if c.Op == Cursor {
			m.queue(c.Queue).cursor = c.Cursor
		} else {
			out = m.apply(c, new(nth(got.Applied, i)))
		}
		if out.Refused != "" {
			*m = *before
			return Result{Refused: out.Refused, At: []int{i}, Current: out.Current}
		}
		want.Applied = append(want.Applied, out)
	}
	m.reached = before.reached
	m.uncapped = false
	m.acked = nil
	return want
}
