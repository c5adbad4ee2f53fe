package salvage

import (
	"cmp"
	"context"
	"encoding/json"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Result is the content of the new store.
type Result struct {
	// Records is in the order that core.Transfer requires. Its payloads are still
	// those of the source.
	Records []core.Record

	Used []*core.Payload // those payloads
	Lost []Lost          // messages and schedules that are left out
	Counts
}

// Counts says what became of the messages. Each is counted once.
type Counts struct {
	Pending, Released, Failed, Retained int64 // proven; Pending includes Released
	Doubtful, FailedParents, Ended      int64
	Queues                              []Queue

	// Damage may have left no trace of some records of these tables.
	MayLackMessages, MayLackQueues bool
}

// Queue describes a salvaged queue.
type Queue struct {
	Name      string
	WasPaused bool
	Doubtful  bool // its record is not proven
}

// Reasons for doubt.
const (
	recordDoubt     = "its latest record is not proven"
	queueDoubt      = "its queue's record is damaged, so the queue may have been cleared"
	flowDoubt       = "its flow may have been cancelled"
	conflictDoubt   = "its records contradict each other"
	checkpointDoubt = "its checkpoint is damaged, so it would start over"
)

// A message is the best version that was found of one generation.
type message struct {
	core.Message // with a Meta of its own, which is never nil

	key, queue, id string // key is that of its record
	proven         bool   // that record is current
	intact         bool   // its payload is
	doubt          string

	namespace, name string // of its failed record
	failedAt        int64
	failedNow       bool // the salvage has failed it, or has cast doubt on its failure

	// ending is set if the message is left out. Its parent gets it as a note.
	ending *core.ChildNote

	linked bool // linkChildren has visited it
}

func (m *message) ref() queue.Ref {
	return queue.Ref{Queue: m.queue, ID: m.id, Generation: m.Generation}
}

func (m *message) retained() bool { return !m.State.Live() && m.State != queue.Failed }

// end leaves m out of the new store.
func (m *message) end(state queue.State, reason string, at int64) {
	m.ending = &core.ChildNote{Queue: m.queue, ID: m.id, Generation: m.Generation, State: state, Error: reason, EndedAt: at}
}

type builder struct {
	Result
	now     int64
	unknown func(from, to string) bool

	proven   map[string]any // by key
	doubtful map[string]any // the most credible value of each other key
	keys     []string       // of both, sorted

	messages    []*message // proven ones first
	generations map[string]*message
	finished    map[string]core.ChildNote // proven final outcomes, by generation

	cancelledFlows bool // there is or may be a note of a cancelled flow

	children    map[place]*message
	failedNames map[string]bool // keys of failed records
	queues      map[string]*queueBuilder
	notes       map[string]any
}

// Rebuild decides what the new store holds. now is in Unix milliseconds. It reads
// each payload once, and keeps none.
func Rebuild(ctx context.Context, from Source, r *Remains, now int64) (*Result, error) {
	b := &builder{
		now: now, unknown: r.Unknown,
		proven: map[string]any{}, doubtful: map[string]any{},
		generations: map[string]*message{}, finished: map[string]core.ChildNote{},
		children: map[place]*message{}, failedNames: map[string]bool{},
		queues: map[string]*queueBuilder{}, notes: map[string]any{},
	}
	if b.unknown == nil {
		b.unknown = func(string, string) bool { return false }
	}
	if err := b.collect(ctx, from, r); err != nil {
		return nil, err
	}
	for _, m := range b.messages {
		b.judge(m)
	}
	b.number()
	b.doubtSharedUniqueKeys()
	b.failDoubtful()
	b.linkFlows()
	b.writeRecords()
	b.MayLackMessages = b.unknown(core.SlotRange())
	b.MayLackQueues = b.unknown(core.QueueRange())
	return &b.Result, nil
}

// isUnknown reports whether key may have a value that was not read.
func (b *builder) isUnknown(key string) bool {
	return b.proven[key] == nil && (b.doubtful[key] != nil || b.unknown(key, key+"\x00"))
}

// judge leaves m out if it has ended or has no payload. Otherwise it looks for
// unreadable records that could have ended it: a clear and the cancellation of a
// flow each take effect before they reach the message's own record.
func (b *builder) judge(m *message) {
	q, _ := b.proven[core.QueueKey(m.queue)].(core.Queue)
	outcome, finished := b.finished[m.Generation]
	cancelled, mayBeCancelled := b.cancellation(m)
	switch {
	case q.Deleted(), m.proven && q.Removes(&m.Message):
		m.end(queue.Cancelled, "cleared", b.now)
		b.countEnded(m, &b.queueOf(m).Counters.Cleared)
	case finished && !m.proven:
		m.ending = &outcome
	case cancelled && m.State.Live():
		m.end(queue.Cancelled, "cancelled", b.now)
		b.countEnded(m, &b.queueOf(m).Counters.Cancelled)
	case !m.intact:
		b.lose(m)
	case m.retained():
		m.doubt = ""
	case finished:
		m.doubt = conflictDoubt
	case b.proven[core.QueueKey(m.queue)] == nil: // every message has one
		m.doubt = cmp.Or(m.doubt, queueDoubt)
	case mayBeCancelled && m.State.Live():
		m.doubt = cmp.Or(m.doubt, flowDoubt)
	}
}

func (b *builder) countEnded(m *message, counter *uint64) {
	if m.proven && !m.retained() {
		b.Ended++
	}
	if m.proven && m.State.Live() {
		*counter++
	}
}

// lose leaves out a message whose payload is damaged.
func (b *builder) lose(m *message) {
	reason := "its payload is damaged or missing"
	if !m.proven {
		reason += ", and it may have been finished"
	}
	record, _ := json.Marshal(m.Message) // plain data
	b.Lost = append(b.Lost, Lost{Kind: Message, Source: m.key, Reason: reason, Queue: m.queue, ID: m.id, Data: record})
	m.end(queue.Failed, lostError, b.now)
}

// surviving yields the messages that the new store holds.
func (b *builder) surviving(yield func(*message) bool) {
	for _, m := range b.messages {
		if m.ending == nil && !yield(m) {
			return
		}
	}
}

// number makes the sequence numbers of each queue unique. They start again when a
// queue is deleted, and a doubtful message may be older than that.
func (b *builder) number() {
	for m := range b.surviving {
		q := b.queueOf(m)
		q.Next = max(q.Next, m.Seq+1)
	}
	type position struct {
		queue string
		seq   uint64
	}
	taken := map[position]bool{}
	for m := range b.surviving {
		if q := b.queueOf(m); taken[position{m.queue, m.Seq}] {
			m.Seq = q.Next
			q.Next++
		}
		taken[position{m.queue, m.Seq}] = true
	}
}

// doubtSharedUniqueKeys leaves each unique key to the live messages of one ID.
func (b *builder) doubtSharedUniqueKeys() {
	owners := map[string]string{}
	for m := range b.surviving {
		if m.Meta.Unique == "" || m.doubt != "" || !m.State.Live() {
			continue
		}
		key := core.UniqueKey(m.queue, m.Meta.Unique)
		owners[key] = cmp.Or(owners[key], m.id)
		if owners[key] != m.id {
			m.doubt = conflictDoubt
		}
	}
}

// failDoubtful turns the doubtful messages into failed ones.
func (b *builder) failDoubtful() {
	for m := range b.surviving {
		if m.State == queue.Failed && m.doubt == "" {
			b.failedNames[m.key] = true
		}
	}
	for m := range b.surviving {
		if m.doubt == "" {
			continue
		}
		cause := "salvaged, and may have been finished or replaced: " + m.doubt
		if m.LastError != "" && !m.Meta.Doubtful {
			cause += "\nearlier error: " + m.LastError
		}
		m.Meta.Doubtful = true
		b.fail(m, cause)
	}
}

// fail gives m the state and the free name that an automatic failure would.
func (b *builder) fail(m *message, cause string) {
	if m.State != queue.Failed {
		m.namespace = b.queueOf(m).Namespace
		m.name = m.id
		m.failedAt = b.now
	}
	if b.failedNames[core.FailedKey(m.namespace, m.name)] {
		m.name = m.id + "~" + m.Generation
	}
	for b.failedNames[core.FailedKey(m.namespace, m.name)] {
		m.name += "-2"
	}
	b.failedNames[core.FailedKey(m.namespace, m.name)] = true
	if m.Attempts > 0 || m.DelayedAt != 0 {
		m.NotBefore = 0
		m.DelayedAt = 0
	}
	m.State = queue.Failed
	m.Lease = nil
	m.Returned = ""
	m.Meta.Cancelled = false
	m.LastError = rules.CutError(cause)
	m.failedNow = true
}
