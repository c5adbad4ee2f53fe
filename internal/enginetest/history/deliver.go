package history

import (
	"cmp"
	"slices"

	"example.com/holdfast/queue"
)

// state returns the state of a live message.
func (m *Model) state(x *message) queue.State {
	switch {
	case x.phase == leased:
		return queue.Processing
	case m.behind(x) || m.waiting(x):
		return queue.Blocked
	case !m.due(x):
		return queue.Scheduled
	}
	for _, y := range m.sameKey(x) {
		if y.phase == leased || y.seq < x.seq && m.blocksKey(y) {
			return queue.Blocked
		}
	}
	return queue.Ready
}

// sameKey returns the other live messages with the key of x.
func (m *Model) sameKey(x *message) []*message {
	return m.all(func(y *message) bool {
		return y != x && y.key != "" && y.key == x.key && y.queue == x.queue && y.live()
	})
}

// keyLeased reports whether another message of the key of x is leased.
func (m *Model) keyLeased(x *message) bool {
	return slices.ContainsFunc(m.sameKey(x), func(y *message) bool { return y.phase == leased })
}

// behind reports whether an older generation of the ID of x is in flight.
func (m *Model) behind(x *message) bool {
	return x.phase == pending && m.inFlight(x.queue, x.id) != nil
}

// blocksKey reports whether the unleased message y blocks later ones of its key.
func (m *Model) blocksKey(y *message) bool {
	return y.attempts > 0 || m.due(y) && !m.behind(y) && !m.waiting(y)
}

func (m *Model) due(x *message) bool { return !m.lasts(x.notBefore) }

// next returns the message that a claim takes next, whatever the limits of the
// queue itself, or nil.
func (m *Model) next(name string) *message {
	if m.paused(name) {
		return nil
	}
	ready := slices.DeleteFunc(m.live(name), func(x *message) bool { return m.state(x) != queue.Ready || m.groupHolds(x) })
	if len(ready) == 0 {
		return nil
	}
	x := slices.MinFunc(ready, func(a, b *message) int {
		return cmp.Or(cmp.Compare(b.priority, a.priority), cmp.Compare(m.turn(a), m.turn(b)), cmp.Compare(a.seq, b.seq))
	})
	if x.priority > ready[0].priority {
		m.reach("priority: it overtakes an older message")
	} else if x != ready[0] {
		m.reach("group: its turn comes before an older message")
	}
	return x
}

// peek describes the next messages that claims would take.
func (m *Model) peek(st Step, got *Result) (list []Entry) {
	later := m.Clone()
	later.endLateBefore(st.Queue)
	for x := later.next(st.Queue); x != nil && len(list) < st.N; x = later.next(st.Queue) {
		seen := Result{Entries: []Entry{nth(got.Entries, len(list))}}
		list = append(list, later.entries(st, []*message{x}, &seen)...)
		later.take(x, Step{}, Delivered{})
	}
	return list
}

func (m *Model) claim(st Step, got *Result) (want Result) {
	m.endLateBefore(st.Queue)
	for i := range max(1, st.N) {
		x := m.next(st.Queue)
		if x == nil {
			break
		}
		if m.freeSlots(st.Queue) <= 0 {
			m.reach("limit: concurrency stops a claim")
			break
		}
		if m.freeRate(st.Queue) <= 0 {
			m.reach("limit: the rate stops a claim")
			break
		}
		want.Deliveries = append(want.Deliveries, m.take(x, st, nth(got.Deliveries, i)))
	}
	return want
}

func (m *Model) load(st Step, got *Result) Result {
	x := nth(m.selected(st.Queue, st.IDs[0], ""), 0)
	if x == nil || x.cancelling || x.phase != leased && m.late(x) {
		return refused(queue.ErrNotFound)
	}
	if m.waiting(x) {
		m.reach("flow: Load refuses a waiting parent")
		return refused(queue.ErrWaiting)
	}
	if _, ended := m.leaseEnded(x); x.phase == leased && !ended && (x.deadline != 0 || x.holder != "") {
		return refused(queue.ErrLeased)
	}
	if m.late(x) {
		return refused(queue.ErrNotFound)
	}
	if m.keyLeased(x) {
		return refused(queue.ErrLeased)
	}
	if m.freeSlots(st.Queue) <= 0 || m.freeRate(st.Queue) <= 0 {
		m.reach("limit: Load ignores it")
	}
	return Result{Deliveries: []Delivered{m.take(x, st, nth(got.Deliveries, 0))}}
}

// take leases x. It learns unknown parts of the receipt from got.
func (m *Model) take(x *message, st Step, got Delivered) Delivered {
	q := m.queue(x.queue)
	if x.phase == leased { // taken over
		why, ended := m.leaseEnded(x)
		if !ended {
			why = queue.ReapedByOperator
		}
		m.endAttempt(x, "reaped", reapErrors[why])
		x.expiries++
		q.counters.Reaped++
	}
	failures := x.attempts - x.uncounted - x.expiries - x.earlierFailures
	x.phase = leased
	x.attempts++
	x.claimedAt = m.Now
	x.notBefore = 0
	x.deadline = m.later(st.Lease)
	x.holder = st.Holder
	m.fence++
	x.fence = m.fence
	q.counters.Claimed++
	m.countClaim(x.queue)
	m.takeTurn(x)
	return Delivered{
		Receipt: m.receipt(x, got.Receipt), Content: x.content, Key: x.key, Group: x.group, Fence: x.fence,
		Deadline: x.deadline, EnqueuedAt: x.enqueuedAt, Error: x.lastError,
		Failures: failures, Expiries: x.expiries, UncountedExpiries: x.uncountedExpiries, Children: x.children,
		EarlierFailures: x.earlierFailures, Snoozes: x.snoozes,
	}
}

// receipt returns the expected receipt of x. It learns unknown parts from got.
func (m *Model) receipt(x *message, got string) string {
	r, err := queue.ParseReceipt(got)
	if err == nil {
		m.learn(x, r.ID, r.Generation)
		if m.store == "" {
			m.store = r.Store
		}
	}
	return queue.Receipt{Store: m.store, Queue: x.queue, ID: x.id, Generation: x.gen, Nonce: r.Nonce, Attempt: x.attempts}.String()
}

func (m *Model) runNow(st Step) Result {
	selected := m.selected(st.Queue, st.IDs[0], st.Gen)
	if selected == nil {
		return refused(queue.ErrNotFound)
	}
	for _, x := range selected {
		if !m.due(x) {
			m.reach("run now: a delay ends")
			x.notBefore = m.Now
			x.hurried = true
		}
	}
	return Result{}
}
