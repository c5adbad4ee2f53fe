package core

import (
	"hash/maphash"
	"strings"

	"example.com/holdfast/queue"
)

// Messages yields every stored message in the order of its record key, including
// those that a removal hides. The loop body must not write.
func (tx *Tx) Messages(yield func(Ref) bool) {
	for _, table := range []string{failedTable + " ", noteTable + " ", slotTable + " "} {
		for key, record := range tx.scan(table, end(table)) {
			for ref := range Refs(key, record) {
				if !yield(ref) {
					return
				}
			}
		}
	}
}

// Hidden reports whether an unfinished removal is going to delete m. Its
// payload will not be read again.
func (tx *Tx) Hidden(m Ref) bool {
	q := tx.queue(m.Queue)
	return q.hides(m.State) || q.Removal == deleteQueue
}

// Check reads every record and returns ErrInconsistent if the indexes, counts
// or counters do not match the messages.
func (tx *Tx) Check() error {
	tx.refuseIfCopying()

	// Add the hash of each expected index entry and subtract that of each
	// stored one. This needs one pass and no memory per message.
	seed := maphash.MakeSeed()
	balance := map[string]uint64{}
	counts := map[string]*Counts{}
	fence := tx.Fence()
	hash := func(key, id string) uint64 { return maphash.Comparable(seed, indexEntry{key, id}) }
	groupHash := func(name string, g Group) uint64 { // it is additive in the counts
		return uint64(g.Pending)*hash("pending", name) + uint64(g.Ready)*hash("ready", name) + uint64(g.Processing)*hash("processing", name)
	}
	countsOf := func(name string) *Counts {
		if counts[name] == nil {
			counts[name] = &Counts{}
		}
		return counts[name]
	}
	lastKey := ""
	for key, record := range tx.scan("", "\xff") {
		name, rest := splitKey(key)
		switch r := record.(type) {
		case Queue:
			if q := tx.queue(name); q.importing() {
				if into, _ := get[string](tx, importKey(r.Import.Token)); into != name {
					return inconsistent("queue %s is locked by an unknown import", name)
				}
			}
		case Slot:
			for _, key := range indexKeys(nil, name, r) {
				balance[name] += hash(key, rest)
			}
			for m := range r.messages {
				if group := m.meta().Group; group != "" {
					var g Group
					g.add(group, Slot{Pending: m}, 1)
					balance[name] += groupHash(group, g)
				}
			}
			if !r.statesAgree() {
				return inconsistent("%s/%s has the wrong state", name, rest)
			}
		case Failed:
			balance[r.Queue] += hash(originKey(r.Queue, name, rest), r.ID)
			if _, n := tx.queue(r.Queue).outcomeNote(r.ID, r.Message.Generation); n.Namespace != name || n.FailedName != rest {
				return inconsistent("failed message %s has no outcome", rest)
			}
		case Note:
			if r.expiry() != 0 {
				balance[name] += hash(timeKey(expiryIndex, r.expiry(), name, rest), rest)
			}
			if ended, recent := tx.queue(name).finishedKeys(r); ended != "" {
				balance[name] += hash(ended, rest) + hash(recent, rest)
			}
			if tx.queue(name).needsParent(rest) {
				balance[name] -= hash(rest, "")
			}
			abortIf(tx.queue(name).checkNote(rest, r))
		case Periodic:
			balance[name] += hash(timeKey(tickIndex, r.Next, name, rest), rest)
			if r.PlannedAt != 0 {
				balance[name] += hash(timeKey(planIndex, r.PlannedAt, name, rest), rest)
			}
			countsOf(name).Periodic++
		case Group:
			for _, key := range []string{groupIndexKey(name, rest, r), pausedIndexKey(name, rest, r)} {
				if key != "" {
					balance[name] += hash(key, rest)
				}
			}
			balance[name] -= groupHash(rest, r)
			countsOf(name).Held += r.held()
			abortIf(tx.queue(name).checkGroup(rest, r))
		case string:
			switch table, _, _ := strings.Cut(key, " "); table {
			case delayIndex, drainedIndex, notAfterIndex, expiryIndex, planIndex, tickIndex:
				name = queueOf(indexEntry{key: key})
			case recentIndex:
				name = queueOfFinished(key)
			}
			if !strings.HasPrefix(key, importTable) {
				balance[name] -= hash(key, r)
			}
			if group, _, _ := strings.Cut(key, "\t"); strings.HasPrefix(key, keyIndex) && group != lastKey {
				lastKey = group
				_, messageKey := splitKey(group)
				abortIf(tx.queue(name).checkHead(messageKey))
			}
		}
		for m := range Refs(key, record) {
			if m.Seq >= tx.queue(m.Queue).Next || m.Lease != nil && m.Lease.Fence > fence {
				return inconsistent("%s/%s has a sequence number or fence that was never issued", m.Queue, m.ID)
			}
			for i := range m.meta().Children {
				if name := childName(m.Generation, i); tx.queue(m.Queue).Removal != deleteQueue {
					balance[m.Queue] += hash(name, "")
				}
			}
			if m.Retained() {
				countsOf(m.Queue).RetainedBytes += m.Payload.Size
			} else {
				abortIf(tx.queue(m.Queue).checkMeta(m))
				countsOf(m.Queue).add(m.Message, 1)
			}
		}
	}
	for name, difference := range balance {
		if difference != 0 {
			return inconsistent("the indexes or groups of queue %s do not match its messages", name)
		}
	}
	for name, q := range tx.queues {
		n := *countsOf(name)
		c := q.Counters
		if q.Counts != n || uint64(n.Failed) != c.Failed-c.Reprocessed-c.Purged ||
			uint64(n.pending()+n.Processing) != c.Enqueued+c.Reprocessed-c.Superseded-c.Completed-c.Failed-c.Cleared-c.Cancelled-c.Expired {
			return inconsistent("queue %s holds %+v, but its counts are %+v and its counters %+v", name, n, q.Counts, c)
		}
	}
	return nil
}

