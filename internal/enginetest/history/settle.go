package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// byReceipt returns the message that a valid receipt refers to, or a refusal.
func (m *Model) byReceipt(text string) (*message, Result) {
	r, _ := queue.ParseReceipt(text) // Perform has validated it
	x := nth(m.selected(r.Queue, r.ID, r.Generation), 0)
	switch {
	case x == nil:
		return nil, refused(queue.ErrGone)
	case x.attempts != r.Attempt || x.phase != leased && x.phase != reaped:
		return nil, stale(x)
	}
	return x, Result{}
}

func stale(x *message) Result { return Result{Refused: queue.ErrStale.Error(), Current: x.attempts} }

// snooze counts a snooze, and moves x to the back if it keeps snoozing.
func (m *Model) snooze(x *message) {
	x.snoozes++
	if x.snoozes == 1 || x.key != "" || len(m.selected(x.queue, x.id, "")) > 1 {
		return
	}
	m.reach("snooze: a repeated one moves the message to the back")
	old := x.place
	q := m.queue(x.queue)
	x.seq = q.next
	q.next++
	for _, y := range m.messages {
		if y.parent == old {
			y.parent = x.place
		}
	}
	for i, s := range m.schedules {
		if s.previous == old {
			m.schedules[i].previous = x.place
		}
	}
	slices.SortFunc(m.messages, func(a, b *message) int { return a.compare(b.place) })
}

// settle applies any step with a receipt except Reap.
func (m *Model) settle(st Step, got *Result) (want Result) {
	x, refusal := m.byReceipt(st.Receipt)
	if x == nil {
		return refusal
	}
	if x.cancelling && (st.Op == Release || st.Op == Retry || st.Op == Fail) {
		m.reach("cancel: a settlement ends a marked message")
		m.end(x, cancelled)
		m.endAttempt(x, "cancelled", st.Error)
		return Result{Cancelled: st.Op == Retry}
	}
	q := m.queue(x.queue)
	// A valid receipt cancels the expiry that a reap counted.
	counted := x.expiries
	if x.phase == reaped {
		counted--
	}
	switch st.Op {
	case Ack:
		if x.cancelling {
			m.reach("cancel: an ack completes a marked message")
		}
		x.result = ackResult(st)
		x.expiries = counted
		m.endAttempt(x, "completed", "")
		m.end(x, completed)
	case Release:
		x.phase = released
		x.sleeps = st.Sleep
		x.expiries = counted
		x.notBefore = m.later(st.Delay)
		if st.Unhandled {
			x.phase = unhandled
		}
		if st.Delay > 0 && !st.Unhandled {
			m.endAttempt(x, releasedWithDelay, st.Error)
		} else {
			m.endAttempt(x, string(x.phase), st.Error)
		}
		x.uncounted++
		if st.Snooze {
			m.snooze(x)
		}
		q.counters.Released++
		m.endIfLate(x)
	case Retry:
		x.expiries = counted
		x.lastError = cmp.Or(st.Error, x.lastError)
		limit := cmp.Or(st.Most, rules.DefaultMaxFailures)
		total := x.attempts - x.uncounted - x.expiries
		since := total - x.earlierFailures
		if since >= limit || total >= 100*limit {
			if since < limit {
				x.lastError = overTotal("failed", total, "MaxFailures") + lastErrorOf(x)
			}
			m.endAttempt(x, "failed", st.Error)
			want.Failed = m.fail(x, got.Failed)
			return want
		}
		m.endAttempt(x, "retried", st.Error)
		x.phase = retried
		x.notBefore = m.later(st.Delay)
		q.counters.Retried++
		want.Expired = m.endIfLate(x)
		if !want.Expired {
			want.Until = x.notBefore
		}
	case Extend:
		if x.phase == reaped && m.keyLeased(x) {
			return stale(x)
		}
		if x.phase == reaped && m.freeSlots(x.queue) <= 0 {
			m.reach("limit: concurrency stops the extension of a reaped lease")
			return stale(x)
		}
		if x.phase == reaped && m.groupBusy(x.queue, x.group) {
			m.reach("group: concurrency stops the extension of a reaped lease")
			return stale(x)
		}
		if x.phase == reaped && slices.Contains(m.dead, x.holder) {
			x.holder = ""
		}
		x.phase = leased
		x.expiries = counted
		x.deadline = m.later(st.Lease)
		want.Until = x.deadline
	case Fail:
		name := cmp.Or(st.As, x.id)
		if m.failedAs(q.namespace, name) != nil {
			return refused(queue.ErrFailedExists)
		}
		x.lastError = cmp.Or(st.Error, x.lastError)
		x.namespace = q.namespace
		x.as = name
		m.endAttempt(x, "failed", st.Error)
		m.end(x, failed)
		want.Failed = name
	case Migrate:
		// The step is the commit. The model does not know when the payload was
		// read, so any earlier migration may have come between the two.
		if got.Refused == queue.ErrMigrated.Error() && x.content.Version != 0 {
			return refused(queue.ErrMigrated)
		}
		want.Replaced = Content{Version: x.content.Version, Source: x.content.Source}
		x.content = Content{Version: st.Version, Checkpoint: x.content.Checkpoint}
	case SaveCheckpoint:
		if x.content.Checkpoint == checkpointOf(st) {
			m.reach("checkpoint: the same bytes are no change")
			break
		}
		x.content.Checkpoint = checkpointOf(st)
		x.uncountedExpiries = counted
		x.earlierFailures = x.attempts - 1 - x.uncounted - counted
		x.snoozes = 0
		x.notAfter = 0
	}
	return want
}

