package core

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// Tables is an engine's ordered record storage inside one transaction. Reads see
// the transaction's own writes. See keys.go for the tables and their types.
type Tables interface {
	// Get returns the record stored under key, or nil.
	Get(key string) (any, error)

	// Set stores record under key, or deletes the key if record is nil. exists
	// says whether the key is present now. The engine reports a failed write
	// when it commits.
	Set(key string, record any, exists bool)

	// Scan calls yield for the records in [from, to) in key order until it
	// returns false. yield may read but does not write.
	Scan(from, to string, yield func(key string, record any) bool) error

	// Count returns the number of records in [from, to) without scanning them.
	Count(from, to string) (int, error)
}

// Undoer is implemented by Tables for which writing an old record back would
// still add it to the commit. A rollback then calls Undo instead of Set.
type Undoer interface {
	// Undo reverts the last n calls of Set that are not reverted yet.
	Undo(n int)
}

// LimitCounter is implemented by Tables whose Count has to walk an index.
type LimitCounter interface {
	// CountUpTo is like Count, but stops at limit.
	CountUpTo(from, to string, limit int) (int, error)
}

// Tx is one transaction. An engine fills in the exported fields, applies any
// number of operations with Update and View, and commits if Changed is true.
type Tx struct {
	Tables  Tables
	StoreID string
	Commit  string // unique to this transaction; it names new generations
	Base    uint64 // revision that the transaction starts from
	Now     Instant

	// Unconfirmed is set if the base revision may not be durable.
	Unconfirmed bool

	// DiskFull keeps settlements small: they shorten their causes, record no
	// attempts and retain only outcomes.
	DiskFull bool

	// ReadPayload reads a payload that has no Data. A non-empty damage says why
	// it can never be delivered; an error says that it cannot be read now.
	ReadPayload func(*Payload) (data []byte, damage string, err error)

	// Holder returns the name of this process for a new lease.
	Holder func() (string, error)

	// Dead reports whether a holder is proven dead. Nil: none ever is.
	Dead func(holder string) (bool, error)

	// Alive reports whether a holder is proven alive. Nil: every one is.
	Alive func(holder string) (bool, error)

	// Importing returns the error for a change to a queue with an open import.
	// Only an engine that opens imports needs it.
	Importing func(queue, token string) error

	writes      int         // calls of Tables.Set that were not rolled back
	undo        []undoEntry // one per write, unless Tables is an Undoer
	generations int         // created so far
	damaged     int         // messages failed for a damaged payload so far
	notCopying  bool        // the store is known to have no copy marker

	buffered map[string]*queueTx // queues that UpdateBuffered has changed since Flush

	// Reset for each operation.
	queues      map[string]*queueTx
	promoted    int
	ticked      bool // Op.Ticked
	removing    bool // it has run a step of a removal
	lateChecked bool // expireFirst has done its work
	moreLate    bool // that may have left late messages
	uncapped    bool // its enqueues are exempt from MaxPending

	acked  string      // the generation that the operation has acked last
	recent recentReads // what the operation has read last
}

// undoEntry records what one write replaced.
type undoEntry struct {
	key    string
	old    any
	exists bool // after the write
}

// Changed reports whether the transaction has anything to commit.
func (tx *Tx) Changed() bool { return tx.writes > 0 }

// Revision returns the revision that the operations so far have produced.
func (tx *Tx) Revision() uint64 {
	if tx.Changed() {
		return tx.Base + 1
	}
	return tx.Base
}

// Update calls f, and rolls back its changes if it fails. The methods of Tx that
// use the tables may be called only inside Update or View.
func (tx *Tx) Update(f func(*Tx) error) error {
	tx.Flush()
	return tx.update(f, false)
}

// UpdateBuffered is like Update, for a batch of operations. Nearly all of them
// change the record of their queue, so it writes only the first change to each
// queue and leaves the others to Flush. The engine must call Flush before it
// commits or reads Tables itself.
func (tx *Tx) UpdateBuffered(f func(*Tx) error) error {
	if tx.buffered == nil {
		tx.buffered = map[string]*queueTx{}
	}
	return tx.update(f, true)
}

// Flush writes the queue records that UpdateBuffered has kept in memory.
func (tx *Tx) Flush() {
	for _, q := range tx.buffered {
		if q.unwritten != nil {
			q.write(*q.unwritten)
		}
	}
	clear(tx.buffered)
}

func (tx *Tx) update(f func(*Tx) error, buffer bool) error {
	mark := tx.writes
	clear(tx.queues)
	tx.promoted = 0
	tx.ticked = false
	tx.removing = false
	tx.lateChecked = false
	tx.moreLate = false
	tx.uncapped = false
	tx.acked = ""
	tx.recent = recentReads{}
	if err := catchAbort(func() error { return f(tx) }); err != nil {
		tx.rollback(mark)
		return err
	}
	for _, q := range tx.queues {
		q.save(buffer)
	}
	return nil
}

// View calls f and always rolls back. A read may promote scheduled messages to
// see their current state.
func (tx *Tx) View(f func(*Tx) error) error {
	tx.Flush()
	defer tx.rollback(tx.writes)
	return tx.update(f, false)
}

