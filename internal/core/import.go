package core

import (
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

// OpenImport marks a queue that only an import may change. The import's
// messages are therefore exactly those from FirstSeq on.
type OpenImport struct {
	Token    string `json:"token"`
	FirstSeq uint64 `json:"first_seq"`

	// Kept is the namespace and name of the last older failed message that
	// abandoning the import has passed.
	Kept string `json:"kept,omitzero"`
}

func (q *queueTx) importing() bool { return q.Import.Token != "" }

// importKey names the record of an import. The record outlives a closed import,
// so that running it again adds nothing.
func importKey(token string) string { return importTable + " " + token }

// ErrNotImporting is returned for an import that was closed or abandoned.
var ErrNotImporting = errors.New("the import is not in progress")

// Imported is a validated message from another store.
type Imported struct {
	ID      string
	Payload []byte
	State   queue.State // Ready, Processing (imported as released) or Failed
	Time    time.Time   // zero: now
}

// findImport returns the queue of an import, or nil if the token is unknown.
func (tx *Tx) findImport(token string) (q *queueTx, open bool) {
	name, known := get[string](tx, importKey(token))
	if !known {
		return nil, false
	}
	q = tx.queue(name)
	q.awaitRemoval()
	return q, q.Import.Token == token
}

func notImporting(token string, q *queueTx) error {
	if q == nil {
		return fmt.Errorf("import %s was abandoned: %w", token, ErrNotImporting)
	}
	return fmt.Errorf("import %s has already finished: %w", token, ErrNotImporting)
}

// OpenImport starts or resumes an import, and reports whether it is closed.
func (tx *Tx) OpenImport(name, token string) (closed bool, err error) {
	q, open := tx.findImport(token)
	switch {
	case q == nil:
		q = tx.writable(name)
		q.Import = OpenImport{Token: token, FirstSeq: q.Next}
		tx.write(importKey(token), nil, name)
		return false, nil
	case q.name != name:
		return false, fmt.Errorf("import %s is into queue %q, not %q; use another token: %w", token, q.name, name, queue.ErrInvalid)
	}
	return !open, nil
}

// Import adds the messages that the import has not added before.
func (tx *Tx) Import(token string, messages []Imported) (added int, err error) {
	q, open := tx.findImport(token)
	if !open {
		return 0, notImporting(token, q)
	}
	first := q.Next
	err = eachOfBatch(len(messages), func(i int) error { return q.importOne(messages[i]) })
	return int(q.Next - first), err
}

func (q *queueTx) importOne(in Imported) error {
	s := q.slot(in.ID)
	existing := s.Pending
	side := "pending"
	switch in.State {
	case queue.Processing:
		existing = s.Claimed
		side = "claimed"
	case queue.Failed:
		f, taken := get[Failed](q.tx, failedKey(q.Namespace, in.ID))
		if taken && (f.Queue != q.name || f.Message.Seq < q.Import.FirstSeq) {
			return q.checkFailedName(in.ID)
		}
		existing = f.Message
	}
	if existing != nil {
		if existing.Seq < q.Import.FirstSeq {
			return fmt.Errorf("%s/%s was already %s before the import: %w", q.name, in.ID, side, queue.ErrDuplicate)
		}
		return nil
	}

	// Count the transitions that would have led to the message's state.
	m := q.newMessage(in.Payload)
	if !in.Time.IsZero() {
		m.EnqueuedAt = in.Time.UnixMilli()
	}
	switch in.State {
	case queue.Processing:
		m.Attempts = 1
		m.Uncounted = 1
		m.Returned = released
		q.Counters.Claimed++
		q.Counters.Released++
		q.putSlot(in.ID, s, Slot{s.Pending, m})
	case queue.Failed:
		m.Attempts = 1
		m.LastError = "imported from a v1 failed directory"
		q.Counters.Claimed++
		q.Counters.Failed++
		q.recordOutcome(m, q.addFailed(in.ID, in.ID, *m, m.EnqueuedAt))
	default:
		q.putSlot(in.ID, s, Slot{m, s.Claimed})
	}
	return nil
}

// CloseImport unlocks the queue. Closing a closed import changes nothing.
func (tx *Tx) CloseImport(token string) error {
	q, open := tx.findImport(token)
	if q == nil {
		return notImporting(token, q)
	}
	if open {
		q.Import = OpenImport{}
	}
	return nil
}

// AbandonImport starts to remove an import and its messages. If done is false,
// FinishRemoval does the rest.
func (tx *Tx) AbandonImport(token string) (done bool, err error) {
	q, open := tx.findImport(token)
	switch {
	case q == nil:
		return true, nil
	case !open:
		return false, notImporting(token, q)
	}
	q.Removal = abandonImport
	return q.continueRemoval(), nil
}

// Imports calls f for every open and closed import, in token order.
func (tx *Tx) Imports(f func(token, queue string, closed bool)) {
	for key, name := range tx.scan(importKey(""), end(importKey(""))) {
		token, _ := splitKey(key)
		f(token, name.(string), tx.queue(name.(string)).Import.Token != token)
	}
}
