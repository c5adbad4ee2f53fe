package core

import (
	"cmp"
	"strconv"
	"strings"

	"example.com/holdfast/queue"
)

func (tx *Tx) fail(r queue.Receipt, o queue.FailOptions) (string, error) {
	q, s, err := tx.claimed(r)
	if err != nil {
		return "", err
	}
	name := cmp.Or(o.As, r.ID)
	if err := q.checkFailedName(name); err != nil {
		return "", err
	}
	m := *s.Claimed
	m.LastError = cmp.Or(tx.cause(o.Cause), m.LastError)
	q.finish(r.ID, s, s.Claimed, &q.Counters.Failed)
	q.addFailed(name, r.ID, m, tx.Now.Millis())
	return name, nil
}

// checkFailedName returns queue.ErrFailedExists if name is taken.
func (q *queueTx) checkFailedName(name string) error {
	if f, taken := get[Failed](q.tx, failedKey(q.Namespace, name)); taken {
		q.tx.queue(f.Queue).awaitRemoval() // it may free the name
		return failedExists(name, f.Queue, f.ID)
	}
	return nil
}

// giveUp fails the front message of s, changed to m, under a free name, and
// returns that name.
func (q *queueTx) giveUp(id string, s Slot, m Message) string {
	name := id
	for n := 1; q.checkFailedName(name) != nil; n++ {
		if name = id + "~" + m.Generation; n > 1 {
			name += "-" + strconv.Itoa(n)
		}
	}
	q.finish(id, s, s.front(), &q.Counters.Failed)
	q.addFailed(name, id, m, q.tx.Now.Millis())
	return name
}

func (q *queueTx) addFailed(name, id string, m Message, at int64) {
	m.State, m.Lease, m.Returned, m.NotBefore = queue.Failed, nil, "", 0
	q.putFailed(q.Namespace, name, Failed{q.name, id, at, &m})
}

func (q *queueTx) putFailed(namespace, name string, f Failed) {
	q.tx.write(failedKey(namespace, name), nil, f)
	q.tx.write(originKey(q.name, namespace, name), nil, f.ID)
	q.Counts.Failed++
}

// removeFailed deletes a failed message and increments counter.
func (q *queueTx) removeFailed(namespace, name string, f Failed, counter *uint64) {
	q.tx.write(failedKey(namespace, name), f, nil)
	q.tx.write(originKey(q.name, namespace, name), f.ID, nil)
	q.Counts.Failed--
	*counter++
}

func (tx *Tx) failed(namespace, name string) (Failed, error) {
	f, ok := get[Failed](tx, failedKey(namespace, name))
	if !ok {
		return f, notFailed(name)
	}
	return f, nil
}

// resolveFailed returns the failed message that a key of originIndex points to.
func (tx *Tx) resolveFailed(key string) (namespace, name string, f Failed) {
	_, rest := splitKey(key)
	namespace, name, _ = strings.Cut(rest, " ")
	f, err := tx.failed(namespace, name)
	if err != nil {
		abortIf(inconsistent("index entry %q has no failed message", key))
	}
	return namespace, name, f
}

func (tx *Tx) reprocess(namespace, name string) error {
	f, err := tx.failed(namespace, name)
	if err != nil {
		return err
	}
	q := tx.writable(f.Queue)
	s := q.slot(f.ID)
	if s.Claimed != nil {
		return inFlight(f.Queue, f.ID)
	}
	m := *f.Message
	m.Returned, m.Uncounted, m.Expiries = reprocessed, m.Attempts, 0
	q.removeFailed(namespace, name, f, &q.Counters.Reprocessed)
	q.putSlot(f.ID, s, Slot{s.Pending, &m})
	return nil
}

func (tx *Tx) purge(namespace, name string) error {
	f, err := tx.failed(namespace, name)
	if err != nil {
		return err
	}
	q := tx.writable(f.Queue)
	q.removeFailed(namespace, name, f, &q.Counters.Purged)
	return nil
}
