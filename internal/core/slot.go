package core

import (
	"slices"
	"strings"

	"example.com/holdfast/queue"
)

// queueTx is one operation's working copy of a queue record. Update stores it
// when the operation succeeds.
type queueTx struct {
	Queue
	tx      *Tx
	name    string
	stored  any // the Queue in the tables; nil if there is none
	deleted bool

	// unwritten is the result of the last operation, if that is newer than stored.
	unwritten *Queue

	foundHeld int // groups that the present claim has taken out of turnIndex
}

// queue returns the named queue. An unknown queue is empty, and is created only
// if the operation changes it.
func (tx *Tx) queue(name string) *queueTx {
	if q := tx.queues[name]; q != nil {
		return q
	}
	if q := tx.buffered[name]; q != nil {
		return tx.track(name, q.stored)
	}
	stored, err := tx.Tables.Get(queueTable + " " + name)
	abortIf(err)
	return tx.track(name, stored)
}

func (tx *Tx) track(name string, stored any) *queueTx {
	if q := tx.queues[name]; q != nil {
		return q
	}
	q := tx.buffered[name]
	if q == nil {
		q = &queueTx{tx: tx, name: name, stored: stored}
	}
	// A buffered queue may hold the changes of an operation that has failed.
	q.Queue = q.saved()
	q.deleted = false
	q.foundHeld = 0
	if tx.queues == nil {
		tx.queues = map[string]*queueTx{}
	}
	tx.queues[name] = q
	return q
}

// selectQueues returns the named queues, or all of them if names is empty.
func (tx *Tx) selectQueues(names []string) (queues []*queueTx) {
	for _, name := range names {
		queues = append(queues, tx.queue(name))
	}
	if len(names) == 0 {
		for key, stored := range tx.scan(queueTable+" ", end(queueTable+" ")) {
			name, _ := splitKey(key)
			queues = append(queues, tx.track(strings.Clone(name), stored))
		}
	}
	return queues
}

// writable returns a queue that the operation is about to change. It aborts if
// a removal or an import has locked the queue.
func (tx *Tx) writable(name string) *queueTx {
	tx.refuseIfCopying()
	q := tx.queue(name)
	q.awaitRemoval()
	if q.importing() {
		abortIf(tx.Importing(name, q.Import.Token))
	}
	return q
}

// saved returns the record as it was before the present operation.
func (q *queueTx) saved() Queue {
	if q.unwritten != nil {
		return *q.unwritten
	}
	record, _ := q.stored.(Queue)
	return record
}

// save ends an operation. Creating or deleting a queue is never buffered, so a
// scan of queueTable finds the right names.
func (q *queueTx) save(buffer bool) {
	before := q.saved()
	claimed := q.Counters.Claimed != before.Counters.Claimed
	resumed := before.Paused && !q.Paused || before.Pause.Until != 0 && q.Pause.Until == 0 && !q.Paused
	if claimed || resumed || before.Counts.claimable() == 0 && q.Counts.claimable() > 0 {
		q.WaitingSince = q.tx.Now.Millis()
	}
	switch {
	case q.deleted && q.stored != nil:
		q.write(nil)
		delete(q.tx.buffered, q.name)
	case q.deleted || q.Queue == before:
	case q.unwritten != nil:
		*q.unwritten = q.Queue
	case q.tx.buffered[q.name] != nil:
		q.unwritten = new(q.Queue)
	default:
		q.write(q.Queue)
		if buffer {
			q.tx.buffered[q.name] = q
		}
	}
}

func (q *queueTx) write(record any) {
	q.tx.write(queueTable+" "+q.name, q.stored, record)
	q.stored = record
}

func (q *queueTx) slot(id string) Slot {
	s, _ := get[Slot](q.tx, prefix(slotTable, q.name)+id)
	return s
}

// resolve returns the message that an index entry points to.
func (q *queueTx) resolve(e indexEntry) (Slot, *Message) {
	s := q.slot(e.id)
	if !slices.Contains(indexKeys(make([]string, 0, 8), q.name, s), e.key) {
		abortIf(inconsistent("index entry %q does not match message %s", e.key, e.id))
	}
	if s.Pending != nil && !strings.HasPrefix(e.key, headIndex) && number(s.Pending.Seq) == e.seq() {
		return s, s.Pending
	}
	return s, s.front()
}

