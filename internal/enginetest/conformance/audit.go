package conformance

import (
	"cmp"
	"slices"
	"strings"

	"example.com/holdfast/queue"
)

// audit checks the invariants of an idle store.
func (s *fixture) audit() {
	s.Helper()
	if s.closed || s.Failed() {
		return
	}
	v := s.snapshot()
	seen := map[string]bool{} // generations
	fences := map[uint64]bool{}
	for name, es := range v.live {
		s.auditQueue(name, v, es)
		for _, e := range es {
			if seen[e.Generation] || e.Fence != 0 && fences[e.Fence] {
				s.Errorf("generation or fence is not unique: %s", entryLine(e))
			}
			seen[e.Generation] = true
			fences[e.Fence] = true
		}
	}
	failed := map[string]uint64{} // by queue of origin
	for space, es := range v.failed {
		if !slices.IsSortedFunc(es, func(a, b queue.Entry) int { return strings.Compare(a.FailedName, b.FailedName) }) {
			s.Errorf("List in namespace %q is not sorted by failed name", space)
		}
		for _, e := range es {
			failed[e.Queue]++
			if e.State != queue.Failed || e.Namespace != space || e.FailedName == "" || e.FailedAt.IsZero() ||
				e.Receipt != (queue.Receipt{}) || !e.Deadline.IsZero() || !e.NotBefore.IsZero() {
				s.Errorf("List in namespace %q returned an inconsistent entry: %s", space, entryLine(e))
			}
			if seen[e.Generation] {
				s.Errorf("generation is not unique: %s", entryLine(e))
			}
			seen[e.Generation] = true
		}
	}
	for name, g := range v.status.Queues {
		if c := g.Counters; g.Failed != failed[name] || c.Failed-c.Reprocessed-c.Purged != g.Failed {
			s.Errorf("queue %s: List returned %d messages, but Status reports %+v", name, failed[name], g)
		}
	}
}

// auditQueue compares the entries, the gauges and the counters of one queue.
func (s *fixture) auditQueue(name string, v snapshot, es []queue.Entry) {
	s.Helper()
	var due []queue.Entry
	got := v.status.Queues[name]
	n := queue.QueueStatus{}
	for i, e := range es {
		if want := s.stateOf(e, es); e.State != want {
			s.Errorf("queue %s: want state %s for %s", name, want, entryLine(e))
		}
		if i > 0 && es[i-1].Seq >= e.Seq {
			s.Errorf("queue %s: sequence %d is listed after %d", name, e.Seq, es[i-1].Seq)
		}
		switch e.State {
		case queue.Processing:
			n.Processing++
		case queue.Ready:
			n.Ready++
			due = append(due, e)
		case queue.Scheduled:
			n.Scheduled++
		case queue.Blocked:
			n.Blocked++
		}
		if waitsForChildren(e) {
			n.Waiting++
		}
		if e.Overdue {
			n.Overdue++
		}
		s.auditEntry(name, e)
	}
	n.Pending = n.Ready + n.Scheduled + n.Blocked
	n.Failed = got.Failed
	n.Paused = got.Paused
	n.PausedUntil = got.PausedUntil
	n.FailedNamespace = got.FailedNamespace
	n.Counters = got.Counters
	periodic, err := s.Store.ListPeriodic(s.ctx, name)
	s.must(err)
	n.Settings = got.Settings
	n.Periodic = uint64(len(periodic))
	if got != n {
		s.Errorf("queue %s: the status is %+v, but the listing has %+v", name, got, n)
	}
	if c := got.Counters; c.Enqueued+c.Reprocessed-c.Superseded-c.Completed-c.Failed-c.Cleared-c.Cancelled-c.Expired != got.Unacked() {
		s.Errorf("queue %s: the counters do not add up to %d unacked: %+v", name, got.Unacked(), c)
	}
	late := func(e queue.Entry) bool { return !e.NotAfter.IsZero() && !e.NotAfter.After(s.Now()) }
	if s.auditGroups(name, es) || slices.ContainsFunc(es, late) {
		return // Peek depends on the turns, or on what expires first
	}
	if got.Paused {
		due = nil
	}
	slices.SortStableFunc(due, func(a, b queue.Entry) int { return cmp.Compare(b.Priority, a.Priority) })
	if next := idsOf(v.next[name]); next != idsOf(due) {
		s.Errorf("queue %s: Peek returned %q, want the ready messages %q", name, next, idsOf(due))
	}
}

