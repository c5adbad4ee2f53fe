package core

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// A Note is a record of the note table: something that a queue remembers about a
// generation outside its slot. The types share a table because one index and
// one sweep expire them all.
type Note interface {
	// expiry returns the time from which a sweep may delete the note, or 0.
	expiry() int64
}

// An OutcomeNote says how a generation ended. Its name is lastName for the
// generation of an ID that ended last, and pastName for earlier ones.
type OutcomeNote struct {
	ID         string      `json:"id,omitzero"`
	Generation string      `json:"gen,omitzero"`
	State      queue.State `json:"state,omitzero"`
	EndedAt    int64       `json:"at,omitzero"`
	Result     string      `json:"result,omitzero"`
	Error      string      `json:"error,omitzero"`
	Namespace  string      `json:"namespace,omitzero"` // of the failed record
	FailedName string      `json:"failed,omitzero"`    // empty once that is gone
	Expires    int64       `json:"expires,omitzero"`   // 0 while there is a failed record
	Seq        uint64      `json:"seq,omitzero"`
	Message    *Message    `json:"message,omitzero"` // see retain.go
}

// A UniqueNote names the owner of a unique key.
type UniqueNote struct {
	ID         string `json:"id,omitzero"`
	Generation string `json:"gen,omitzero"`
	Expires    int64  `json:"expires,omitzero"` // set once the owner has completed
}

// A ChildNote describes one child of a parent. It is kept in the parent's queue
// for as long as the parent.
type ChildNote struct {
	Queue      string `json:"queue,omitzero"`
	ID         string `json:"id,omitzero"`
	Generation string `json:"gen,omitzero"`

	// These are as in OutcomeNote, and zero while the child is live.
	State      queue.State `json:"state,omitzero"`
	EndedAt    int64       `json:"at,omitzero"`
	Result     string      `json:"result,omitzero"`
	Error      string      `json:"error,omitzero"`
	Namespace  string      `json:"namespace,omitzero"`
	FailedName string      `json:"failed,omitzero"`
}

// A FlowNote marks a parent that is gone while its child notes are not. It
// expires at once, so that the next sweep deletes them.
type FlowNote struct {
	Generation string      `json:"gen,omitzero"`   // of the parent
	State      queue.State `json:"state,omitzero"` // queue.Cancelled: cancel the children too
	Expires    int64       `json:"expires,omitzero"`

	// Retained makes the sweep cancel the children from the position Next on, and
	// leave their notes to the retained parent.
	Retained bool  `json:"retained,omitzero"`
	Next     int64 `json:"next,omitzero"`
}

// A RemovalNote marks a queue whose removal is unfinished. It expires at once,
// so that the next sweep continues the removal.
type RemovalNote struct {
	Expires int64 `json:"expires,omitzero"`
}

func (n OutcomeNote) expiry() int64 { return n.Expires }
func (n UniqueNote) expiry() int64  { return n.Expires }
func (n ChildNote) expiry() int64   { return 0 }
func (n FlowNote) expiry() int64    { return n.Expires }
func (n RemovalNote) expiry() int64 { return n.Expires }

// The start of a note's name determines its type.
const (
	lastPrefix    = "last:"
	pastPrefix    = "past:"
	uniquePrefix  = "unique:"
	childPrefix   = "child:"
	flowPrefix    = "flow:"
	historyPrefix = "history:"
	removalName   = "removal"
)

func lastName(id string) string            { return lastPrefix + id }
func pastName(generation string) string    { return pastPrefix + generation }
func uniqueName(digest string) string      { return uniquePrefix + digest }
func flowName(parent string) string        { return flowPrefix + parent }
func historyName(generation string) string { return historyPrefix + generation }

func childName(parent string, position int) string {
	return fmt.Sprintf("%s%s:%04d", childPrefix, parent, position)
}

// decodeNote is the part of Decode for the note table.
func decodeNote(name string, unmarshal func(any) error) (any, error) {
	switch {
	case strings.HasPrefix(name, lastPrefix), strings.HasPrefix(name, pastPrefix):
		return decode(unmarshal, OutcomeNote.valid)
	case strings.HasPrefix(name, historyPrefix):
		return decode(unmarshal, HistoryNote.valid)
	case strings.HasPrefix(name, uniquePrefix):
		return decode(unmarshal, func(n UniqueNote) bool { return n.ID != "" && n.Expires >= 0 })
	case strings.HasPrefix(name, childPrefix):
		return decode(unmarshal, func(n ChildNote) bool { return n.ID != "" })
	case strings.HasPrefix(name, flowPrefix):
		return decode(unmarshal, func(n FlowNote) bool { return n.Expires > 0 && n.Next >= 0 })
	case name == removalName:
		return decode(unmarshal, func(n RemovalNote) bool { return n.Expires > 0 })
	}
	return nil, errors.New("unknown kind of note")
}

