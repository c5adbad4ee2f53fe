package core

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// Record is an entry of a primary table.
type Record struct {
	Key   string
	Value any
}

// Exported is one page of a store's records, from one snapshot.
type Exported struct {
	Records     []Record // may be empty although more follow
	Next        string   // cursor of the next page; empty after the last
	Revision    uint64
	Unconfirmed bool
	Marker      string // of an unfinished copy into this store
}

// ExportBytes is the total size of payloads and results at which a page ends.
const ExportBytes = 4 << 20

// inlineBytes returns the size of the long texts in a note or periodic record.
func inlineBytes(record any) int {
	switch r := record.(type) {
	case OutcomeNote:
		return len(r.Result) + len(r.Error)
	case ChildNote:
		return len(r.Result) + len(r.Error)
	case HistoryNote:
		return textBytes(*r.Attempts)
	case Periodic:
		return len(r.Payload)
	}
	return 0
}

// ErrMarker is returned by Import if its precondition does not hold.
var ErrMarker = errors.New("another process has changed the destination")

// Exporter reads the primary records of a store.
type Exporter interface {
	// Export examines about limit records from the cursor after, which is empty
	// at first and stays valid while the records are unchanged. The engine
	// chooses the order, but a group follows its messages, and a queue's record
	// follows all its other records.
	//
	// An unfinished removal appears finished, unless the queue is Extended: that
	// is queue.ErrNeedsOperator. A payload has only Size and Data, and no Data if
	// it is damaged.
	Export(ctx context.Context, after string, limit int) (Exported, error)
}

// Transfer moves primary records between stores of any engine.
type Transfer interface {
	Exporter

	// Snapshot calls f with an Exporter that stays at one revision, and for which
	// every removal is finished. If the engine is no Snapshotter, f gets the
	// Transfer itself and must compare the revisions.
	Snapshot(ctx context.Context, f func(Exporter) error) error

	// Import stores the records and replaces the marker old, in one commit. An
	// empty old requires an empty store. While a store has a marker, all calls
	// except those of Transfer return ErrCopying.
	//
	// Import derives states, counts and indexes. Messages must have no lease. A
	// nil Value deletes a record.
	Import(ctx context.Context, old, marker string, records []Record) error

	// Drop ends imported messages that have a placeholder for a payload, in one
	// commit. It requires the marker, and may be repeated.
	Drop(ctx context.Context, marker string, list []Skipped) error

	// Check is Tx.Check for a store that has a marker.
	Check(ctx context.Context) error

	// DatabaseFile returns the path of the store's SQLite database, or "".
	DatabaseFile() string
}

// NewTransfer returns the Transfer of the store that r serves.
func NewTransfer(r Runner) Transfer { return transfer{r} }

// TransferOf returns the Transfer of the engine below s, or nil if s.Unwrap
// does not lead to an engine.
func TransferOf(s queue.Store) Transfer {
	engine, ok := validate.Unwrap[interface{ Transfer() Transfer }](s)
	if !ok {
		return nil
	}
	return engine.Transfer()
}

type transfer struct{ runner Runner }

func (t transfer) Export(ctx context.Context, after string, limit int) (out Exported, err error) {
	err = t.runner.Run(ctx, &Op{Call: Call{"exportRecords", []any{after, limit}, &out}, Apply: func(tx *Tx) error {
		out = tx.exportRecords(after, limit)
		return nil
	}})
	return out, err
}

func (t transfer) Import(ctx context.Context, old, marker string, records []Record) error {
	op := &Op{Kind: Settle, Call: call("importRecords", old, marker, records), Apply: func(tx *Tx) error {
		return tx.importRecords(old, marker, records)
	}}
	for _, r := range records {
		if r.Value != nil {
			op.Kind = Enqueue
		}
		for m := range Refs(r.Key, r.Value) {
			for p := range m.Payloads {
				op.Payloads = append(op.Payloads, len(p.Data))
			}
		}
	}
	return t.runner.Run(ctx, op)
}

// refuseIfCopying aborts if the store holds an unverified copy.
func (tx *Tx) refuseIfCopying() {
	if tx.notCopying {
		return
	}
	if _, copying := get[string](tx, copyKey); copying {
		abortIf(ErrCopying)
	}
	tx.notCopying = true
}

// exportedTables lists the tables that a transfer carries, in export order.
var exportedTables = []string{failedTable, slotTable, noteTable, periodicTable, groupTable, importTable, queueTable}

// CheckExportedKey returns an error unless an export may have a record with key.
func CheckExportedKey(key string) error {
	table, _, _ := strings.Cut(key, " ")
	first, rest := splitKey(key)
	switch {
	case key == fenceKey:
		return nil
	case !slices.Contains(exportedTables, table):
		return errors.New("unknown table")
	case table == failedTable:
		return cmp.Or(rules.CheckNamespace(first), rules.CheckFailedName(rest))
	case table == slotTable:
		return cmp.Or(rules.CheckQueue(first), rules.CheckID(rest))
	case table == queueTable, table == importTable:
		return rules.CheckQueue(strings.TrimPrefix(key, table+" "))
	case rest == "" || table == noteTable && rest == removalName:
		return errors.New("invalid name")
	}
	return rules.CheckQueue(first)
}

// IsImport reports whether r belongs to a v1 import, which only the file engine has.
func (r Record) IsImport() bool { return strings.HasPrefix(r.Key, importTable+" ") }

