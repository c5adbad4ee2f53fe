package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// A Model is a sequential implementation of the contract. The zero value is an
// empty store.
type Model struct {
	// RealClock is for a store on the real clock. Nothing becomes due, and times
	// are compared only as set or unset.
	RealClock bool

	// Shared is for a store whose other queues are in use. Fences and revisions
	// are not compared.
	Shared bool

	Now int64 // Unix milliseconds

	store    string // store ID, learned from the first receipt
	revision uint64 // highest seen
	fence    uint64 // claims so far
	queues   map[string]*queueState
	failed   []failed // by namespace and name
	dead     []string // holders
	gens     []string // all generations seen
}

type queueState struct {
	live      []message // sorted by seq
	next      int       // sequence
	counters  queue.Counters
	paused    bool
	namespace string // failed namespace
	turn      string // key served last under fair rotation
	cursor    string
}

// A message is one generation.
type message struct {
	id, gen, key string // gen is empty until a result shows it
	seq          int
	enqueuedAt   int64
	notBefore    int64 // 0: none
	version      int   // of the payload
	phase        phase

	attempts, uncounted, expiries uint64
	lastError                     string

	// Of the last claim.
	deadline int64  // 0: none
	holder   string // empty: none
	fence    uint64
}

// phase is a message's latest transition. Only pending means never claimed.
type phase string

const (
	pending     phase = "pending"
	leased      phase = "leased"
	reaped      phase = "reaped"
	retried     phase = "retried"
	released    phase = "released"
	reprocessed phase = "reprocessed"
)

// failed is a failed message.
type failed struct {
	namespace, name, queue string
	message
	at int64
}

// Clone returns an independent copy.
func (m *Model) Clone() *Model {
	c := *m
	c.queues = maps.Clone(m.queues)
	for name, q := range c.queues {
		own := *q
		own.live = slices.Clone(q.live)
		c.queues[name] = &own
	}
	c.failed = slices.Clone(m.failed)
	c.dead, c.gens = slices.Clip(m.dead), slices.Clip(m.gens)
	return &c
}

// String describes the state. The checker compares models by this text.
func (m *Model) String() string {
	var b strings.Builder
	fmt.Fprintln(&b, m.Now, m.revision, m.fence, m.dead, len(m.gens))
	for _, name := range slices.Sorted(maps.Keys(m.queues)) {
		if text := fmt.Sprintf("%+v", *m.queues[name]); text != emptyQueue {
			fmt.Fprintf(&b, "%s: %s\n", name, text)
		}
	}
	for _, g := range m.failed {
		fmt.Fprintf(&b, "%+v\n", g)
	}
	return b.String()
}

var emptyQueue = fmt.Sprintf("%+v", queueState{})

// queue returns the named queue, creating it if necessary.
func (m *Model) queue(name string) *queueState {
	q := m.queues[name]
	if q == nil {
		if m.queues == nil {
			m.queues = map[string]*queueState{}
		}
		q = &queueState{}
		m.queues[name] = q
	}
	return q
}

// find returns the never-claimed generation of an ID if waits is set, and
// otherwise the claimed one.
func (q *queueState) find(id string, waits bool) *message {
	for i := range q.live {
		if x := &q.live[i]; x.id == id && (x.phase == pending) == waits {
			return x
		}
	}
	return nil
}

func (q *queueState) remove(x *message) {
	seq := x.seq
	q.live = slices.DeleteFunc(q.live, func(y message) bool { return y.seq == seq })
}

func (q *queueState) insert(x message) {
	i, _ := slices.BinarySearchFunc(q.live, x.seq, func(y message, seq int) int { return cmp.Compare(y.seq, seq) })
	q.live = slices.Insert(q.live, i, x)
}

// failedAt searches m.failed like slices.BinarySearch.
func (m *Model) failedAt(namespace, name string) (int, bool) {
	return slices.BinarySearchFunc(m.failed, [2]string{namespace, name}, func(f failed, at [2]string) int {
		return cmp.Or(cmp.Compare(f.namespace, at[0]), cmp.Compare(f.name, at[1]))
	})
}

// learn sets the generation of x if it is still unknown. It ignores a
// generation that was seen before, so that reuse causes a mismatch.
func (m *Model) learn(x *message, id, gen string) {
	if x.gen == "" && x.id == id && gen != "" && !slices.Contains(m.gens, gen) {
		x.gen = gen
		m.gens = append(m.gens, gen)
	}
}

// later returns now + d, or 0 if d is 0.
func (m *Model) later(d time.Duration) int64 {
	if d == 0 {
		return 0
	}
	return m.Now + d.Milliseconds()
}

// past reports whether the non-zero time at has been reached.
func (m *Model) past(at int64) bool { return !m.RealClock && at <= m.Now }
