package history

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"example.com/holdfast/queue"
)

// byReceipt returns the message that a valid receipt refers to, or a refusal.
func (m *Model) byReceipt(text string) (q *queueState, x *message, refusal Result) {
	r, _ := queue.ParseReceipt(text) // Perform has validated it
	q = m.queue(r.Queue)
	for i := range q.live {
		x := &q.live[i]
		switch {
		case x.gen != r.Generation || x.id != r.ID:
			continue
		case x.attempts == r.Attempt && (x.phase == leased || x.phase == reaped):
			return q, x, Result{}
		}
		refusal = refused(queue.ErrStale)
		refusal.Current = x.attempts
		return nil, nil, refusal
	}
	return nil, nil, refused(queue.ErrGone)
}

// settle applies any step with a receipt except Reap.
func (m *Model) settle(st Step, got *Result) (want Result) {
	q, x, refusal := m.byReceipt(st.Receipt)
	if x == nil {
		return refusal
	}
	r, _ := queue.ParseReceipt(st.Receipt) // Perform has validated it
	// A valid receipt cancels the expiry that a reap counted.
	counted := x.expiries
	if x.phase == reaped {
		counted--
	}
	switch st.Op {
	case Ack:
		q.remove(x)
		q.counters.Completed++
	case Release:
		x.phase, x.expiries, x.notBefore = released, counted, m.later(st.Delay)
		x.uncounted++
		q.counters.Released++
	case Retry:
		x.expiries = counted
		if st.Cause != "" {
			x.lastError = st.Cause
		}
		if x.attempts-x.uncounted-x.expiries >= orElse(st.Most, queue.DefaultMaxFailures) {
			want.Failed = m.fail(q, x, r.Queue, got.Failed)
			return want
		}
		x.phase, x.notBefore = retried, m.later(st.Delay)
		q.counters.Retried++
		want.Until = x.notBefore
	case Extend:
		if x.phase == reaped && q.keyLeased(x) {
			refusal = refused(queue.ErrStale)
			refusal.Current = x.attempts
			return refusal
		}
		if x.phase == reaped && slices.Contains(m.dead, x.holder) {
			x.holder = ""
		}
		x.phase, x.expiries, x.deadline = leased, counted, m.later(st.Lease)
		want.Until = x.deadline
	case Fail:
		name := st.As
		if name == "" {
			name = x.id
		}
		if _, taken := m.failedAt(q.namespace, name); taken {
			return refused(queue.ErrFailedExists)
		}
		if st.Cause != "" {
			x.lastError = st.Cause
		}
		m.failAs(q, x, r.Queue, name)
		want.Failed = name
	case ReplacePayload:
		x.version = st.Version
	}
	return want
}

func orElse(n, zero uint64) uint64 {
	if n == 0 {
		return zero
	}
	return n
}

// leaseEnded reports whether a lease has ended, and why.
func (m *Model) leaseEnded(x *message) (queue.ReapCause, bool) {
	switch {
	case x.phase != leased:
		return "", false
	case x.deadline != 0 && m.past(x.deadline):
		return queue.ByDeadline, true
	}
	return queue.ByWorkerDeath, x.holder != "" && slices.Contains(m.dead, x.holder)
}

func (m *Model) reap(st Step, got *Result) (want Result) {
	if st.Receipt != "" {
		_, x, refusal := m.byReceipt(st.Receipt)
		switch {
		case x == nil:
			return refusal
		case x.phase == reaped:
			refusal = refused(queue.ErrStale)
			refusal.Current = x.attempts
			return refusal
		}
		r, _ := queue.ParseReceipt(st.Receipt) // Perform has validated it
		return Result{Reaped: []Reaped{m.expire(r.Queue, x.seq, queue.ByOperator, st, got, 0)}}
	}
	names := st.Queues
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(m.queues))
	}
	limit := int(orElse(uint64(st.N), queue.DefaultReapLimit))
	for _, name := range names {
		for _, x := range slices.Clone(m.queue(name).live) {
			if why, ended := m.leaseEnded(&x); ended && len(want.Reaped) < limit {
				want.Reaped = append(want.Reaped, m.expire(name, x.seq, why, st, got, len(want.Reaped)))
			}
		}
	}
	return want
}

// expire reaps one lease as entry i of the result.
func (m *Model) expire(name string, seq int, why queue.ReapCause, st Step, got *Result, i int) Reaped {
	q := m.queue(name)
	x := &q.live[slices.IndexFunc(q.live, func(y message) bool { return y.seq == seq })]
	x.expiries++
	x.phase = reaped
	if why == queue.ByWorkerDeath {
		x.holder = ""
	}
	q.counters.Reaped++
	out := Reaped{Queue: name, ID: x.id, Attempt: x.attempts, Cause: why, Expiries: x.expiries}
	if x.expiries >= orElse(st.Most, queue.DefaultMaxExpiries) {
		text := fmt.Sprintf("lease expired %d times", x.expiries)
		if x.lastError != "" {
			text += "; last error: " + x.lastError
		}
		x.lastError = text
		reported := ""
		if i < len(got.Reaped) {
			reported = got.Reaped[i].Failed
		}
		out.Failed = m.fail(q, x, name, reported)
	}
	return out
}

// fail fails x under its ID or, if that is taken, ID~generation.
func (m *Model) fail(q *queueState, x *message, name, reported string) string {
	as := x.id
	if _, taken := m.failedAt(q.namespace, as); taken {
		_, gen, _ := strings.Cut(reported, "~")
		m.learn(x, x.id, gen)
		as += "~" + x.gen
	}
	m.failAs(q, x, name, as)
	return as
}

func (m *Model) failAs(q *queueState, x *message, name, as string) {
	i, _ := m.failedAt(q.namespace, as)
	g := failed{namespace: q.namespace, name: as, queue: name, message: *x, at: m.Now}
	m.failed = slices.Insert(m.failed, i, g)
	q.counters.Failed++
	q.remove(x)
}

// removeFailed applies a Reprocess or Purge.
func (m *Model) removeFailed(st Step) Result {
	i, found := m.failedAt(st.Space, st.IDs[0])
	if !found {
		return refused(queue.ErrNotFailed)
	}
	g := m.failed[i]
	q := m.queue(g.queue)
	if st.Op == Purge {
		q.counters.Purged++
	} else {
		if q.find(g.id, false) != nil {
			return refused(queue.ErrInFlight)
		}
		x := g.message
		x.phase, x.notBefore, x.uncounted, x.expiries = reprocessed, 0, x.attempts, 0
		q.insert(x)
		q.counters.Reprocessed++
	}
	m.failed = slices.Delete(m.failed, i, i+1)
	return Result{}
}

func (m *Model) clear(st Step) Result {
	q := m.queue(st.Queue)
	n := len(q.live)
	q.live = slices.DeleteFunc(q.live, func(x message) bool { return st.Leased || x.phase != leased })
	cleared := uint64(n - len(q.live))
	q.counters.Cleared += cleared
	return Result{Count: cleared}
}

func (m *Model) deleteQueue(name string) Result {
	n := len(m.queue(name).live) + len(m.failed)
	delete(m.queues, name)
	m.failed = slices.DeleteFunc(m.failed, func(f failed) bool { return f.queue == name })
	return Result{Count: uint64(n - len(m.failed))}
}
