package history

import (
	"slices"

	"example.com/holdfast/queue"
)

// states returns the state of each live message.
func (m *Model) states(q *queueState) []queue.State {
	out := make([]queue.State, len(q.live))
	for i := range q.live {
		out[i] = m.state(q, i)
	}
	return out
}

func (m *Model) state(q *queueState, i int) queue.State {
	x := q.live[i]
	switch {
	case x.phase == leased:
		return queue.Processing
	case q.behind(x):
		return queue.Blocked
	case !m.due(x):
		return queue.Scheduled
	case x.key == "":
		return queue.Ready
	}
	for j, y := range q.live {
		if y.key == x.key && (y.phase == leased || j < i && m.blocksKey(q, y)) {
			return queue.Blocked
		}
	}
	return queue.Ready
}

// behind reports whether an older generation of the ID of x is in flight.
func (q *queueState) behind(x message) bool { return x.phase == pending && q.find(x.id, false) != nil }

// blocksKey reports whether the unleased message y blocks later ones of its key.
func (m *Model) blocksKey(q *queueState, y message) bool {
	return y.phase != pending || m.due(y) && !q.behind(y)
}

func (m *Model) due(x message) bool { return x.notBefore == 0 || m.past(x.notBefore) }

// ready returns the sequence numbers of the claimable messages in claim order.
func (m *Model) ready(q *queueState, fair bool) []int {
	if q.paused {
		return nil
	}
	byKey := map[string][]int{}
	var keys []string // sorted, with the empty key last
	var order []int
	for i, state := range m.states(q) {
		if state == queue.Ready {
			x := q.live[i]
			order = append(order, x.seq)
			byKey[x.key] = append(byKey[x.key], x.seq)
			keys = append(keys, x.key)
		}
	}
	if !fair {
		return order
	}
	n := len(order)
	slices.Sort(keys)
	keys = slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return key == "" })
	turn := 0
	for turn < len(keys) && q.turn != "" && keys[turn] <= q.turn {
		turn++
	}
	keys = append(keys, "")
	for order = nil; len(order) < n; turn++ {
		key := keys[turn%len(keys)]
		if mine := byKey[key]; len(mine) > 0 {
			order = append(order, mine[0])
			byKey[key] = mine[1:]
		}
	}
	return order
}

func (m *Model) claim(st Step, got *Result) (want Result) {
	q := m.queue(st.Queue)
	for i, seq := range m.ready(q, st.Fair) {
		if i == max(1, st.N) {
			break
		}
		x := &q.live[slices.IndexFunc(q.live, func(y message) bool { return y.seq == seq })]
		if st.Fair {
			q.turn = x.key
		}
		want.Deliveries = append(want.Deliveries, m.take(q, x, st, got, i))
	}
	return want
}

func (m *Model) load(st Step, got *Result) (want Result) {
	q := m.queue(st.Queue)
	x := q.find(st.IDs[0], false)
	if x == nil {
		x = q.find(st.IDs[0], true)
	}
	if x == nil {
		return refused(queue.ErrNotFound)
	}
	if _, ended := m.leaseEnded(x); x.phase == leased && !ended && (x.deadline != 0 || x.holder != "") {
		return refused(queue.ErrLeased)
	}
	if q.keyLeased(x) {
		return refused(queue.ErrLeased)
	}
	want.Deliveries = []Delivered{m.take(q, x, st, got, 0)}
	return want
}

// keyLeased reports whether another message of the key of x is leased.
func (q *queueState) keyLeased(x *message) bool {
	return slices.ContainsFunc(q.live, func(y message) bool {
		return y.seq != x.seq && y.key == x.key && y.key != "" && y.phase == leased
	})
}

// take leases x as delivery i of the result.
func (m *Model) take(q *queueState, x *message, st Step, got *Result, i int) Delivered {
	if x.phase == leased { // taken over
		x.expiries++
		q.counters.Reaped++
	}
	failures := x.attempts - x.uncounted - x.expiries
	x.phase = leased
	x.attempts++
	x.notBefore = 0
	x.deadline, x.holder = m.later(st.Lease), st.Holder
	m.fence++
	x.fence = m.fence
	q.counters.Claimed++
	receipt := ""
	if i < len(got.Deliveries) {
		receipt = got.Deliveries[i].Receipt
	}
	return Delivered{
		Receipt: m.receipt(st.Queue, x, receipt), Version: x.version, Key: x.key, Fence: x.fence,
		Deadline: x.deadline, EnqueuedAt: x.enqueuedAt, LastError: x.lastError,
		Failures: failures, Expiries: x.expiries,
	}
}

// receipt returns the expected receipt of x. It learns unknown parts from got.
func (m *Model) receipt(name string, x *message, got string) string {
	r, err := queue.ParseReceipt(got)
	if err == nil {
		m.learn(x, r.ID, r.Generation)
		if m.store == "" {
			m.store = r.Store
		}
	}
	return queue.Receipt{Store: m.store, Queue: name, ID: x.id, Generation: x.gen, Nonce: r.Nonce, Attempt: x.attempts}.String()
}
