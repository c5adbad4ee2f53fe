package salvage

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// fenceGap is added to a fence that is not proven, to pass every one that the
// source can have issued.
const fenceGap = 1 << 32

// queueBuilder collects the records of one queue.
type queueBuilder struct {
	core.Queue
	report Queue
	groups map[string]core.Group
}

func (b *builder) queueOf(m *message) *queueBuilder { return b.queue(m.queue) }

// queue returns the named queue. It starts paused, and without messages.
func (b *builder) queue(name string) *queueBuilder {
	if q := b.queues[name]; q != nil {
		return q
	}
	key := core.QueueKey(name)
	old, proven := b.proven[key].(core.Queue)
	if !proven {
		old, _ = b.doubtful[key].(core.Queue)
		old.Counters = queue.Counters{}
	}
	q := &queueBuilder{Queue: old, groups: map[string]core.Group{}, report: Queue{name, old.Paused, !proven}}
	q.Counts = core.Counts{}
	q.Paused = true
	q.Pause = core.TimedPause{}
	q.Pauses = core.PauseSeries{}
	q.Import = core.OpenImport{}
	q.Removal = ""
	q.Groups.Review = ""
	b.queues[name] = q
	return q
}

func (b *builder) deleted(name string) bool {
	q, _ := b.proven[core.QueueKey(name)].(core.Queue)
	return q.Deleted()
}

// best returns the proven value of key, or else a doubtful one, or nil.
func (b *builder) best(key string) any {
	if value := b.proven[key]; value != nil {
		return value
	}
	return b.doubtful[key]
}

func (b *builder) emit(key string, value any) {
	b.Records = append(b.Records, core.Record{Key: key, Value: core.Portable(value)})
}

func (b *builder) writeRecords() {
	b.keepOtherRecords()
	b.writeMessages()
	b.writeOutcomes()
	b.writeUniqueKeys()
	for _, key := range slices.Sorted(maps.Keys(b.notes)) {
		name, _ := core.SplitKey(key)
		b.queue(name).Extended = true
		b.emit(key, b.notes[key])
	}
	for _, name := range slices.Sorted(maps.Keys(b.queues)) {
		if !b.deleted(name) {
			b.writeQueue(name)
		}
	}
	fence, _ := b.best(core.FenceKey).(uint64)
	if b.isUnknown(core.FenceKey) {
		fence = min(fence+fenceGap, core.MaxNumber)
	}
	if fence != 0 {
		b.emit(core.FenceKey, fence)
	}
}

// keepOtherRecords carries the records that belong to no message.
func (b *builder) keepOtherRecords() {
	for _, key := range b.keys {
		name, rest := core.SplitKey(key)
		if b.deleted(name) {
			continue
		}
		switch r := b.best(key).(type) {
		case core.Queue:
			b.queue(name)
		case core.Group:
			b.queue(name).groups[rest] = core.Group{Turn: r.Turn, Paused: r.Paused, Pause: r.Pause, Pauses: r.Pauses, Window: r.Window, Expires: r.Expires}
		case core.UniqueNote:
			if r.Expires != 0 && !b.isUnknown(key) { // a doubtful window could swallow new work
				b.notes[key] = r
			}
		case core.Periodic:
			if b.isUnknown(key) || b.isUnknown(core.QueueKey(name)) {
				record, _ := json.Marshal(r) // plain data
				b.Lost = append(b.Lost, Lost{Kind: Schedule, Source: key, Reason: "it may have been changed or deleted", Queue: name, ID: rest, Data: record})
				continue
			}
			q := b.queue(name)
			q.Counts.Periodic++
			q.Extended = true
			b.emit(key, r)
		}
	}
}

// writeMessages writes the slots, failed records and histories, and counts them.
func (b *builder) writeMessages() {
	slots := map[string]core.Slot{}
	for m := range b.surviving {
		q := b.queueOf(m)
		b.count(m)
		b.Used = slices.AppendSeq(b.Used, m.Payloads)
		key := core.HistoryKey(m.queue, m.Generation)
		history, _ := b.best(key).(core.HistoryNote)
		if m.State == queue.Processing {
			history = history.Released(m.id, &m.Message)
		}
		if history.ID == m.id && m.Attempts > 0 {
			b.notes[key] = history
		}
		if m.State == queue.Failed {
			q.Counts.Failed++
			b.emit(core.FailedKey(m.namespace, m.name), core.Failed{Queue: m.queue, ID: m.id, FailedAt: m.failedAt, Message: &m.Message})
		}
		if !m.State.Live() {
			continue
		}
		q.addLive(m)
		s := slots[m.key]
		if m.Lease != nil || m.Returned != "" {
			s.Claimed = &m.Message
		} else {
			s.Pending = &m.Message
		}
		slots[m.key] = s
	}
	for _, key := range slices.Sorted(maps.Keys(slots)) {
		b.emit(key, slots[key])
	}
	for _, r := range b.Records {
		for m := range core.Refs(r.Key, r.Value) {
			q := b.queue(m.Queue)
			q.Extended = q.Extended || m.Meta != nil
		}
	}
}

func (b *builder) count(m *message) {
	switch {
	case m.doubt != "":
		b.Doubtful++
	case m.failedNow:
		b.FailedParents++
	case m.retained():
		b.Retained++
	case m.State == queue.Failed:
		b.Failed++
	case m.State == queue.Processing:
		b.Released++
		b.Pending++
	default:
		b.Pending++
	}
}

