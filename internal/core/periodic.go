package core

import (
	"cmp"
	"maps"
	"reflect"
	"strconv"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Periodic is the record of a periodic message. The transitions do no calendar
// arithmetic, which a Redis script could not: a Client computes each next time
// and stores it by compare-and-set (store_periodic.go).
type Periodic struct {
	Timing    Timing `json:"timing"`
	Next      int64  `json:"next"`
	PlannedAt int64  `json:"planned_at,omitzero"` // when Next was computed
	Skip      bool   `json:"skip,omitzero"`       // SkipMissed
	KeepAll   bool   `json:"keep_all,omitzero"`
	ID        string `json:"id,omitzero"`
	Key       string `json:"key,omitzero"`
	Payload   string `json:"payload"`
	Meta      *Meta  `json:"meta,omitzero"`

	// The latest message and when it was enqueued, and the ticks that had none
	// because of an earlier message.
	LastID         string `json:"last_id,omitzero"`
	LastGeneration string `json:"last_gen,omitzero"`
	LastAt         int64  `json:"last_at,omitzero"`
	Skipped        uint64 `json:"skipped,omitzero"`
}

// Timing holds either Cron and Zone, or Every in milliseconds.
type Timing struct {
	Cron  string `json:"cron,omitzero"`
	Zone  string `json:"zone,omitzero"`
	Every int64  `json:"every,omitzero"`
}

// NamedPeriodic is a periodic record and its key.
type NamedPeriodic struct {
	Queue, Name string
	Record      Periodic
}

func (p Periodic) message() queue.Message {
	x := cmp.Or(p.Meta, &noMeta)
	return queue.Message{
		ID: p.ID, Key: p.Key, Group: x.Group, Payload: []byte(p.Payload),
		Kind: x.Kind, Headers: maps.Clone(x.Headers), Priority: x.Priority, Retention: duration(x.Retention), TTL: duration(x.TTL),
	}
}

func (q *queueTx) periodic(name string) (Periodic, bool) {
	return get[Periodic](q.tx, prefix(periodicTable, q.name)+name)
}

// putPeriodic stores a record, or deletes it if p is zero.
func (q *queueTx) putPeriodic(name string, p Periodic) {
	old, _ := q.periodic(name)
	set(q.tx, prefix(periodicTable, q.name)+name, old, p)
	q.tx.moveEntry(timeKey(tickIndex, old.Next, q.name, name), timeKey(tickIndex, p.Next, q.name, name), name)
	q.tx.moveEntry(timeKey(planIndex, old.PlannedAt, q.name, name), timeKey(planIndex, p.PlannedAt, q.name, name), name)
	q.Counts.Periodic += min(p.Next, 1) - min(old.Next, 1)
	q.Extended = true
}

// setPeriodic returns the time of the next tick. That stays if the timing does,
// so a program may set its schedules whenever it starts.
func (tx *Tx) setPeriodic(queueName, name string, p Periodic) (next int64, err error) {
	q := tx.writable(queueName)
	old, exists := q.periodic(name)
	if !exists && q.Counts.Periodic >= rules.MaxPeriodic {
		return 0, tooManyPeriodic(queueName)
	}
	if old.Timing == p.Timing && !tx.tooFarAhead(old.PlannedAt) {
		p.Next = old.Next
		p.PlannedAt = old.PlannedAt
	}
	p.LastID = old.LastID
	p.LastGeneration = old.LastGeneration
	p.LastAt = old.LastAt
	p.Skipped = old.Skipped
	if !reflect.DeepEqual(old, p) {
		q.putPeriodic(name, p)
	}
	return p.Next, nil
}

func (tx *Tx) deletePeriodic(queueName, name string) error {
	q := tx.writable(queueName)
	if _, exists := q.periodic(name); !exists {
		return notFound(queueName, name)
	}
	q.putPeriodic(name, Periodic{})
	return nil
}

func (tx *Tx) runPeriodic(queueName, name string) (queue.Enqueued, error) {
	q := tx.writable(queueName)
	old, exists := q.periodic(name)
	if !exists {
		return queue.Enqueued{}, notFound(queueName, name)
	}
	p, e := q.enqueuePeriodic(old, name+"-manual-"+strconv.FormatInt(tx.Now.Millis(), 10))
	if p != old {
		q.putPeriodic(name, p)
	}
	return e, nil
}

// listedPeriodic is a periodic record and the outcome of its latest message.
type listedPeriodic struct {
	Name   string
	Record Periodic
	Last   queue.Outcome
}

func (tx *Tx) listPeriodic(queueName string) (list []listedPeriodic) {
	q := tx.queue(queueName)
	if q.Removal == deleteQueue {
		return nil
	}
	q.catchUp(0)
	for _, name := range q.names(periodicTable, "", "", rules.MaxPeriodic) {
		p, _ := q.periodic(name)
		var last queue.Outcome
		if p.LastID != "" {
			last = tx.outcome(queue.Ref{Queue: queueName, ID: p.LastID, Generation: p.LastGeneration})
			last.Result = nil
			last.Progress = nil
		}
		list = append(list, listedPeriodic{name, p, last})
	}
	return list
}

func (tx *Tx) resolvePeriodic(e indexEntry) NamedPeriodic {
	name := queueOf(e)
	p, _ := tx.queue(name).periodic(e.id)
	if timeKey(tickIndex, p.Next, name, e.id) != e.key && timeKey(planIndex, p.PlannedAt, name, e.id) != e.key {
		abortIf(inconsistent("index entry %q has no periodic message", e.key))
	}
	return NamedPeriodic{name, e.id, p}
}

// nextTick returns the time of the store's next tick, or 0 if q has no periodic
// message. The consumers of all queues that have one share the firing.
func (q *queueTx) nextTick() int64 {
	if q.Counts.Periodic == 0 {
		return 0
	}
	return q.tx.nextTick()
}

func (tx *Tx) nextTick() int64 {
	for _, e := range tx.entries(tickIndex+" ", end(tickIndex+" "), 1) {
		return tx.resolvePeriodic(e).Record.Next
	}
	return 0
}

// tickPending is the error of a claim that found a tick due, or a misdated
// delay or tick. Run does that work and repeats the operation; callers never see it.
type tickPending struct{}

func (tickPending) Error() string { return "a periodic message is due" }

func (q *queueTx) awaitTick() {
	if q.tx.ticked {
		return
	}
	if next := q.nextTick(); next != 0 && next <= q.tx.Now.Millis() || q.needsCorrection() {
		abortIf(tickPending{})
	}
}

// Maintenance is the work that is due at the store's time Now.
type Maintenance struct {
	Now      int64
	Next     int64 // of the earliest tick, or 0
	Sweep    bool
	Periodic []NamedPeriodic // at most maxTicks

	MisdatedTicks  []NamedPeriodic // at most maxTicks
	MisdatedDelays bool
}

const maxTicks = 256

func (tx *Tx) maintenance() Maintenance {
	out := Maintenance{Now: tx.Now.Millis(), Next: tx.nextTick()}
	expiry := tx.nextExpiry()
	out.Sweep = tx.dueEntries(expiryIndex, 1) != nil || tx.dueEntries(drainedIndex, 1) != nil ||
		expiry != 0 && expiry <= out.Now
	for _, e := range tx.dueEntries(tickIndex, maxTicks) {
		out.Periodic = append(out.Periodic, tx.resolvePeriodic(e))
	}
	for _, e := range tx.misdated(planIndex, maxTicks) {
		out.MisdatedTicks = append(out.MisdatedTicks, tx.resolvePeriodic(e))
	}
	out.MisdatedDelays = tx.misdated(delayIndex, 1) != nil
	return out
}

// Tick moves a schedule from Due to Next, unless it has changed meanwhile. If ID
// is set, it enqueues a message, under that ID unless the template has its own.
type Tick struct {
	Queue, Name, ID string
	Timing          Timing
	Due, Next       int64
	PlannedAt       int64 // the time from which Next was computed
}

// tickRetry is the delay in milliseconds of a tick that cannot enqueue now.
const tickRetry = 10000

func (tx *Tx) applyTicks(ticks []Tick) {
	for _, t := range ticks {
		tx.queue(t.Queue).tick(t)
	}
}

func (q *queueTx) tick(t Tick) {
	q.awaitRemoval()
	p, _ := q.periodic(t.Name)
	if p.Next != t.Due || p.Timing != t.Timing {
		return
	}
	p.Next = t.Next
	p.PlannedAt = t.PlannedAt
	switch {
	case t.ID == "":
	case q.importing():
		p.Next = t.PlannedAt + tickRetry
	default:
		var e queue.Enqueued
		p, e = q.enqueuePeriodic(p, t.ID)
		if e.Kept {
			p.Skipped++
		}
	}
	q.putPeriodic(t.Name, p)
}

// enqueuePeriodic enqueues the message of p, under id unless the template has its
// own, or keeps an earlier message instead. It returns p with that message as its
// latest.
func (q *queueTx) enqueuePeriodic(p Periodic, id string) (Periodic, queue.Enqueued) {
	if !p.KeepAll && q.lastTickWaits(p) {
		return p, q.kept(p.LastID, p.LastGeneration)
	}
	m := p.message()
	m.ID = cmp.Or(m.ID, id)
	m.IfExists = queue.Keep
	q.tx.uncapped = true
	e, err := q.tx.enqueue(q.name, m, Meta{})
	abortIf(err)
	p.LastID = e.ID
	p.LastGeneration = e.Generation
	p.LastAt = q.slot(e.ID).selected(e.Generation)[0].EnqueuedAt
	return p, e
}

// lastTickWaits reports whether the message of the last tick is unclaimed,
// released or snoozed. One that sleeps or is being retried does not hold up the
// schedule.
func (q *queueTx) lastTickWaits(p Periodic) bool {
	if p.LastID == "" {
		return false
	}
	for _, m := range q.slot(p.LastID).selected(p.LastGeneration) {
		return !q.tx.late(m) && (m.Attempts == 0 || m.Returned == released || m.Returned == unhandled)
	}
	return false
}
