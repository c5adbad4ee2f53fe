package core

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// stateOf returns the state that reads report for m. See queueTx.status.
func (tx *Tx) stateOf(m *Message) queue.State {
	if m.State == queue.Scheduled && m.NotBefore <= tx.Now.Millis() {
		return queue.Ready
	}
	return m.State
}

func (tx *Tx) entry(name, id string, m *Message) queue.Entry {
	e := queue.Entry{
		Queue: name, ID: id, Generation: m.Generation, State: tx.stateOf(m), Seq: m.Seq,
		EnqueuedAt: time.UnixMilli(m.EnqueuedAt), NotBefore: optionalTime(m.NotBefore), Key: m.Key,
		Attempts: m.Attempts, Uncounted: m.Uncounted, Expiries: m.Expiries, Error: m.LastError,
		PayloadBytes: m.Payload.Size, Location: m.Payload.Object, Returned: m.returnReason(),
	}
	x := m.meta()
	e.NotAfter = optionalTime(x.NotAfter)
	e.Group = x.Group
	e.Kind = x.Kind
	e.Headers = maps.Clone(x.Headers)
	e.Priority = x.Priority
	e.Parent = x.Parent
	e.Children = x.Children
	e.LiveChildren = x.LiveChildren
	e.LostChild = x.LostChild
	e.Doubtful = x.Doubtful
	e.UncountedExpiries = x.UncountedExpiries
	e.EarlierFailures = x.EarlierFailures
	e.Snoozes = x.Snoozes
	e.Progress = m.progress()
	e.Cancelling = x.Cancelled
	if m.leased() {
		e.Receipt = tx.receipt(name, id, m)
		e.Label = m.Lease.Label
		e.Fence = m.Lease.Fence
		e.Deadline = optionalTime(m.Lease.Deadline)
		e.Overdue = m.Lease.Expired(tx.Now)
	}
	return e
}

func (tx *Tx) failedEntry(namespace, name string, f Failed) queue.Entry {
	e := tx.entry(f.Queue, f.ID, f.Message)
	e.Namespace = namespace
	e.FailedName = name
	e.FailedAt = time.UnixMilli(f.FailedAt)
	e.EndedAt = e.FailedAt
	e.Damaged = f.Message.meta().Damaged
	return e
}

// withPayload adds m's payload, checkpoint and history to e, or reports damage in
// LastError.
func (tx *Tx) withPayload(e queue.Entry, m *Message) queue.Entry {
	var part, damage string
	e.Payload, e.Checkpoint, part, damage = tx.contents(e.Queue, e.ID, m)
	e.History = tx.queue(e.Queue).history(m)
	if damage != "" {
		e.Error = "damaged " + part + ": " + damage
	}
	return e
}

// peek follows a claim of n messages. It must run in a View, which rolls back
// the leases that it takes.
func (tx *Tx) peek(name string, n int) (out []queue.Entry) {
	q := tx.queue(name)
	if q.paused() || q.hides(queue.Ready) {
		return nil
	}
	if err := catchAbort(func() error { q.expireFirst(); return nil }); !isRemovalPending(err) {
		abortIf(err) // a read must not wait for the removal of another queue
	}
	q.catchUpFor(n)
	q.refreshGroups(n)
	for {
		list := q.candidates(n - len(out))
		last := len(out)+len(list) == n || int64(len(list)) == q.Counts.claimable()
		for _, e := range list {
			s, m := q.resolve(e)
			out = append(out, tx.withPayload(tx.entry(name, e.id, m), m))
			if !last {
				leased := *m
				leased.Attempts++
				leased.Returned = ""
				leased.Lease = &Lease{}
				q.putClaimed(e.id, s, &leased)
			}
		}
		if last || len(list) == 0 {
			return out
		}
	}
}

func (tx *Tx) show(ref queue.Ref) (queue.Entry, error) {
	q := tx.queue(ref.Queue)
	q.catchUp(0)
	q.refreshGroups(0)
	s := q.visibleSlot(ref.ID)
	if live := s.selected(ref.Generation); live != nil {
		e := tx.withPayload(tx.entry(ref.Queue, ref.ID, live[0]), live[0])
		e.Blocker = q.blocker(ref.ID, s, live[0])
		return e, nil
	}
	_, n := q.outcomeNote(ref.ID, ref.Generation)
	if !n.Listed() {
		n = q.findFailure(ref.ID, ref.Generation)
	}
	e, m := q.finishedEntry(n)
	if m == nil {
		return e, q.notStored(ref.ID)
	}
	return tx.withPayload(e, m), nil
}

// notStored returns the error for a message that a retention could have kept.
func (q *queueTx) notStored(id string) error {
	if q.Settings.Retention == 0 {
		return notRetained(q.name, id)
	}
	return notFound(q.name, id)
}