// leaseEnded reports whether a lease has ended, and why.
func (m *Model) leaseEnded(x *message) (queue.ReapCause, bool) {
	switch {
	case x.phase != leased:
		return "", false
	case x.deadline != 0 && m.past(x.deadline):
		return queue.ReapedByDeadline, true
	}
	return queue.ReapedByWorkerDeath, x.holder != "" && slices.Contains(m.dead, x.holder)
}

// reap applies the first commit of a Reap.
func (m *Model) reap(st Step, got *Result) (want Result) {
	if st.Receipt != "" {
		x, refusal := m.byReceipt(st.Receipt)
		switch {
		case x == nil:
			return refusal
		case x.phase == reaped:
			return stale(x)
		}
		return Result{Reaped: []Reaped{m.expire(x, queue.ReapedByOperator, st, nth(got.Reaped, 0))}}
	}
	names := st.Queues
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(m.queues))
	}
	for _, name := range names {
		for _, x := range m.live(name) {
			if why, ended := m.leaseEnded(x); ended && len(want.Reaped) < cmp.Or(st.N, rules.DefaultReapLimit) {
				want.Reaped = append(want.Reaped, m.expire(x, why, st, nth(got.Reaped, len(want.Reaped))))
			}
		}
	}
	return want
}

// expire reaps one lease. It learns an unknown generation from got.
func (m *Model) expire(x *message, why queue.ReapCause, st Step, got Reaped) Reaped {
	x.expiries++
	if !x.cancelling {
		m.endAttempt(x, "reaped", reapErrors[why])
		x.phase = reaped
	}
	if why == queue.ReapedByWorkerDeath {
		x.holder = ""
	}
	m.queue(x.queue).counters.Reaped++
	out := Reaped{Queue: x.queue, ID: x.id, Attempt: x.attempts, Cause: why, Expiries: x.expiries, Cancelled: x.cancelling}
	limit := cmp.Or(st.Most, rules.DefaultMaxExpiries)
	since := x.expiries - x.uncountedExpiries
	switch {
	case x.cancelling:
		m.reach("cancel: a reap ends a marked message")
		x.expiries-- // the retained message does not count it
		m.end(x, cancelled)
		m.endAttempt(x, "cancelled", reapErrors[why])
	case since >= limit || x.expiries >= 100*limit:
		text := fmt.Sprintf("lease expired %d times", x.expiries)
		if since < limit {
			text = overTotal("lease expired", x.expiries, "MaxExpiries")
		} else if since < x.expiries {
			text += fmt.Sprintf(", %d of them since the checkpoint last changed", since)
		}
		x.lastError = text + lastErrorOf(x)
		out.Failed = m.fail(x, got.Failed)
	case x.expiries >= limit:
		m.reach("checkpoint: a change keeps the message from failing")
	}
	return out
}

// overTotal begins the error of a message that has reached 100 times a limit.
func overTotal(what string, total uint64, option string) string {
	return fmt.Sprintf("%s %d times in total; even with progress, the limit is 100 times %s", what, total, option)
}

// lastErrorOf ends the error of a message that a limit has failed.
func lastErrorOf(x *message) string {
	if x.lastError == "" {
		return ""
	}
	return "; last error: " + x.lastError
}