// FenceRecord returns the record of a store's fence.
func FenceRecord(fence uint64) Record { return Record{fenceKey, fence} }

func (tx *Tx) exportRecords(cursor string, limit int) Exported {
	out := Exported{Revision: tx.Revision(), Unconfirmed: tx.Unconfirmed}
	out.Marker, _ = get[string](tx, copyKey)
	var size int64
	load := func(p *Payload) *Payload {
		data, damage := tx.payload(p)
		if damage != "" {
			data = nil
		}
		size += p.Size
		return &Payload{Size: p.Size, Data: data}
	}
	for _, table := range exportedTables {
		from := table + " "
		if strings.HasPrefix(cursor, from) {
			from = after(cursor)
			cursor = ""
		} else if cursor != "" {
			continue
		}
		for key, record := range tx.scan(from, end(table+" ")) {
			record = tx.visibleRecord(key, record)
			if record != nil {
				out.Records = append(out.Records, Record{key, MapPayloads(record, load)})
				size += int64(inlineBytes(record))
			}
			out.Records = append(out.Records, tx.releasedHistories(key, record)...)
			limit--
			if limit <= 0 || size >= ExportBytes {
				out.Next = key
				return out
			}
		}
	}
	if fence := tx.Fence(); fence != 0 {
		out.Records = append(out.Records, Record{fenceKey, fence})
	}
	return out
}

// releasedHistories returns the history of a record's leased message, with the
// attempt that the copy releases. That has no duration, so that an export does not
// depend on the clock.
func (tx *Tx) releasedHistories(key string, record any) (notes []Record) {
	for m := range Refs(key, record) {
		if m.leased() {
			history := tx.queue(m.Queue).historyWith(m.ID, m.Message, released, "", 0)
			notes = append(notes, Record{noteKey(m.Queue, historyName(m.Generation)), history})
		}
	}
	return notes
}

// visibleRecord returns what is left of a record after its queue's removal. It
// leaves out what releasedHistories replaces.
func (tx *Tx) visibleRecord(key string, record any) any {
	name, id := splitKey(key)
	switch r := record.(type) {
	case RemovalNote: // its effect on other records is not known yet
		abortIf(unfinishedRemoval(name))
	case HistoryNote:
		if m := tx.queue(name).slot(r.ID).Claimed; m != nil && m.leased() && historyName(m.Generation) == id {
			return nil
		}
	case Slot:
		if q := tx.queue(name); q.Removal != "" {
			return orNil(q.visibleSlot(id))
		}
	case Failed:
		if tx.queue(r.Queue).hides(queue.Failed) {
			return nil
		}
	case Queue:
		if r.Removal == deleteQueue {
			return nil
		}
		r, _ = tx.track(name, r).visible()
		r.Removal = ""
		return r
	}
	return record
}

func (tx *Tx) importRecords(old, marker string, records []Record) error {
	if stored, _ := get[string](tx, copyKey); stored != old {
		return ErrMarker
	}
	if old == "" {
		if first := tx.exportRecords("", 1); first.Records != nil || first.Next != "" {
			return ErrMarker
		}
	}
	set(tx, copyKey, old, marker)
	tx.notCopying = false
	// The engine changes a Payload when it commits, and may apply this again.
	fresh := func(p *Payload) *Payload { return newPayload(p.Data) }
	for _, r := range records {
		tx.importRecord(r.Key, MapPayloads(r.Value, fresh))
	}
	return nil
}

func (tx *Tx) importRecord(key string, record any) {
	table, _, _ := strings.Cut(key, " ")
	name, rest := splitKey(key)
	switch table {
	case slotTable:
		q := tx.queue(name)
		s, _ := record.(Slot)
		q.putSlot(rest, q.slot(rest), s)
	case failedTable:
		if f, ok := get[Failed](tx, key); ok {
			tx.queue(f.Queue).removeFailed(name, rest, f, new(uint64))
		}
		if f, ok := record.(Failed); ok {
			tx.queue(f.Queue).putFailed(name, rest, f)
		}
	case noteTable:
		n, _ := record.(Note)
		tx.queue(name).putNote(rest, n)
	case periodicTable:
		p, _ := record.(Periodic)
		tx.queue(name).putPeriodic(rest, p)
	case groupTable:
		g, _ := record.(Group)
		tx.queue(name).importGroup(rest, g)
	case queueTable:
		q := tx.queue(name)
		r, ok := record.(Queue)
		r.Counts = q.Counts
		r.WaitingSince = q.WaitingSince // set when its first ready message was imported
		q.Queue = r
		q.deleted = !ok
		if ok && q.stored == nil && r == (Queue{}) { // save would find no change
			tx.write(key, nil, r)
			q.stored = r
		}
	default: // a table without indexes
		old, _ := get[any](tx, key)
		tx.write(key, old, record)
	}
}

// ErrCopying is returned by the destination of a transfer until that is verified.
var ErrCopying = rules.Subclass("the store holds an unfinished copy, restore or salvage; wait for that command, or run it again", queue.ErrNeedsOperator)

// FirstMarker returns the marker record for a new store. Its value is "" unless
// the store is created for a restore.
func FirstMarker(forRestore bool) (key, marker string) {
	if forRestore {
		return copyKey, "{}"
	}
	return copyKey, ""
}
