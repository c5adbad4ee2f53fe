package steps

import (
	"cmp"
	"slices"

	"example.com/holdfast/queue"
)

// Queue is the name of the test queue.
const Queue = "steps"

// MaxSteps limits the workload, and therefore the search in Find.
const MaxSteps = 1_000_000

// A message is the expected state of one message.
type message struct {
	id        string
	body      uint64 // payload number
	seq       uint64 // relative order
	leased    bool
	returned  bool
	attempts  uint64
	uncounted uint64
	cause     string // the last error
}

// A State models a store after some number of steps.
type State struct {
	Seed  uint64
	Steps uint64 // completed so far

	live     []message // in order of seq
	failed   []message // sorted by name, which is the ID
	counters queue.Counters
	bodies   uint64 // payloads generated so far
	seqs     uint64
}

// New returns the state of an empty store.
func New(seed uint64) *State { return &State{Seed: seed} }

// Clone returns an independent copy.
func (s *State) Clone() *State {
	c := *s
	c.live = slices.Clone(s.live)
	c.failed = slices.Clone(s.failed)
	return &c
}

// total returns a sum of counters that every step increases.
func total(c queue.Counters) uint64 {
	return c.Enqueued + c.Superseded + c.Claimed + c.Completed + c.Retried + c.Released + c.Reaped +
		c.Failed + c.Reprocessed + c.Cleared + c.Purged + c.Damaged
}

// find returns the index of a live message.
func (s *State) find(id string) int {
	return slices.IndexFunc(s.live, func(m message) bool { return m.id == id })
}

func (s *State) enqueue(id string, body uint64) {
	s.seqs++
	s.counters.Enqueued++
	s.live = append(s.live, message{id: id, body: body, seq: s.seqs})
}

func (s *State) supersede(id string, body uint64) {
	i := s.find(id)
	s.live = slices.Delete(s.live, i, i+1)
	s.counters.Superseded++
	s.enqueue(id, body)
}

// claim leases and returns the oldest pending messages.
func (s *State) claim(n int) (ids []string) {
	for i := range s.live {
		if m := &s.live[i]; !m.leased && len(ids) < n {
			m.leased = true
			m.returned = false
			m.attempts++
			s.counters.Claimed++
			ids = append(ids, m.id)
		}
	}
	return ids
}

func (s *State) take(id string) message {
	i := s.find(id)
	m := s.live[i]
	s.live = slices.Delete(s.live, i, i+1)
	return m
}

func (s *State) ack(id string) {
	s.take(id)
	s.counters.Completed++
}

func (s *State) requeue(id string, uncounted uint64, cause string) {
	m := &s.live[s.find(id)]
	m.leased = false
	m.returned = true
	m.uncounted += uncounted
	m.cause = cmp.Or(cause, m.cause)
}

func (s *State) fail(id, cause string) {
	m := s.take(id)
	m.leased = false
	m.cause = cause
	s.counters.Failed++
	at, _ := slices.BinarySearchFunc(s.failed, id, func(m message, id string) int { return cmp.Compare(m.id, id) })
	s.failed = slices.Insert(s.failed, at, m)
}

// reprocess returns a failed message to its old position and makes its attempts
// uncounted.
func (s *State) reprocess(id string) {
	m := s.purge(id)
	m.returned = true
	m.uncounted = m.attempts
	s.counters.Reprocessed++
	at, _ := slices.BinarySearchFunc(s.live, m.seq, func(m message, seq uint64) int { return cmp.Compare(m.seq, seq) })
	s.live = slices.Insert(s.live, at, m)
}

func (s *State) purge(id string) message {
	i := slices.IndexFunc(s.failed, func(m message) bool { return m.id == id })
	m := s.failed[i]
	s.failed = slices.Delete(s.failed, i, i+1)
	return m
}
