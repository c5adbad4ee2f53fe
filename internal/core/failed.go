package core

import (
	"cmp"
	"strconv"
	"strings"

	"example.com/holdfast/queue"
)

func (tx *Tx) fail(r queue.Receipt, o queue.FailOptions) (string, error) {
	q, s, err := tx.claimed(r)
	if err != nil || q.finishIfCancelled(r.ID, s, o.Error) {
		return "", err
	}
	name := cmp.Or(o.As, r.ID)
	if err := q.checkFailedName(name); err != nil {
		return "", err
	}
	m := *s.Claimed
	m.LastError = cmp.Or(tx.cause(o.Error), m.LastError)
	q.recordAttempt(r.ID, s.Claimed, string(queue.Failed), o.Error)
	q.finish(r.ID, s, s.Claimed, &q.Counters.Failed, q.addFailed(name, r.ID, m, tx.Now.Millis()))
	return name, nil
}

// checkFailedName returns queue.ErrFailedExists if name is taken.
func (q *queueTx) checkFailedName(name string) error {
	if f, taken := get[Failed](q.tx, failedKey(q.Namespace, name)); taken {
		if !q.tx.removing { // a removal that fails a parent must not wait for another
			q.tx.queue(f.Queue).awaitRemoval() // it may free the name
		}
		return failedExists(name, f.Queue, f.ID)
	}
	return nil
}

// giveUp fails a message of s, changed to m, under a free name, and
// returns that name.
func (q *queueTx) giveUp(id string, s Slot, m Message) string {
	name := id
	for n := 1; q.checkFailedName(name) != nil; n++ {
		name = id + "~" + m.Generation
		if n > 1 {
			name += "-" + strconv.Itoa(n)
		}
	}
	q.finish(id, s, s.selected(m.Generation)[0], &q.Counters.Failed, q.addFailed(name, id, m, q.tx.Now.Millis()))
	return name
}

// addFailed stores m as failed and returns its outcome.
func (q *queueTx) addFailed(name, id string, m Message, at int64) OutcomeNote {
	if m.Attempts > 0 || m.DelayedAt != 0 { // only the producer's due time outlasts a failure
		m.NotBefore = 0
		m.DelayedAt = 0
	}
	m.State = queue.Failed
	m.Lease = nil
	m.Returned = ""
	q.putFailed(q.Namespace, name, Failed{q.name, id, at, &m})
	return OutcomeNote{ID: id, Generation: m.Generation, State: queue.Failed, EndedAt: at, Error: m.LastError, Namespace: q.Namespace, FailedName: name}
}

func (q *queueTx) putFailed(namespace, name string, f Failed) {
	q.tx.write(failedKey(namespace, name), nil, f)
	q.tx.write(originKey(q.name, namespace, name), nil, f.ID)
	q.Counts.add(f.Message, 1)
}

// removeFailed deletes a failed message and increments counter.
func (q *queueTx) removeFailed(namespace, name string, f Failed, counter *uint64) {
	q.tx.write(failedKey(namespace, name), f, nil)
	q.tx.write(originKey(q.name, namespace, name), f.ID, nil)
	q.Counts.add(f.Message, -1)
	*counter++
}

// resolveFailed returns the failed message that a key of originIndex points to.
func (tx *Tx) resolveFailed(key string) (namespace, name string, f Failed) {
	_, rest := splitKey(key)
	namespace, name, _ = strings.Cut(rest, " ")
	f, ok := get[Failed](tx, failedKey(namespace, name))
	if !ok {
		abortIf(inconsistent("index entry %q has no failed message", key))
	}
	return namespace, name, f
}

func (tx *Tx) reprocess(ref queue.Ref, o queue.ReprocessOptions) error {
	failure, f, err := tx.failure(ref, o.Only)
	if err != nil {
		return err
	}
	q := tx.writable(f.Queue)
	s := q.slot(f.ID)
	if s.Claimed != nil {
		return inFlight(f.Queue, f.ID)
	}
	m := *f.Message.withoutNotAfter() // or reprocessing could only expire it
	if m.meta().Doubtful && !o.Doubtful {
		return doubtful(f.Queue, f.ID)
	}
	if n := m.meta().FailedChildren; n > 0 {
		return childrenFailed(f.Queue, f.ID, n)
	}
	if m.meta().LostChild && !o.WithoutChildren {
		return childLost(f.Queue, f.ID)
	}
	if owner, held := q.uniqueOwner(m.meta().Unique); held && owner.Generation != m.Generation {
		return uniqueHeld(f.Queue, owner.ID)
	}
	if m.meta().LostChild { // the caller has decided to go without it
		m = *m.edited(func(x *Meta) { x.LostChild = false })
	}
	if m.meta().Doubtful {
		m = *m.edited(func(x *Meta) { x.Doubtful = false })
	}
	if m.meta().Damaged { // the next claim checks it again
		m = *m.edited(func(x *Meta) { x.Damaged = false })
	}
	m.Returned = reprocessed
	m.Uncounted = m.Attempts
	m.Expiries = 0
	if m.Meta != nil {
		m = *m.edited(func(x *Meta) {
			x.UncountedExpiries = 0
			x.EarlierFailures = 0
			x.Snoozes = 0
			if o.FromStart {
				x.Checkpoint = nil
			}
		})
	}
	tx.trackUnhandled(&m)
	q.removeFailed(failure.Namespace, failure.FailedName, f, &q.Counters.Reprocessed)
	q.replaceFailure(f, OutcomeNote{})
	q.putSlot(f.ID, s, Slot{s.Pending, &m})
	q.takeUnique(f.ID, &m)
	q.childReprocessed(f.ID, &m)
	return nil
}

func (tx *Tx) purge(ref queue.Ref, only queue.Failure) error {
	failure, f, err := tx.failure(ref, only)
	if err != nil {
		return err
	}
	tx.writable(f.Queue).purge(failure.Namespace, failure.FailedName, f)
	return nil
}

func (q *queueTx) purge(namespace, name string, f Failed) {
	q.endFailed(namespace, name, f, OutcomeNote{State: queue.Failed, EndedAt: f.FailedAt, Error: f.Message.LastError})
}

// endFailed removes a failed message for good. n says how it ended.
func (q *queueTx) endFailed(namespace, name string, f Failed, n OutcomeNote) {
	m := f.Message
	n.ID = f.ID
	n.Generation = m.Generation
	q.removeFailed(namespace, name, f, &q.Counters.Purged)
	retained := q.retained(m, n)
	q.replaceFailure(f, retained)
	q.releaseUnique(f.ID, m)
	q.leave(m, retained.Message != nil, n.State == queue.Cancelled)
	q.childPurged(m, n)
}

// replaceFailure replaces the outcome that points to f.
func (q *queueTx) replaceFailure(f Failed, n OutcomeNote) {
	if name, _ := q.outcomeNote(f.ID, f.Message.Generation); name != "" {
		q.putOutcome(name, n)
	}
}
