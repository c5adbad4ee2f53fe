package core

import (
	"reflect"

	"example.com/holdfast/queue"
)

// EditMessages returns record with each message replaced by an edited copy.
func EditMessages(record any, edit func(*Message)) any {
	edited := func(m *Message) *Message {
		if m == nil {
			return nil
		}
		changed := *m
		edit(&changed)
		return &changed
	}
	switch r := record.(type) {
	case Slot:
		return Slot{edited(r.Pending), edited(r.Claimed)}
	case Failed:
		r.Message = edited(r.Message)
		return r
	case OutcomeNote:
		r.Message = edited(r.Message)
		return r
	}
	return record
}

// MapPayloads returns record with each payload and checkpoint replaced.
func MapPayloads(record any, replace func(*Payload) *Payload) any {
	return EditMessages(record, func(m *Message) { m.mapPayloads(replace) })
}

// WithoutCounts returns a portable record without the counts that Import derives.
func WithoutCounts(record any) any {
	switch r := record.(type) {
	case Queue:
		r.Counts = Counts{}
		return r
	case Group:
		r.Pending = 0
		return r
	}
	return record
}

// Portable returns an exported record as another store must receive it. Leases
// are released. All live messages count as ready, because their states depend
// on the clock.
func Portable(record any) any {
	if g, ok := record.(Group); ok {
		return g.portable()
	}
	if q, ok := record.(Queue); ok {
		q.Counters.Released += uint64(q.Counts.Processing)
		q.Extended = q.Extended || q.Counts.Processing > 0 // their histories are notes
		q.WaitingSince = 0                                 // the wait starts again
		q.Counts = Counts{Ready: q.Counts.pending() + q.Counts.Processing, Failed: q.Counts.Failed, Periodic: q.Counts.Periodic}
		return q
	}
	return EditMessages(record, func(m *Message) {
		if m.State == queue.Processing {
			m.Returned = released
			m.Uncounted++
		}
		m.Lease = nil
		if reflect.ValueOf(*m.meta()).IsZero() { // not every engine can tell it from none
			m.Meta = nil
		}
		if m.State.Live() {
			m.State = queue.Ready
		}
	})
}

// Cancellations returns the notes that another store must receive in addition to
// records. No worker will end a message that was cancelled while it was leased,
// so they have the first sweep cancel it, like the child of a cancelled parent.
func Cancellations(records []Record) (notes []Record) {
	for _, r := range records {
		for m := range Refs(r.Key, r.Value) {
			if m.State == queue.Processing && m.meta().Cancelled {
				parent := "copied-" + m.Generation
				notes = append(notes,
					Record{noteKey(m.Queue, flowName(parent)), FlowNote{Generation: parent, State: queue.Cancelled, Expires: atOnce}},
					Record{noteKey(m.Queue, childName(parent, 0)), ChildNote{Queue: m.Queue, ID: m.ID, Generation: m.Generation}})
			}
		}
	}
	return notes
}
