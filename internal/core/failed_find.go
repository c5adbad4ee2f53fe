package core

import (
	"cmp"
	"strings"

	"example.com/holdfast/queue"
)

// nameIndex returns the prefix of the keys that continue with a namespace and a
// failed name, for one queue or, if queueName is empty, for all.
func nameIndex(queueName string) string {
	if queueName == "" {
		return failedTable + " "
	}
	return prefix(originIndex, queueName)
}

// namespaces returns the sorted namespaces in which a queue has failed messages,
// or any queue if queueName is empty. It reads one key of each.
func (tx *Tx) namespaces(queueName string) (list []string) {
	table := nameIndex(queueName)
	for from := table; ; {
		first := ""
		for key := range tx.scan(from, end(table)) {
			first = strings.Clone(key)
			break
		}
		if first == "" {
			return list
		}
		namespace, _, _ := strings.Cut(first[len(table):], " ")
		list = append(list, namespace)
		from = end(table + namespace + " ")
	}
}

// recentFailures is how many of a queue's newest failures findFailure examines.
const recentFailures = 32

// findFailure returns the outcome that points to a failed generation, or to the
// latest failure of the ID if generation is empty. It is zero if there is none.
//
// Outcomes are stored by generation, and only the last one of an ID by that ID.
// An earlier failure is looked for among the queue's newest, which makes it cheap
// to remove the failures of one ID in turn, and then by its failed name.
func (q *queueTx) findFailure(id, generation string) OutcomeNote {
	if _, n := q.outcomeNote(id, generation); n.FailedName != "" {
		return n
	}
	if generation != "" || q.Counts.Failed == 0 {
		return OutcomeNote{}
	}
	newest := prefix(endedIndex, q.name) + string(queue.Failed) + " "
	for _, e := range q.tx.entries(newest, end(newest), recentFailures) {
		if _, n := q.tx.resolveFinished(e); n.ID == id {
			return n
		}
	}
	return q.latestNamedAfter(id)
}

// latestNamedAfter returns the outcome of the latest failure of id that has the
// failed name ID or ID~generation, or zero.
func (q *queueTx) latestNamedAfter(id string) (latest OutcomeNote) {
	for _, namespace := range q.tx.namespaces(q.name) {
		plain := originKey(q.name, namespace, id)
		entries := q.tx.entries(plain, after(plain), 1)
		for from := plain + "~"; ; {
			batch := q.tx.entries(from, end(plain+"~"), recentFailures)
			entries = append(entries, batch...)
			if len(batch) < recentFailures {
				break
			}
			from = after(batch[len(batch)-1].key)
		}
		for _, e := range entries {
			_, _, f := q.tx.resolveFailed(e.key)
			_, n := q.outcomeNote(id, f.Message.Generation)
			later := cmp.Or(cmp.Compare(n.EndedAt, latest.EndedAt), cmp.Compare(n.Seq, latest.Seq)) > 0
			if n.FailedName != "" && (latest.FailedName == "" || later) {
				latest = n
			}
		}
	}
	return latest
}

// failure returns a failed message and the outcome that has its failed name. It
// requires the given failure, unless that is zero.
func (tx *Tx) failure(ref queue.Ref, only queue.Failure) (OutcomeNote, Failed, error) {
	n := tx.queue(ref.Queue).findFailure(ref.ID, ref.Generation)
	if n.FailedName == "" {
		return n, Failed{}, notFailed(ref.Queue, ref.ID)
	}
	f := tx.failedOf(n)
	same := only.Generation == n.Generation && only.Attempts == f.Message.Attempts && only.At.UnixMilli() == f.FailedAt
	if only.Generation != "" && !same {
		return n, f, failedAgain(ref.Queue, ref.ID)
	}
	return n, f, nil
}
