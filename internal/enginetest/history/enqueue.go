package history

import (
	"cmp"
	"math"
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// enqueue adds all the messages, or none and lists the refused ones.
func (m *Model) enqueue(st Step, got *Result) Result {
	before := m.Clone()
	var want, refusal Result
	var at []int
	for i := range st.IDs {
		x, kept, err := m.add(m.newMessage(st, i), st.IfExists)
		if err == nil {
			m.accept(&want, x, kept, got)
			continue
		}
		at = append(at, i)
		if refusal.Refused == "" || err == queue.ErrDuplicate || refusal.Refused == queue.ErrQueueFull.Error() { // as Perform prefers them
			refusal = m.refusedBy(x, err, got)
		}
	}
	if at == nil {
		return want
	}
	*m = *before
	if len(st.IDs) > 1 {
		return Result{Refused: refusal.Refused, At: at}
	}
	return refusal
}

// enqueueFlow adds a whole tree, or nothing.
func (m *Model) enqueueFlow(st Step, got *Result) Result {
	before := m.Clone()
	m.endLateBeforeFlow(st)
	var want Result
	if x, err := m.addTree(st, &message{}, 0, &want, got); err != nil {
		want = m.refusedBy(x, err, got)
		*m = *before
	}
	return want
}

// addTree adds a child of parent and its descendants. On a refusal it returns
// the message that is in the way.
func (m *Model) addTree(st Step, parent *message, position int, want, got *Result) (*message, error) {
	x := m.newMessage(st, 0)
	x.parent = parent.place
	x.parentID = parent.id
	x.position = position
	x.children = len(st.Children)
	x.optional = st.Optional
	x, kept, err := m.add(x, st.IfExists)
	if err != nil {
		return x, err
	}
	m.accept(want, x, kept, got)
	if kept {
		m.reach("flow: a kept root adds no children")
		return nil, nil
	}
	for i, child := range st.Children {
		if other, err := m.addTree(child, x, i, want, got); err != nil {
			m.reach("flow: a refused child refuses the tree")
			return other, err
		}
	}
	return nil, nil
}

// newMessage returns message i of a step.
func (m *Model) newMessage(st Step, i int) *message {
	return &message{
		place: place{queue: st.Queue}, id: st.IDs[i], key: nth(st.Keys, i), group: st.Group,
		notBefore: max(st.NotBefore, m.later(st.Delay)), notAfter: m.later(st.TTL),
		priority: st.Priority, retention: st.Retention,
		unique: nth(st.Uniques, i), uniqueFor: cmp.Or(st.UniqueFor, rules.DefaultUniqueFor),
	}
}

// accept adds the new or kept message x to a result.
func (m *Model) accept(want *Result, x *message, kept bool, got *Result) {
	reported := nth(got.Refs, len(want.Refs))
	m.learn(x, reported.ID, reported.Generation)
	want.Refs = append(want.Refs, x.ref())
	want.Kept = append(want.Kept, kept)
	if !x.live() {
		want.Ended = append(want.Ended, m.fate(x, Fate{}).State)
	}
	if !kept {
		want.Revision = m.observeRevision(got.Revision)
	}
}

func (x *message) ref() queue.Ref { return queue.Ref{Queue: x.queue, ID: x.id, Generation: x.gen} }

// refusedBy returns the result of an enqueue that x was in the way of.
func (m *Model) refusedBy(x *message, err error, got *Result) Result {
	want := refused(err)
	if err == queue.ErrFlowFailed {
		reported := nth(got.Outcomes, 0).Ref
		m.learn(x, reported.ID, reported.Generation)
		want.Outcomes = []Fate{{Ref: x.ref(), State: queue.Failed, Failed: x.failedName(), Space: x.namespace}}
	}
	return want
}

// add enqueues x and returns it, or returns the message that is kept or that
// causes the refusal.
func (m *Model) add(x *message, exists queue.IfExists) (_ *message, kept bool, _ error) {
	if x.parentID == "" {
		m.endLateBefore(x.queue)
	}
	if holder := m.keyHolder(x.queue, x.unique); holder != nil {
		m.applyCancellations(x.queue, holder.id)
	}
	m.applyCancellations(x.queue, x.id)
	before := m.gauges(x.queue).Pending
	if m.acked != nil && m.acked == m.keyHolder(x.queue, x.unique) && exists != queue.Keep {
		m.freeKey(x.queue, x.unique) // the follow-up takes it
	}
	if holder := m.keyHolder(x.queue, x.unique); holder != nil {
		switch {
		case holder.phase == failed && holder.uniqueFor == queue.UniqueForever && exists == queue.Keep:
			m.reach("unique: Keep returns a failed holder")
			return holder, true, nil
		case holder.phase == failed && holder.root():
			m.reach("unique: a failed root refuses its key")
			return holder, false, queue.ErrFlowFailed
		case holder.phase == failed:
			m.reach("unique: a failed holder refuses its key")
			return holder, false, queue.ErrDuplicate
		case exists == queue.Keep:
			m.reach("unique: Keep returns the holder")
			return holder, true, nil
		case holder.phase == completed:
			m.reach("unique: a completed holder refuses its key")
			return holder, false, queue.ErrDuplicate
		case exists == queue.Refuse:
			m.reach("unique: a live holder refuses its key")
			return holder, false, queue.ErrDuplicate
		}
		if err := m.replaceHolder(x, holder); err != nil {
			return holder, false, err
		}
	}
	same := m.selected(x.queue, x.id, "")
	if x.root() && (same == nil || same[len(same)-1].cancelling) {
		for _, y := range []*message{m.endedLast(x.queue, x.id), m.failedAs(m.queue(x.queue).namespace, x.id)} {
			if y != nil && y.sameID(x) && y.phase == failed && y.root() {
				m.reach("flow: a failed root refuses its ID")
				return y, false, queue.ErrFlowFailed
			}
		}
	}
	if same != nil {
		switch newest := same[len(same)-1]; {
		case exists == queue.Refuse:
			return newest, false, queue.ErrDuplicate
		case exists == queue.Keep && newest.cancelling:
			m.reach("cancel: Keep ignores a cancelled generation")
		case exists == queue.Keep:
			return newest, true, nil
		case newest.phase == pending:
			m.end(newest, replaced)
		}
	}
	if err := m.admits(x.queue, before); err != nil {
		return x, false, err
	}
	m.insert(x)
	return x, false, nil
}

// applyCancellations cancels the generations of an ID that a sweep would cancel.
func (m *Model) applyCancellations(name, id string) {
	for _, x := range m.selected(name, id, "") {
		if !x.cancelling && m.ancestorCancelled(x) {
			m.reach("cancel: an enqueue applies an ancestor's cancellation")
			m.cancelDownTo(x)
		}
	}
}

// replaceHolder makes way for x, which replaces the live holder of its key.
func (m *Model) replaceHolder(x, holder *message) error {
	claimed := m.inFlight(holder.queue, holder.id)
	switch {
	case x.id == holder.id:
	case claimed == nil || claimed.unique != x.unique || claimed.cancelling:
		m.reach("unique: Replace supersedes a holder with another ID")
		m.end(holder, replaced)
	case m.selected(x.queue, x.id, "") != nil:
		m.reach("unique: Replace cannot wait behind two IDs")
		return queue.ErrDuplicate
	case slices.ContainsFunc(m.selected(x.queue, holder.id, ""), func(y *message) bool { return y.unique != x.unique }):
		m.reach("unique: Replace spares unrelated work behind the holder")
		return queue.ErrDuplicate
	default:
		m.reach("unique: Replace takes the ID of a claimed holder")
		x.content.Source = x.id
		x.id = holder.id
	}
	return nil
}

// insert makes x the newest message of its queue.
func (m *Model) insert(x *message) {
	m.join(x)
	q := m.queue(x.queue)
	x.seq = q.next
	x.enqueuedAt = m.Now
	x.phase = pending
	q.next++
	q.counters.Enqueued++
	i, _ := slices.BinarySearchFunc(m.messages, x.place, (*message).compare)
	m.messages = slices.Insert(m.messages, i, x)
}

// keyHolder returns the message that holds a unique key, or nil.
func (m *Model) keyHolder(name, unique string) *message {
	if unique == "" {
		return nil
	}
	var holder *message
	for _, x := range m.all(func(x *message) bool { return x.queue == name && x.unique == unique }) {
		switch {
		case x.live() && !x.cancelling:
			holder = x
		case m.lasts(x.keyUntil) && (holder == nil || !holder.live() && x.keyUntil > holder.keyUntil):
			holder = x
		}
	}
	return holder
}

// keyUntil returns the time until which x holds its unique key if x ends now in
// the given phase. It returns 0 if x then holds no key.
func (m *Model) keyUntil(x *message, how phase) int64 {
	holder := m.keyHolder(x.queue, x.unique)
	switch {
	case x.unique == "":
		return 0
	case how == failed && (x.root() || x.uniqueFor == queue.UniqueForever) && holder == x:
		if older := m.inFlight(x.queue, x.id); older != nil && older != x && older.unique == x.unique && !older.cancelling {
			return 0
		}
		return math.MaxInt64
	case how != completed:
		return 0
	case holder != nil && holder != x && holder.stored():
		m.reach("unique: an ack leaves the key to another holder")
		return 0
	case x.uniqueFor == queue.UniqueWhileLive:
		m.reach("unique: an ack frees a key that is unique while live")
		return 0
	}
	return m.later(x.uniqueFor)
}

func (m *Model) freeUnique(st Step) Result {
	switch holder := m.keyHolder(st.Queue, st.Uniques[0]); {
	case holder == nil:
		return refused(queue.ErrNotFound)
	case holder.live():
		m.reach("unique: a live holder's key cannot be freed")
		return refused(queue.ErrDuplicate)
	}
	m.reach("unique: a key is freed by its text")
	m.freeKey(st.Queue, st.Uniques[0])
	return Result{}
}

// freeKey takes a unique key from the ended messages that hold it.
func (m *Model) freeKey(name, unique string) {
	for _, x := range m.all(func(x *message) bool { return x.queue == name && x.unique == unique }) {
		x.keyUntil = 0
	}
}
