package core

import (
	"crypto/sha256"
	"encoding/hex"

	"example.com/holdfast/queue"
)

// digest returns the stored form of a unique key, which may be any text.
func digest(key string) string {
	sum := sha256.Sum256([]byte(key))
	return hex.EncodeToString(sum[:20])
}

// uniqueOwner returns the generation that holds a unique key, if one does.
func (q *queueTx) uniqueOwner(digest string) (owner Note, held bool) {
	if digest == "" {
		return owner, false
	}
	return q.note(uniqueNote + digest)
}

// takeUnique makes m the owner of its unique key, which must be free. The note
// does not expire, so a live message always owns its key.
func (q *queueTx) takeUnique(id string, m *Message) {
	if key := m.meta().Unique; key != "" {
		q.putNote(uniqueNote+key, Note{ID: id, Generation: m.Generation})
	}
}

// releaseUnique starts the window of a completed message's key. After any other
// outcome the work is not done, so the key is free at once.
func (q *queueTx) releaseUnique(m *Message, outcome Note) {
	x := m.meta()
	if owner, held := q.uniqueOwner(x.Unique); held && owner.Generation == m.Generation {
		if owner.Expires = outcome.EndedAt + x.UniqueFor; outcome.State != queue.Completed {
			owner = Note{}
		}
		q.putNote(uniqueNote+x.Unique, owner)
	}
}
