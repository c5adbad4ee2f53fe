package core

import (
	"fmt"
	"strconv"
	"strings"

	"example.com/holdfast/queue"
)

// A Note is what a queue remembers about a generation outside its slot. The
// start of its name says what for.
type Note struct {
	Queue      string      `json:"queue,omitzero"` // of a child
	ID         string      `json:"id,omitzero"`
	Generation string      `json:"gen,omitzero"`
	State      queue.State `json:"state,omitzero"` // how it ended; empty while it is live
	EndedAt    int64       `json:"at,omitzero"`
	Result     string      `json:"result,omitzero"`
	Error      string      `json:"error,omitzero"`
	Namespace  string      `json:"namespace,omitzero"`
	FailedName string      `json:"failed,omitzero"`
	Expires    int64       `json:"expires,omitzero"`
}

// Names of notes.
const (
	lastNote   = "last:"   // ID: outcome of the generation of that ID that ended last
	pastNote   = "past:"   // GENERATION: outcome of an earlier one
	uniqueNote = "unique:" // DIGEST: owner of a unique key
	childNote  = "child:"  // GENERATION:POSITION: a child of that parent

	// These mark unfinished work. They expire at once, so that a sweep does it.
	flowNote    = "flow:" // GENERATION: the parent is gone, and its child notes are not
	removalNote = "removal"
)

// atOnce is a time that has passed.
const atOnce = 1

func noteKey(queueName, name string) string { return noteTable + " " + queueName + " " + name }

func childName(parent string, position int) string {
	return fmt.Sprintf("%s%s:%04d", childNote, parent, position)
}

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
func (q *queueTx) storedNote(name string) Note {
	n, _ := get[Note](q.tx, noteKey(q.name, name))
	return n
}

// note returns a note that has not expired.
func (q *queueTx) note(name string) (n Note, ok bool) {
	n = q.storedNote(name)
	return n, n != Note{} && (n.Expires == 0 || n.Expires > q.tx.Now.Millis())
}

// putNote stores a note, or deletes it if n is zero.
func (q *queueTx) putNote(name string, n Note) {
	old := q.storedNote(name)
	set(q.tx, noteKey(q.name, name), old, n)
	q.tx.moveEntry(timeKey(expiryIndex, old.Expires, q.name, name), timeKey(expiryIndex, n.Expires, q.name, name), name)
	q.Extended = q.Extended || n != Note{}
}

// names returns the first limit names in the queue's part of a table.
func (q *queueTx) names(table, start string, limit int) (names []string) {
	p := prefix(table, q.name)
	for key := range q.tx.scan(p+start, end(p+start)) {
		if len(names) == limit {
			break
		}
		names = append(names, key[len(p):])
	}
	return names
}

// sweep deletes some expired notes and does the work that they mark. It reports
// whether none is left.
func (tx *Tx) sweep() (done bool) {
	for range removeStep {
		due := tx.dueEntries(expiryIndex, 1)
		if due == nil {
			return true
		}
		q, name := tx.queue(queueOf(due[0])), due[0].id
		switch n := q.storedNote(name); {
		case timeKey(expiryIndex, n.Expires, q.name, name) != due[0].key:
			abortIf(inconsistent("index entry %q has no outcome or unique key", due[0].key))
		case name == removalNote:
			q.continueRemoval()
			return false
		case strings.HasPrefix(name, flowNote):
			q.dropChild(name)
		default:
			q.putNote(name, Note{})
		}
	}
	return false
}