// statesAgree reports whether each blocked message of s has a reason to be
// blocked, and a generation behind another is blocked.
func (s Slot) statesAgree() bool {
	front := s.front()
	if front.State == queue.Blocked && front.Key == "" && !front.waiting() {
		return false
	}
	if s.Pending != nil && s.Pending != front {
		return s.Pending.State == queue.Blocked
	}
	return true
}

// needsParent reports whether name is that of a child note that neither a sweep
// nor a removal is going to delete.
func (q *queueTx) needsParent(name string) bool {
	rest, isChild := strings.CutPrefix(name, childPrefix)
	if !isChild || q.Removal == deleteQueue {
		return false
	}
	parent, _, _ := strings.Cut(rest, ":")
	marker := storedNote[FlowNote](q, flowName(parent))
	return marker == FlowNote{} || marker.Retained
}

// checkNote checks that a note that never expires refers to a stored message.
func (q *queueTx) checkNote(name string, note Note) error {
	if note.expiry() != 0 {
		return nil
	}
	switch n := note.(type) {
	case OutcomeNote:
		q.tx.failedOf(n)
	case HistoryNote:
		if q.Removal != deleteQueue && !q.stores(n.ID, strings.TrimPrefix(name, historyPrefix)) {
			return inconsistent("%s/%s has a history, but no message", q.name, n.ID)
		}
	case UniqueNote:
		m := q.findStored(n.ID, n.Generation)
		if !m.needsUnique(strings.TrimPrefix(name, uniquePrefix)) || m.State == queue.Failed && !m.meta().KeepsUniqueIfFailed() {
			return inconsistent("%s/%s holds a unique key, but is not a stored message that keeps it", q.name, n.ID)
		}
	}
	return nil
}

// liveMeta returns the Meta of a child. It is zero unless the child is live.
func (q *queueTx) liveMeta(n ChildNote) *Meta {
	for _, m := range q.slot(n.ID).selected(n.Generation) {
		return m.meta()
	}
	return &noMeta
}

// checkMeta checks a message against its unique key and its children.
func (q *queueTx) checkMeta(m Ref) error {
	if m.Meta != nil && !q.Extended {
		return inconsistent("%s/%s has optional fields, but its queue is not marked for them", q.name, m.ID)
	}
	x := m.meta()
	owner, _ := q.uniqueOwner(x.Unique)
	if x.Unique != "" && !x.Cancelled && m.State != queue.Failed && (owner.ID != m.ID || owner.Expires != 0) {
		return inconsistent("%s/%s does not hold its unique key", q.name, m.ID)
	}
	if q.hides(m.State) {
		return nil // its children no longer update it
	}
	live, failed := 0, 0
	for i := range x.Children {
		n := q.child(m.Generation, i)
		if n.live() {
			live++
			if n.ID == "" || q.tx.queue(n.Queue).liveMeta(n).Parent.Generation != m.Generation {
				return inconsistent("%s/%s waits for child %d, which is not live", q.name, m.ID, i)
			}
		} else if n.FailedName != "" && !q.tx.failedOf(n.ending()).Message.meta().Optional {
			failed++
		}
	}
	if live != x.LiveChildren || failed != x.FailedChildren {
		return inconsistent("%s/%s counts %d live and %d failed children, but has %d and %d", q.name, m.ID, x.LiveChildren, x.FailedChildren, live, failed)
	}
	return nil
}

// checkHead checks the rule that updateHead maintains.
func (q *queueTx) checkHead(key string) error {
	head, leased := q.head(key)
	ready, _ := get[string](q.tx, prefix(headIndex, q.name)+key)
	ok := ready == head.id
	if !ok && ready == "" {
		_, m := q.resolve(head)
		ok = m.State == queue.Scheduled
	}
	if p := keyPrefix(q.name, key) + rankLeased; !ok || leased && q.tx.count(p, end(p)) > 1 {
		return inconsistent("the messages of key %q in queue %s are not in order", key, q.name)
	}
	return nil
}

// checkGroup checks what putGroup derives from the group's messages.
func (q *queueTx) checkGroup(name string, g Group) error {
	var priority int64
	if g.Ready > 0 {
		_, m := q.resolve(q.firstMember(name))
		priority = int64(m.meta().Priority)
	}
	switch {
	case !q.Extended || g.Turn > q.Groups.LastTurn || g.Priority != priority:
		return inconsistent("group %q of queue %s has the wrong turn or priority", name, q.name)
	case g.HeldUntil == Indefinitely && q.heldUntil(g) != Indefinitely && q.Groups.Review == "":
		return inconsistent("group %q of queue %s is held without a reason", name, q.name)
	case (g.Expires != 0) != (g.live() == 0 && !g.Paused):
		return inconsistent("group %q of queue %s has the wrong expiry", name, q.name)
	}
	return nil
}