func (tx *Tx) rollback(mark int) {
	if tables, ok := tx.Tables.(Undoer); ok {
		tables.Undo(tx.writes - mark)
	} else {
		for _, u := range slices.Backward(tx.undo[mark:]) {
			tx.Tables.Set(u.key, u.old, u.exists)
		}
		tx.undo = tx.undo[:mark]
	}
	tx.writes = mark
	tx.recent = recentReads{}
}

// aborted carries an error up to Update, the way encoding/json unwinds. No
// transition can therefore mistake a failed read for a missing record.
type aborted struct{ err error }

func abortIf(err error) {
	if err != nil {
		panic(aborted{err})
	}
}

func catchAbort(f func() error) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case aborted:
			err = r.err
		default:
			panic(r)
		}
	}()
	return f()
}

// ErrInconsistent is returned when the records contradict each other.
var ErrInconsistent = errors.New("inconsistent records")

func inconsistent(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInconsistent, fmt.Sprintf(format, args...))
}

// get returns the record under key, or the zero value and false.
func get[T any](tx *Tx, key string) (record T, ok bool) {
	read := tx.recent.find(key)
	if read == nil {
		value, err := tx.Tables.Get(key)
		abortIf(err)
		read = tx.recent.add(key, value)
	}
	if read.Value == nil {
		return record, false
	}
	return read.Value.(T), true
}

// recentReads holds the last few results of Tables.Get. The rules of a transition
// each read what they need, so several ask for one key. Often that is missing,
// which an engine can tell only by searching all of its index.
type recentReads struct {
	records [4]Record
	next    int // the position to replace
}

func (r *recentReads) find(key string) *Record {
	for i := range r.records {
		if r.records[i].Key == key {
			return &r.records[i]
		}
	}
	return nil
}

func (r *recentReads) add(key string, value any) *Record {
	record := &r.records[r.next]
	*record = Record{key, value}
	r.next = (r.next + 1) % len(r.records)
	return record
}

// set replaces old with record. For both, the zero value means no record.
func set[T comparable](tx *Tx, key string, old, record T) {
	if old != record {
		tx.write(key, orNil(old), orNil(record))
	}
}

func orNil[T comparable](record T) any {
	var zero T
	if record == zero {
		return nil
	}
	return record
}

func (tx *Tx) write(key string, old, record any) {
	tx.Tables.Set(key, record, old != nil)
	tx.writes++
	if read := tx.recent.find(key); read != nil {
		read.Value = record
	}
	if _, ok := tx.Tables.(Undoer); !ok {
		tx.undo = append(tx.undo, undoEntry{key, old, record != nil})
	}
}

// scan yields the records in [from, to). The loop body must not write.
func (tx *Tx) scan(from, to string) iter.Seq2[string, any] {
	return func(yield func(string, any) bool) { abortIf(tx.Tables.Scan(from, to, yield)) }
}

func (tx *Tx) count(from, to string) int {
	n, err := tx.Tables.Count(from, to)
	abortIf(err)
	return n
}

func (tx *Tx) countUpTo(from, to string, limit int) int {
	tables, ok := tx.Tables.(LimitCounter)
	if !ok {
		return min(tx.count(from, to), limit)
	}
	n, err := tables.CountUpTo(from, to, limit)
	abortIf(err)
	return n
}

// indexEntry is an index key and the ID that it points to.
type indexEntry struct{ key, id string }

// seq returns the encoded sequence number at the end of the key.
func (e indexEntry) seq() string { return e.key[strings.LastIndexByte(e.key, ' ')+1:] }

func bySeq(a, b indexEntry) int { return strings.Compare(a.seq(), b.seq()) }

// entries returns the first limit entries of an index in [from, to).
func (tx *Tx) entries(from, to string, limit int) (list []indexEntry) {
	if limit <= 0 {
		return nil
	}
	for key, id := range tx.scan(from, to) {
		list = append(list, indexEntry{key, id.(string)})
		if len(list) == limit {
			break
		}
	}
	return list
}

// oldest merges index ranges whose keys are a prefix and a sequence number. It
// returns the first limit entries at or after the sequence number from.
func (tx *Tx) oldest(prefixes []string, from uint64, limit int) (list []indexEntry) {
	for _, p := range prefixes {
		list = append(list, tx.entries(p+number(from), end(p), limit)...)
	}
	slices.SortFunc(list, bySeq)
	return list[:min(limit, len(list))]
}

// fullDiskCauseBytes keeps long error texts from using up an engine's reserve.
const fullDiskCauseBytes = 64

// cause returns the text to store for the cause of a retry or failure.
func (tx *Tx) cause(text string) string {
	if tx.DiskFull {
		return cutText(text, fullDiskCauseBytes)
	}
	return text
}

// increment returns n+1, and aborts if that would exceed MaxNumber.
func increment(n uint64, what string) uint64 {
	if n >= MaxNumber {
		abortIf(exhausted(what, n))
	}
	return n + 1
}
