package core

import (
	"crypto/sha256"
	"encoding/hex"

	"example.com/holdfast/queue"
)

// A UniqueNote does not expire while the key's owner is a live or failed message.
// If a Replace waits behind a claimed generation, both have the key and the newer
// one owns it.

func (x *Meta) uniqueForever() bool { return x.UniqueFor == queue.UniqueForever.Milliseconds() }

// KeepsUniqueIfFailed reports whether a failure leaves the message its unique
// key. The root of a flow keeps it because repeating the flow would repeat its
// children.
func (x *Meta) KeepsUniqueIfFailed() bool { return x.uniqueForever() || x.isRoot() }

// digest returns the stored form of a unique key, which may be any text.
func digest(key string) string {
	sum := sha256.Sum256([]byte(key))
	return hex.EncodeToString(sum[:20])
}

// uniqueOwner returns the generation that holds a unique key, if one does.
func (q *queueTx) uniqueOwner(digest string) (owner UniqueNote, held bool) {
	if digest == "" {
		return owner, false
	}
	return currentNote[UniqueNote](q, uniqueName(digest))
}

// needsUnique reports whether m keeps others from taking the key. m may be nil.
func (m *Message) needsUnique(digest string) bool {
	return m != nil && m.meta().Unique == digest && !m.meta().Cancelled
}

// takeUnique makes m the owner of its unique key.
func (q *queueTx) takeUnique(id string, m *Message) {
	if key := m.meta().Unique; key != "" {
		q.putNote(uniqueName(key), UniqueNote{ID: id, Generation: m.Generation})
	}
}

// releaseUnique frees the key of a message whose work will not be done, or
// returns it to the generation that m was waiting behind.
func (q *queueTx) releaseUnique(id string, m *Message) {
	key := m.meta().Unique
	if owner, _ := q.uniqueOwner(key); owner.Generation != m.Generation {
		return
	}
	if older := q.slot(id).Claimed; older.needsUnique(key) {
		q.takeUnique(id, older)
	} else {
		q.deleteNote(uniqueName(key))
	}
}

// startUniqueWindow keeps the key of a completed message for its UniqueFor. If
// its cancellation was requested, another message may hold the key for longer.
func (q *queueTx) startUniqueWindow(id string, m *Message) {
	x := m.meta()
	if x.UniqueFor == 0 {
		q.releaseUnique(id, m)
		return
	}
	window := UniqueNote{ID: id, Generation: m.Generation, Expires: q.tx.Now.Millis() + x.UniqueFor}
	owner, held := q.uniqueOwner(x.Unique)
	if !held || owner.Generation == m.Generation || owner.Expires != 0 && owner.Expires < window.Expires {
		q.putNote(uniqueName(x.Unique), window)
	}
}

// replaceOwner prepares a Replace of the live owner of in's unique key, and
// returns the ID that the new message must have.
func (q *queueTx) replaceOwner(owner UniqueNote, in queue.Message) (id string, err error) {
	if owner.ID == in.ID {
		return in.ID, nil
	}
	s := q.slot(owner.ID)
	if !s.Claimed.needsUnique(in.Unique) {
		q.finish(owner.ID, s, s.Pending, &q.Counters.Superseded, cancelled(byReplace))
		return in.ID, nil
	}
	// Only a message with the same ID can wait behind a claimed one. Taking that
	// ID must replace neither more nor less than the caller has named.
	if q.slot(in.ID).front() != nil || s.Pending != nil && !s.Pending.needsUnique(in.Unique) {
		return "", uniqueHeld(q.name, owner.ID)
	}
	return owner.ID, nil
}

// freeUnique frees a key whose owner has ended. A live one needs its key.
func (tx *Tx) freeUnique(name, digest string) error {
	q := tx.writable(name)
	owner, held := q.uniqueOwner(digest)
	if !held {
		return uniqueFree(name)
	}
	if q.slot(owner.ID).selected(owner.Generation) != nil {
		return uniqueLive(name, owner.ID)
	}
	q.deleteNote(uniqueName(digest))
	return nil
}
