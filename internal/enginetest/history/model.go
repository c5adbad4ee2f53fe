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

	store     string // store ID, learned from the first receipt
	revision  uint64 // highest seen
	fence     uint64 // claims so far
	queues    map[string]*queueState
	messages  []*message // live and ended, sorted by place
	schedules []schedule // sorted by queue and name
	claims    []claim    // those that count towards a rate limit
	groups    []group    // in the order of their turns
	dead      []string   // holders
	gens      []string   // all generations seen

	uncapped bool     // the enqueue in progress is exempt from MaxPending
	acked    *message // by the latest ack of the update in progress

	reached map[string]int // see reach; nil: not counted
}

type queueState struct {
	next        int // sequence; DeleteQueue keeps it, so that no place is reused
	counters    queue.Counters
	settings    queue.Settings
	paused      bool
	pausedUntil int64  // may have passed
	namespace   string // failed namespace
	cursor      string
}

// A place identifies a message even while its generation is unknown. The zero
// value means none.
type place struct {
	queue string
	seq   int
}

func (p place) compare(other place) int {
	return cmp.Or(cmp.Compare(p.queue, other.queue), cmp.Compare(p.seq, other.seq))
}

// A message is one generation.
type message struct {
	place
	id, gen, key string // gen is empty until a result shows it
	group        string
	enqueuedAt   int64
	notBefore    int64 // 0: none
	notAfter     int64 // 0: none
	hurried      bool  // RunNow has replaced notBefore
	content      Content
	priority     int
	retention    time.Duration
	phase        phase

	attempts, uncounted, expiries uint64
	uncountedExpiries             uint64 // before the checkpoint last changed
	earlierFailures               uint64 // before the checkpoint last changed
	snoozes                       uint64 // since then
	lastError                     string

	history string // JSON: its ended attempts

	// Of the last claim.
	claimedAt  int64
	deadline   int64  // 0: none
	holder     string // empty: none
	fence      uint64
	cancelling bool
	sleeps     bool // its release was a sleep

	unique    string
	uniqueFor time.Duration
	keyUntil  int64 // it has ended, and holds its unique key until then

	// In a flow.
	parent   place
	parentID string
	position int // among its parent's children
	children int
	optional bool
	waived   bool // it was lost, and its parent was reprocessed without it
	cascade  bool // it has ended, and its descendants are still to be cancelled

	ending
}

// phase is a message's latest transition.
type phase string

// Phases of a live message. Only a pending one can be replaced.
const (
	pending     phase = "pending"
	leased      phase = "leased"
	reaped      phase = "reaped"
	retried     phase = "retried"
	released    phase = "released"
	unhandled   phase = "unhandled"
	reprocessed phase = "reprocessed"
)

// Phases of a message that has ended. The last three are also the reasons in a
// cancelled outcome.
const (
	completed phase = "completed"
	failed    phase = "failed"
	expired   phase = "expired"
	purged    phase = "purged"
	cancelled phase = "cancelled"
	cleared   phase = "cleared"
	replaced  phase = "replaced"
)

func (x *message) live() bool {
	switch x.phase {
	case completed, failed, expired, purged, cancelled, cleared, replaced:
		return false
	}
	return true
}

// stored reports whether x is live or failed.
func (x *message) stored() bool { return x.live() || x.phase == failed }

// Clone returns an independent copy.
func (m *Model) Clone() *Model {
	c := *m
	c.queues = maps.Clone(m.queues)
	for name, q := range c.queues {
		c.queues[name] = new(*q)
	}
	c.messages = make([]*message, len(m.messages))
	for i, x := range m.messages {
		c.messages[i] = new(*x)
	}
	c.schedules = slices.Clone(m.schedules)
	c.groups = slices.Clone(m.groups)
	c.claims = slices.Clone(m.claims)
	c.dead = slices.Clip(m.dead)
	c.gens = slices.Clip(m.gens)
	return &c
}

// parts lists the state as comparable values.
func (m *Model) parts() []any {
	parts := []any{m.Now, m.revision, m.fence, strings.Join(m.dead, " "), len(m.gens)}
	for _, name := range slices.Sorted(maps.Keys(m.queues)) {
		if q := *m.queues[name]; q != (queueState{}) {
			parts = append(parts, name, q)
		}
	}
	for _, x := range m.messages {
		parts = append(parts, *x)
	}
	for _, s := range m.schedules {
		parts = append(parts, s)
	}
	for _, g := range m.groups {
		parts = append(parts, g)
	}
	for _, c := range m.claims {
		parts = append(parts, c)
	}
	return parts
}

// String describes the state.
func (m *Model) String() string {
	var b strings.Builder
	for _, part := range m.parts() {
		fmt.Fprintf(&b, "%+v\n", part)
	}
	return b.String()
}

// reach counts one use of a rule. A test requires the mixes to reach every rule
// that is named in a call of reach.
func (m *Model) reach(rule string) {
	if m.reached != nil {
		m.reached[rule]++
	}
}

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

// all returns the messages that match, oldest first within each queue.
func (m *Model) all(match func(x *message) bool) (list []*message) {
	for _, x := range m.messages {
		if match(x) {
			list = append(list, x)
		}
	}
	return list
}

// newest returns the last message that matches, or nil.
func (m *Model) newest(match func(x *message) bool) *message {
	for _, x := range slices.Backward(m.messages) {
		if match(x) {
			return x
		}
	}
	return nil
}

// at returns the message at p, or nil if the model has forgotten it.
func (m *Model) at(p place) *message {
	return m.newest(func(x *message) bool { return x.place == p })
}

// live returns the live messages of a queue.
func (m *Model) live(name string) []*message {
	return m.all(func(x *message) bool { return x.queue == name && x.live() })
}

// selected returns a live generation of an ID, or all of them if gen is empty.
func (m *Model) selected(name, id, gen string) []*message {
	return m.all(func(x *message) bool {
		return x.queue == name && x.id == id && x.live() && (gen == "" || x.gen == gen)
	})
}

// inFlight returns the live generation of an ID that is not pending, or nil.
func (m *Model) inFlight(name, id string) *message {
	return m.newest(func(x *message) bool { return x.queue == name && x.id == id && x.live() && x.phase != pending })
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

// lasts reports whether the time until is set and has not been reached.
func (m *Model) lasts(until int64) bool { return until != 0 && !m.past(until) }

// nth returns list[i], or the zero value if the list is shorter.
func nth[T any](list []T, i int) (zero T) {
	if i < len(list) {
		return list[i]
	}
	return zero
}