func (q *queueBuilder) addLive(m *message) {
	q.Counts.Ready++
	if m.State == queue.Processing {
		q.Counters.Released++
	}
	if name := m.Meta.Group; name != "" {
		g, known := q.groups[name]
		if !known {
			g.Turn = q.Groups.LastTurn + 1
		}
		g.Pending++
		q.groups[name] = g
	}
}

// writeOutcomes keeps the proven final outcomes and adds one for each failed
// message.
func (b *builder) writeOutcomes() {
	// The outcome of an earlier generation must not pass for that of one that has
	// ended since, or was lost.
	displaced := map[string]bool{}
	for _, m := range b.messages {
		_, finished := b.finished[m.Generation]
		if m.failedNow || m.ending != nil && !finished {
			displaced[core.LastKey(m.queue, m.id)] = true
		}
	}
	for _, key := range b.keys {
		name, _ := core.SplitKey(key)
		n, ok := b.proven[key].(core.OutcomeNote)
		if !ok || n.FailedName != "" || n.Expires == 0 || b.deleted(name) {
			continue
		}
		n.Message = nil
		if m := b.generations[n.Generation]; m != nil && m.ending == nil {
			if !m.retained() || m.key != key {
				continue // it contradicts that record
			}
			n.Message = &m.Message
		}
		if displaced[key] || b.isUnknown(core.SlotKey(name, n.ID)) {
			key = core.PastKey(name, n.Generation)
		}
		b.notes[key] = n
	}
	var failed []*message
	for m := range b.surviving {
		if m.State == queue.Failed {
			failed = append(failed, m)
		}
	}
	slices.SortStableFunc(failed, func(x, y *message) int { return cmp.Or(cmp.Compare(y.failedAt, x.failedAt), cmp.Compare(y.Seq, x.Seq)) })
	for _, m := range failed {
		key := core.LastKey(m.queue, m.id)
		past := core.PastKey(m.queue, m.Generation)
		if b.notes[key] != nil || b.proven[past] != nil && !m.failedNow {
			key = past
		}
		b.notes[key] = core.OutcomeNote{
			ID: m.id, Generation: m.Generation, State: queue.Failed, EndedAt: m.failedAt, Namespace: m.namespace, FailedName: m.name, Seq: m.Seq,
		}
	}
}

// writeUniqueKeys gives each key to the newest live message that has it, or else to
// a failed message that kept it.
func (b *builder) writeUniqueKeys() {
	for m := range b.surviving {
		if m.Meta.Unique == "" {
			continue
		}
		key := core.UniqueKey(m.queue, m.Meta.Unique)
		owner, _ := b.proven[key].(core.UniqueNote)
		mayOwn := owner.Generation == m.Generation || b.isUnknown(key)
		// A slot yields its newer generation last.
		if m.State.Live() || m.State == queue.Failed && m.Meta.KeepsUniqueIfFailed() && mayOwn && b.notes[key] == nil {
			b.notes[key] = core.UniqueNote{ID: m.id, Generation: m.Generation}
		}
	}
}

// writeQueue writes the groups and then the record of a queue.
func (b *builder) writeQueue(name string) {
	q := b.queues[name]
	for _, group := range slices.Sorted(maps.Keys(q.groups)) {
		g := q.groups[group]
		g.Expires = max(g.Expires, g.Pause.Until)
		if g.Pending > 0 || g.Paused {
			g.Expires = 0
		} else if g.Expires == 0 {
			continue
		}
		if g.Paused { // the first claim finds any other reason to hold it
			g.HeldUntil = core.Indefinitely
		}
		q.Groups.LastTurn = max(q.Groups.LastTurn, g.Turn)
		q.Extended = true
		b.emit(core.GroupKey(name, group), g)
	}
	c := &q.Counters
	balance(uint64(q.Counts.Failed), c.Failed-c.Reprocessed-c.Purged, &c.Failed, &c.Purged)
	live := c.Enqueued + c.Reprocessed - c.Superseded - c.Completed - c.Failed - c.Cleared - c.Cancelled - c.Expired
	balance(uint64(q.Counts.Ready), live, &c.Enqueued, &c.Cleared)
	b.emit(core.QueueKey(name), q.Queue)
	b.Queues = append(b.Queues, q.report)
}

// balance raises one of two counters so that they account for the messages that
// are present. counted may have wrapped below zero.
func balance(present, counted uint64, added, removed *uint64) {
	if difference := int64(present - counted); difference > 0 {
		*added += uint64(difference)
	} else {
		*removed += uint64(-difference)
	}
}

// WithPayloads returns a record of a Result as the record stream carries it, and
// about its size.
func WithPayloads(ctx context.Context, from Source, r core.Record) (_ core.Record, size int64, err error) {
	load := func(p *core.Payload) *core.Payload {
		data, loadErr := Load(ctx, from, p)
		if loadErr == nil && len(data) == 0 {
			loadErr = fmt.Errorf("the payload of %q could be read once, but not again; run the salvage again: %w", r.Key, queue.ErrDamaged)
		}
		err = cmp.Or(err, loadErr)
		size += p.Size
		return &core.Payload{Size: p.Size, Data: data}
	}
	r.Value = core.EditMessages(r.Value, func(m *core.Message) {
		m.Payload = load(m.Payload)
		if m.Meta != nil && m.Meta.Checkpoint != nil {
			m.Meta = new(*m.Meta)
			m.Meta.Checkpoint = load(m.Meta.Checkpoint)
		}
	})
	return r, size + textBytes(r.Value), err
}

// textBytes returns the size of a record that can hold long texts, or else 0.
func textBytes(record any) int64 {
	switch record.(type) {
	case core.Note, core.Periodic:
		text, _ := json.Marshal(record) // plain data
		return int64(len(text))
	}
	return 0
}
