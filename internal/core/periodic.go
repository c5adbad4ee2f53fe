package core

import (
	"cmp"
	"maps"
	"reflect"

	"example.com/holdfast/queue"
)

// Periodic is the record of a periodic message. The transitions do no calendar
// arithmetic, which a Redis script could not: a Client computes each next time
// and stores it by compare-and-set (store_periodic.go).
type Periodic struct {
	Timing  Timing `json:"timing"`
	Next    int64  `json:"next"`
	Skip    bool   `json:"skip,omitzero"`
	ID      string `json:"id,omitzero"`
	Key     string `json:"key,omitzero"`
	Payload string `json:"payload"`
	Meta    *Meta  `json:"meta,omitzero"`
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
		ID: p.ID, Key: p.Key, Payload: []byte(p.Payload),
		Kind: x.Kind, Headers: maps.Clone(x.Headers), Priority: x.Priority, Retention: duration(x.Retention),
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
	q.Counts.Periodic += min(p.Next, 1) - min(old.Next, 1)
	q.Extended = true
}

// setPeriodic returns the time of the next tick. That stays if the timing does,
// so a program may set its schedules whenever it starts.
func (tx *Tx) setPeriodic(queueName, name string, p Periodic) (next int64, err error) {
	q := tx.writable(queueName)
	old, exists := q.periodic(name)
	if !exists && q.Counts.Periodic >= queue.MaxPeriodic {
		return 0, tooManyPeriodic(queueName)
	}
	if old.Timing == p.Timing {
		p.Next = old.Next
	}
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

func (tx *Tx) listPeriodic(queueName string) (list []NamedPeriodic) {
	if q := tx.queue(queueName); q.Removal != deleteQueue {
		for _, name := range q.names(periodicTable, "", queue.MaxPeriodic) {
			p, _ := q.periodic(name)
			list = append(list, NamedPeriodic{queueName, name, p})
		}
	}
	return list
}

func (tx *Tx) resolvePeriodic(e indexEntry) NamedPeriodic {
	name := queueOf(e)
	p, _ := tx.queue(name).periodic(e.id)
	if timeKey(tickIndex, p.Next, name, e.id) != e.key {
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

// tickPending is the error of a claim that found a tick due. Run fires the tick
// and repeats the operation; callers never see it.
type tickPending struct{}

func (tickPending) Error() string { return "a periodic message is due" }

func (q *queueTx) awaitTick() {
	if next := q.nextTick(); !q.tx.ticked && next != 0 && next <= q.tx.Now.Millis() {
		abortIf(tickPending{})
	}
}

// Maintenance is the work that is due at the store's time Now.
type Maintenance struct {
	Now      int64
	Next     int64 // of the earliest tick, or 0
	Sweep    bool
	Periodic []NamedPeriodic // at most maxTicks
}

const maxTicks = 256

func (tx *Tx) maintenance() Maintenance {
	out := Maintenance{Now: tx.Now.Millis(), Next: tx.nextTick(), Sweep: tx.dueEntries(expiryIndex, 1) != nil}
	for _, e := range tx.dueEntries(tickIndex, maxTicks) {
		out.Periodic = append(out.Periodic, tx.resolvePeriodic(e))
	}
	return out
}

// Tick moves a schedule from Due to Next, unless it has changed meanwhile. If ID
// is set, it enqueues a message, under that ID unless the template has its own.
type Tick struct {
	Queue, Name, ID string
	Timing          Timing
	Due, Next       int64
}

// tickRetry is the delay in milliseconds of a tick that cannot enqueue now.
const tickRetry = 10000

func (tx *Tx) tick(t Tick) {
	q := tx.queue(t.Queue)
	q.awaitRemoval()
	p, _ := q.periodic(t.Name)
	if p.Next != t.Due || p.Timing != t.Timing {
		return
	}
	if p.Next = t.Next; q.importing() {
		p.Next = tx.Now.Millis() + tickRetry
	} else if t.ID != "" {
		m := p.message()
		m.ID, m.IfExists = cmp.Or(m.ID, t.ID), queue.Keep
		_, err := tx.enqueue(t.Queue, m, Meta{})
		abortIf(err)
	}
	q.putPeriodic(t.Name, p)
}