// auditEntry checks the fields of one live entry.
func (s *fixture) auditEntry(name string, e queue.Entry) {
	s.Helper()
	leased := e.State == queue.Processing
	receipt := queue.Receipt{Store: e.Receipt.Store, Queue: e.Queue, ID: e.ID, Generation: e.Generation, Attempt: e.Attempts, Nonce: e.Receipt.Nonce}
	over := leased && !e.Deadline.IsZero() && !s.Now().Before(e.Deadline)
	ended := e.Attempts
	if leased && ended > 0 {
		ended--
	}
	switch {
	case e.Queue != name, e.Generation == "", e.EnqueuedAt.IsZero(), e.PayloadBytes < 1,
		e.Payload != nil && int64(len(e.Payload)) != e.PayloadBytes:
		s.Errorf("queue %s: got an inconsistent entry: %s", name, entryLine(e))
	case leased && (e.Receipt != receipt || e.Receipt.Store == "" || e.Attempts == 0 || e.Fence == 0 || e.Returned != ""),
		!leased && (e.Receipt != queue.Receipt{} || !e.Deadline.IsZero() || e.Fence != 0 || e.Label != "" || e.Progress != nil):
		s.Errorf("lease fields must be set exactly while processing: %s", entryLine(e))
	case e.Overdue != over:
		s.Errorf("overdue must be %v: %s", over, entryLine(e))
	case e.Uncounted > ended || e.Expiries > ended-e.Uncounted:
		s.Errorf("uncounted attempts and expiries exceed the finished attempts: %s", entryLine(e))
	case e.FailedName != "" || e.Namespace != "" || !e.FailedAt.IsZero():
		s.Errorf("a pending or processing message has the fields of a failed one: %s", entryLine(e))
	case !slices.Contains([]queue.ReturnReason{"", "reaped", "retried", "released", "unhandled", "reprocessed"}, e.Returned):
		s.Errorf("unknown value of Returned: %s", entryLine(e))
	}
}

// stateOf derives the expected state of e from its queue's live messages.
func (s *fixture) stateOf(e queue.Entry, es []queue.Entry) queue.State {
	switch {
	case e.Receipt.Attempt > 0:
		return queue.Processing
	case behind(e, es), waitsForChildren(e):
		return queue.Blocked
	case e.NotBefore.After(s.Now()):
		return queue.Scheduled
	case e.Key != "" && slices.ContainsFunc(es, func(x queue.Entry) bool { return x.Key == e.Key && s.holdsKey(x, e, es) }):
		return queue.Blocked
	}
	return queue.Ready
}

func waitsForChildren(e queue.Entry) bool { return e.LiveChildren > 0 && e.Attempts == 0 }

// behind reports whether e has an older live generation.
func behind(e queue.Entry, es []queue.Entry) bool {
	return slices.ContainsFunc(es, func(x queue.Entry) bool { return x.ID == e.ID && x.Seq < e.Seq })
}

// holdsKey reports whether x blocks e, given that they have the same key.
func (s *fixture) holdsKey(x, e queue.Entry, es []queue.Entry) bool {
	if x.Receipt.Attempt > 0 {
		return true
	}
	return x.Seq < e.Seq && !behind(x, es) && !waitsForChildren(x) && (x.Returned != "" || !x.NotBefore.After(s.Now()))
}