// list returns a page of live messages, starting at the sequence number from.
// It examines at most rules.MaxClaim messages that do not match the filter.
func (tx *Tx) list(name string, from uint64, o queue.ListOptions) queue.Page {
	page := queue.Page{Revision: tx.Revision(), Confirmed: !tx.Unconfirmed}
	q := tx.queue(name)
	prefixes := q.listRanges(o, q.catchUp(0))
	if o.ID != "" {
		return q.listID(page, from, o)
	}
	for skipped := 0; ; {
		batch := tx.oldest(prefixes, from, o.Limit+1)
		for _, e := range batch {
			_, m := q.resolve(e)
			entry := tx.entry(name, e.id, m)
			match := !q.hides(m.State) && matches(o, entry)
			switch {
			case match && len(page.Entries) == o.Limit, skipped == rules.MaxClaim:
				page.Next = strconv.FormatUint(from-1, 10)
				return page
			case match:
				page.Entries = append(page.Entries, entry)
			default:
				skipped++
			}
			from = m.Seq + 1
		}
		if len(batch) <= o.Limit {
			return page
		}
	}
}

// listID is list for the generations of o.ID, which are in one slot.
func (q *queueTx) listID(page queue.Page, from uint64, o queue.ListOptions) queue.Page {
	live := q.visibleSlot(o.ID).selected("")
	slices.SortFunc(live, func(a, b *Message) int { return cmp.Compare(a.Seq, b.Seq) })
	for _, m := range live {
		e := q.tx.entry(q.name, o.ID, m)
		switch {
		case m.Seq < from || !matches(o, e):
		case len(page.Entries) == o.Limit:
			page.Next = strconv.FormatUint(m.Seq-1, 10)
		default:
			page.Entries = append(page.Entries, e)
		}
	}
	return page
}

// inState reports whether a ListOptions.State selects a message from its indexes.
func inState(filter, state queue.State) bool {
	switch filter {
	case queue.Live, queue.Finished:
		return true
	case queue.Pending:
		return state != queue.Processing
	}
	return state == filter
}

// matches reports whether the filters of o select e.
func matches(o queue.ListOptions, e queue.Entry) bool {
	switch {
	case !inState(o.State, e.State):
		return false
	case o.ID != "" && e.ID != o.ID:
		return false
	case o.Key != "" && e.Key != o.Key:
		return false
	case o.Group != "" && e.Group != o.Group:
		return false
	}
	return o.Kind == "" || e.Kind == o.Kind
}

// listRanges returns the index prefixes that contain the messages o selects.
func (q *queueTx) listRanges(o queue.ListOptions, behind bool) []string {
	states := []queue.State{o.State}
	switch {
	case o.Key != "":
		p := keyPrefix(q.name, o.Key)
		return []string{p + rankLeased, p + rankQueued, p + rankAbsent}
	case o.State == queue.Pending:
		states = []queue.State{queue.Ready, queue.Scheduled, queue.Blocked}
	case o.State == queue.Live:
		states = []queue.State{queue.Ready, queue.Scheduled, queue.Blocked, queue.Processing}
	case o.State == queue.Ready && behind:
		states = append(states, queue.Scheduled)
	}
	return q.inStates(slices.DeleteFunc(states, q.hides)...)
}

// listFailed returns a page of a namespace, with the same bound as list.
func (tx *Tx) listFailed(r nameRange, o queue.ListOptions) queue.Page {
	page := queue.Page{Revision: tx.Revision(), Confirmed: !tx.Unconfirmed}
	table := nameIndex(r.Queue)
	p := table + r.Namespace + " "
	last := ""
	skipped := 0
	for key, record := range tx.scan(after(p+o.After), end(p)) {
		f, ok := record.(Failed)
		if !ok {
			_, _, f = tx.resolveFailed(key)
		}
		namespace, name, _ := strings.Cut(strings.Clone(key[len(table):]), " ")
		entry := tx.failedEntry(namespace, name, f)
		match := !tx.queue(f.Queue).hides(queue.Failed) && matches(o, entry)
		if match && len(page.Entries) == o.Limit || skipped == rules.MaxClaim {
			page.Next = last
			break
		}
		last = strings.Clone(key[len(p):])
		if match {
			page.Entries = append(page.Entries, entry)
		} else {
			skipped++
		}
	}
	return page
}

// listNamed returns a page of the messages that have failed as o.FailedName. Each
// namespace has at most one.
func (tx *Tx) listNamed(r nameRange, o queue.ListOptions) queue.Page {
	page := queue.Page{Revision: tx.Revision(), Confirmed: !tx.Unconfirmed}
	namespaces := []string{r.Namespace}
	if r.AllNamespaces {
		namespaces = tx.namespaces(r.Queue)
	}
	last := ""
	for _, namespace := range namespaces {
		cursor := o.FailedName
		if r.AllNamespaces {
			cursor = namespace + " " + cursor
		}
		f, ok := get[Failed](tx, failedKey(namespace, o.FailedName))
		if !ok || cursor <= o.After || r.Queue != "" && f.Queue != r.Queue {
			continue
		}
		entry := tx.failedEntry(namespace, o.FailedName, f)
		if tx.queue(f.Queue).hides(queue.Failed) || !matches(o, entry) {
			continue
		}
		if len(page.Entries) == o.Limit {
			page.Next = last
			break
		}
		page.Entries = append(page.Entries, entry)
		last = cursor
	}
	return page
}