func (n OutcomeNote) valid() bool {
	if m := n.Message; m != nil {
		if m.Generation != n.Generation || m.State != n.State || m.Lease != nil || n.Expires == 0 || !m.validFields() {
			return false
		}
		if m.State == queue.Failed || !slices.Contains(validate.FinishedStates, m.State) {
			return false
		}
	}
	return n.ID != "" && n.Expires >= 0
}

// atOnce is a time that has passed.
const atOnce = 1

func noteKey(queueName, name string) string { return noteTable + " " + queueName + " " + name }

// timeKey returns the key in an index by time, or "" if at is 0.
func timeKey(index string, at int64, queueName, name string) string {
	if at == 0 {
		return ""
	}
	return index + " " + number(at) + " " + queueName + " " + name
}

// moveEntry replaces the index entry old with key. Either may be empty.
func (tx *Tx) moveEntry(old, key, name string) {
	if old != key && old != "" {
		tx.write(old, name, nil)
	}
	if old != key && key != "" {
		tx.write(key, nil, name)
	}
}

// dueEntries returns the first entries of expiryIndex or tickIndex that are due.
func (tx *Tx) dueEntries(index string, limit int) []indexEntry {
	return tx.entries(index+" ", index+" "+number(tx.Now.Millis()+1), limit)
}

// timeOf returns the time in an entry of an index by time.
func timeOf(e indexEntry) int64 {
	text, _ := splitKey(e.key)
	at, err := strconv.ParseInt(text[min(1, len(text)):], 10, 64)
	if err != nil {
		abortIf(inconsistent("malformed index key %q", e.key))
	}
	return at
}

// queueOf returns the queue name in an entry of an index by time.
func queueOf(e indexEntry) string {
	_, rest := splitKey(e.key)
	name, _, _ := strings.Cut(rest, " ")
	return name
}

// storedNote returns a note even if it has expired. It is zero if there is none.
func storedNote[T Note](q *queueTx, name string) T {
	n, _ := get[T](q.tx, noteKey(q.name, name))
	return n
}

// currentNote returns a note that has not expired. It is zero if there is none.
func currentNote[T Note](q *queueTx, name string) (T, bool) {
	n, ok := get[T](q.tx, noteKey(q.name, name))
	if !ok || q.tx.expired(n) {
		var none T
		return none, false
	}
	return n, true
}

func (tx *Tx) expired(n Note) bool { return n.expiry() != 0 && n.expiry() <= tx.Now.Millis() }

// putNote stores a note, or deletes it if n is nil.
func (q *queueTx) putNote(name string, n Note) {
	old := storedNote[Note](q, name)
	set(q.tx, noteKey(q.name, name), old, n)
	q.tx.moveEntry(q.expiryKey(name, old), q.expiryKey(name, n), name)
	q.Counts.RetainedBytes += retainedBytes(n) - retainedBytes(old)
	oldEnded, oldRecent := q.finishedKeys(old)
	ended, recent := q.finishedKeys(n)
	q.tx.moveEntry(oldEnded, ended, name)
	q.tx.moveEntry(oldRecent, recent, name)
	if n != nil {
		q.Extended = true
	}
}

func (q *queueTx) deleteNote(name string) { q.putNote(name, nil) }

// expiryKey returns the key of a note in expiryIndex, or "" if it has none.
func (q *queueTx) expiryKey(name string, n Note) string {
	if n == nil {
		return ""
	}
	return timeKey(expiryIndex, n.expiry(), q.name, name)
}

// names returns the first limit names in the queue's part of a table that have
// the prefix within and do not sort before from. Both may be empty.
func (q *queueTx) names(table, within, from string, limit int) (names []string) {
	p := prefix(table, q.name)
	for key := range q.tx.scan(p+max(within, from), end(p+within)) {
		if len(names) == limit {
			break
		}
		names = append(names, key[len(p):])
	}
	return names
}

// sweep ends some late messages, deletes some expired notes and groups, and does
// the work that the notes mark. It reports whether none is left.
func (tx *Tx) sweep() (done bool) {
	if tx.expireSome() {
		return false
	}
	for range removeStep {
		due := tx.dueEntries(expiryIndex, 1)
		if due == nil {
			return tx.sweepGroups()
		}
		q := tx.queue(queueOf(due[0]))
		name := due[0].id
		note := storedNote[Note](q, name)
		if q.expiryKey(name, note) != due[0].key {
			abortIf(inconsistent("index entry %q has no outcome or unique key", due[0].key))
		}
		switch note := note.(type) {
		case RemovalNote:
			q.continueRemoval()
			return false
		case FlowNote:
			q.dropChild(name, note)
		default:
			q.dropNote(name)
		}
	}
	return false
}
