package core

import (
	"slices"

	"example.com/holdfast/queue"
)

// The claims of other groups and keys hide a stuck part of a queue from
// WaitingSince. These reads start from what is in the way, a pause or a message
// in processing, so their cost does not depend on how many messages wait.

// PauseFacts describes the pauses of a queue or group that has ready messages.
type PauseFacts struct {
	Group  string // empty for the queue itself
	Paused bool
	Pause  TimedPause
	Pauses PauseSeries

	Ready   int64
	First   string // ID of the first ready message
	DueFrom int64  // when that message was enqueued or came due
}

// HolderFacts describes a processing message for which others wait.
type HolderFacts struct {
	ID, Key, Group string
	AdvancedAt     int64 // its claim, or its last new checkpoint or progress

	ForKey  int   // due messages that wait for its key, up to maxCounted
	ForID   bool  // a newer generation of its ID is due
	ForSlot int64 // ready messages that wait for any slot of its group
	Slots   int64 // messages of its group in processing, if ForSlot is not 0
}

// HolderPage is the result of examining some messages in processing.
type HolderPage struct {
	Holders []HolderFacts
	Next    uint64 // sequence number at which to continue; 0 after the last
}

const (
	holdersPerRead = 200
	maxCounted     = 1000
)

// pauseFacts describes the timed pauses of the queue itself, and the groups
// whose pauses have held up ready messages for longest.
func (q *queueTx) pauseFacts() (list []PauseFacts) {
	q.catchUp(0)
	if q.Counts.Ready == 0 || q.Removal != "" {
		return nil
	}
	add := func(f PauseFacts, first indexEntry) {
		_, m := q.resolve(first)
		f.First = first.id
		f.DueFrom = m.dueFrom()
		list = append(list, f)
	}
	if q.Pause.tooLong() || q.Pauses.RenewedUntil != 0 {
		for _, e := range q.tx.oldest(q.inStates(queue.Ready), 0, 1) {
			add(PauseFacts{Pause: q.Pause, Pauses: q.Pauses, Ready: q.Counts.Ready}, e)
		}
	}
	for _, name := range q.pausedGroups() {
		g := q.group(name)
		add(PauseFacts{Group: name, Paused: g.Paused, Pause: g.Pause, Pauses: g.Pauses, Ready: g.Ready}, q.firstMember(name))
	}
	return list
}

// pausedGroups returns the first groups of pausedIndex. A pause that release
// 0.1.0 stored enters that index only with the next change to its group, so it
// also examines the first groups by name, and that of the oldest ready message.
func (q *queueTx) pausedGroups() (names []string) {
	p := prefix(pausedIndex, q.name)
	for _, e := range q.tx.entries(p, end(p), sampleSize) {
		q.resolveGroup(e)
		names = append(names, e.id)
	}
	if q.Counts.Held == 0 {
		return names
	}
	sample := q.names(groupTable, "", "", sampleSize)
	p = prefix(groupedIndex, q.name)
	for _, e := range q.tx.entries(p, end(p), 1) {
		if _, m := q.resolve(e); !slices.Contains(sample, m.meta().Group) {
			sample = append(sample, m.meta().Group)
		}
	}
	for _, name := range sample {
		if g := q.group(name); g.Ready > 0 && g.endless() && g.Pauses.Since == 0 {
			names = append(names, name)
		}
	}
	return names
}

// holderFacts examines the messages in processing from the sequence number from.
// It returns those that hold up others and have not advanced after idleSince.
func (q *queueTx) holderFacts(from uint64, idleSince int64) (page HolderPage) {
	if q.Removal != "" {
		return page
	}
	q.catchUp(0)
	for i, e := range q.tx.oldest(q.inStates(queue.Processing), from, holdersPerRead+1) {
		s, m := q.resolve(e)
		if i == holdersPerRead {
			page.Next = m.Seq
			break
		}
		if m.Lease.advancedAt() > idleSince || m.Lease.Expired(q.tx.Now) {
			continue
		}
		if h := q.holder(e.id, s); h.ForKey > 0 || h.ForID || h.ForSlot > 0 {
			page.Holders = append(page.Holders, h)
		}
	}
	return page
}

// holder counts the messages that wait for the processing message of s.
func (q *queueTx) holder(id string, s Slot) HolderFacts {
	m := s.Claimed
	h := HolderFacts{ID: id, Key: m.Key, Group: m.meta().Group, AdvancedAt: m.Lease.advancedAt()}
	if next := s.Pending; next != nil {
		h.ForID = next.NotBefore <= q.tx.Now.Millis() && !next.waiting()
	}
	if m.Key != "" {
		p := keyPrefix(q.name, m.Key)
		for _, e := range q.tx.entries(p+rankQueued, p+rankAbsent, 1) {
			if _, next := q.resolve(e); q.tx.stateOf(next) != queue.Scheduled {
				h.ForKey = q.tx.countUpTo(p+rankQueued, p+rankAbsent, maxCounted)
			}
		}
	}
	if h.Group != "" {
		g := q.group(h.Group)
		paused := g.Paused || g.Pause.end(q.tx.Now.Millis()) != 0
		if !paused && q.Settings.groupLimit().freeSlots(g.Processing) == 0 {
			h.ForSlot = g.Ready
			h.Slots = g.Processing
		}
	}
	return h
}