// inStates returns the index prefixes of the queue's messages in those states.
func (q *queueTx) inStates(states ...queue.State) (prefixes []string) {
	for _, state := range states {
		if *q.Counts.of(state) == 0 {
			continue
		}
		for _, table := range stateIndexes[state] {
			if table != groupedIndex || q.Counts.Grouped > 0 {
				prefixes = append(prefixes, prefix(table, q.name))
			}
		}
	}
	return prefixes
}

// putSlot replaces the slot old with s. It derives the state of each message,
// and unblocks or blocks another message of the same key if necessary.
func (q *queueTx) putSlot(id string, old, s Slot) {
	for m := range s.messages {
		state := queue.Ready
		switch {
		case m.leased():
			state = queue.Processing
		case m != s.front() || m.waiting():
			state = queue.Blocked
		case m.NotBefore > q.tx.Now.Millis():
			state = queue.Scheduled
		case m.Key != "":
			state = queue.Blocked // until updateHead finds that it is first
		}
		s = s.withState(m, state)
	}
	q.writeSlot(id, old, s)

	// Only the front message of a slot can be the head of a key.
	before := old.frontKey()
	now := s.frontKey()
	if before != "" {
		q.updateHead(before)
	}
	if now != "" && now != before {
		q.updateHead(now)
	}
}

func (s Slot) frontKey() string {
	if m := s.front(); m != nil {
		return m.Key
	}
	return ""
}

func (s Slot) withState(m *Message, state queue.State) Slot {
	if m.State == state {
		return s
	}
	changed := *m
	changed.State = state
	return s.replace(m, &changed)
}

// writeSlot stores s as it is, and updates the indexes and counts.
func (q *queueTx) writeSlot(id string, old, s Slot) {
	set(q.tx, prefix(slotTable, q.name)+id, old, s)
	before := indexKeys(make([]string, 0, 8), q.name, old)
	now := indexKeys(make([]string, 0, 8), q.name, s)
	value := any(id) // allocated once
	for _, key := range before {
		if !slices.Contains(now, key) {
			q.tx.write(key, value, nil)
		}
	}
	for _, key := range now {
		if !slices.Contains(before, key) {
			q.tx.write(key, nil, value)
		}
	}
	for m := range old.messages {
		q.Counts.add(m, -1)
	}
	for m := range s.messages {
		q.Counts.add(m, 1)
		q.Extended = q.Extended || m.Meta != nil
	}
	if q.Counts.Grouped > 0 || q.Groups.LastTurn > 0 {
		q.countInGroups(old, s)
	}
}

// head returns the first queued message of a key. The entry is zero if there is
// none, or if a message of the key is leased.
func (q *queueTx) head(key string) (head indexEntry, leased bool) {
	p := keyPrefix(q.name, key)
	for _, e := range q.tx.entries(p, p+rankAbsent, 1) {
		if strings.HasPrefix(e.key[len(p):], rankLeased) {
			return indexEntry{}, true
		}
		head = e
	}
	return head, false
}

// keyLeased reports whether a message with this key is being processed.
func (q *queueTx) keyLeased(key string) (leased bool) {
	if key != "" {
		_, leased = q.head(key)
	}
	return leased
}

// updateHead makes the head of a key ready if it is due, and blocks any other.
func (q *queueTx) updateHead(key string) {
	head, _ := q.head(key)
	ready := indexEntry{key: prefix(headIndex, q.name) + key}
	ready.id, _ = get[string](q.tx, ready.key)
	if ready.id == head.id {
		return
	}
	if ready.id != "" {
		s, m := q.resolve(ready)
		q.writeSlot(ready.id, s, s.withState(m, queue.Blocked))
	}
	if head.id != "" {
		if s, m := q.resolve(head); m.State == queue.Blocked {
			q.writeSlot(head.id, s, s.withState(m, queue.Ready))
		}
	}
}

// waitsForTime reports whether the front message m is scheduled, or blocked by
// a scheduled message of its key.
func (q *queueTx) waitsForTime(m *Message) bool {
	if m.State == queue.Blocked && !m.waiting() {
		if head, _ := q.head(m.Key); head.id != "" {
			_, m = q.resolve(head)
		}
	}
	return q.tx.stateOf(m) == queue.Scheduled
}
