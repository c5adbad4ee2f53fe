package core

import (
	"cmp"
	"hash/maphash"
	"strings"

	"example.com/holdfast/queue"
)

// Messages yields every stored message in the order of its record key, including
// those that a removal hides. The loop body must not write.
func (tx *Tx) Messages(yield func(Ref) bool) {
	for _, table := range []string{failedTable + " ", slotTable + " "} {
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
func (tx *Tx) Hidden(m Ref) bool { return tx.queue(m.Queue).hides(m.State) }

// Check reads every record and returns ErrInconsistent if the indexes, counts
// or counters do not match the messages.
func (tx *Tx) Check() error {
	tx.refuseIfCopying()

	// Add the hash of each expected index entry and subtract that of each
	// stored one. This needs one pass and no memory per message.
	seed, balance, counts, fence := maphash.MakeSeed(), map[string]uint64{}, map[string]*Counts{}, tx.Fence()
	hash := func(key, id string) uint64 { return maphash.Comparable(seed, indexEntry{key, id}) }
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
			if m := r.front(); m.Key == "" && m.State == queue.Blocked || r.Pending != nil && r.Pending != m && r.Pending.State != queue.Blocked {
				return inconsistent("%s/%s has the wrong state", name, rest)
			}
		case Failed:
			balance[r.Queue] += hash(originKey(r.Queue, name, rest), r.ID)
		case string:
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
			if counts[m.Queue] == nil {
				counts[m.Queue] = &Counts{}
			}
			*counts[m.Queue].of(m.State)++
		}
	}
	for name, difference := range balance {
		if difference != 0 {
			return inconsistent("the indexes of queue %s do not match its messages", name)
		}
	}
	for name, q := range tx.queues {
		n, c := *cmp.Or(counts[name], &Counts{}), q.Counters
		if q.Counts != n || uint64(n.Failed) != c.Failed-c.Reprocessed-c.Purged ||
			uint64(n.pending()+n.Processing) != c.Enqueued+c.Reprocessed-c.Superseded-c.Completed-c.Failed-c.Cleared {
			return inconsistent("queue %s holds %+v, but its counts are %+v and its counters %+v", name, n, q.Counts, c)
		}
	}
	return nil
}

// checkHead checks the rule that updateHead maintains.
func (q *queueTx) checkHead(key string) error {
	head, leased := q.head(key)
	ready, _ := get[string](q.tx, prefix(turnIndex, q.name)+key)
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
