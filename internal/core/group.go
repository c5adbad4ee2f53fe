package core

import (
	"cmp"
	"context"
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Group is the record of a group. It exists while the group has a live message,
// a pause or claims in its rate window. turn.go explains how claims use it.
type Group struct {
	Turn   uint64      `json:"turn,omitzero"`   // the lowest is served first
	Paused bool        `json:"paused,omitzero"` // until it is resumed
	Pause  TimedPause  `json:"pause,omitzero"`
	Pauses PauseSeries `json:"pauses,omitzero"`
	Window *[]Claims   `json:"window,omitzero"` // recent claims, if groups have a rate limit

	Pending    int64 `json:"pending,omitzero"` // including Ready
	Ready      int64 `json:"ready,omitzero"`
	Processing int64 `json:"processing,omitzero"`

	// putGroup derives these. They decide which indexes hold the group.
	Priority  int64 `json:"priority,omitzero"`   // the highest of its ready messages
	HeldUntil int64 `json:"held_until,omitzero"` // claims skip it until then, or while it is Indefinitely
	Expires   int64 `json:"expires,omitzero"`    // when a sweep may delete it, if it is drained
}

// Indefinitely is the HeldUntil of a group that only a commit can free.
const Indefinitely = MaxMillis + 1

// Groups is what a queue record holds about the queue's groups.
type Groups struct {
	LastTurn      uint64 `json:"last_turn,omitzero"`      // the highest Turn so far
	UngroupedTurn uint64 `json:"ungrouped_turn,omitzero"` // messages without a group follow this Turn

	// Review is the name at which an unfinished review continues. A review must
	// also start if the clock is set back to before ReviewBefore.
	Review       string `json:"review,omitzero"`
	ReviewBefore int64  `json:"review_before,omitzero"`
}

func (g Group) live() int64 { return g.Pending + g.Processing }

// endless reports whether the group has a pause that only a resume will end soon.
func (g Group) endless() bool { return g.Paused || g.Pause.tooLong() }

// held returns the number of ready messages that claims skip.
func (g Group) held() int64 {
	if g.HeldUntil == 0 {
		return 0
	}
	return g.Ready
}

// add counts the messages of s that belong to the named group n times. It never
// lowers Priority, which is an upper bound until putGroup corrects it.
func (g *Group) add(name string, s Slot, n int64) {
	for m := range s.messages {
		switch {
		case m.meta().Group != name:
		case m.State == queue.Processing:
			g.Processing += n
		case m.State == queue.Ready:
			g.Ready += n
			g.Pending += n
			g.Priority = max(g.Priority, int64(m.meta().Priority))
		default:
			g.Pending += n
		}
	}
}

func (g Group) valid() bool {
	switch {
	case g == Group{} || g.Turn > MaxNumber || g.Pause.At > g.Pause.Until || !g.Pauses.valid():
		return false
	case g.Ready > g.Pending || g.Priority > rules.MaxPriority || g.HeldUntil > Indefinitely:
		return false
	}
	return min(g.Pause.At, g.Ready, g.Processing, g.Priority, g.HeldUntil, g.Expires) >= 0
}

func (q *queueTx) group(name string) Group {
	g, _ := get[Group](q.tx, prefix(groupTable, q.name)+name)
	return g
}

// resolveGroup returns the group that an index entry points to.
func (q *queueTx) resolveGroup(e indexEntry) Group {
	g := q.group(e.id)
	if groupIndexKey(q.name, e.id, g) != e.key && pausedIndexKey(q.name, e.id, g) != e.key {
		abortIf(inconsistent("index entry %q does not match group %q", e.key, e.id))
	}
	return g
}

// pausedIndexKey returns the key of a group in pausedIndex, or "" if it has none.
func pausedIndexKey(queueName, name string, g Group) string {
	if g.Ready == 0 || g.Pauses.Since == 0 || !g.endless() && g.Pauses.RenewedUntil == 0 {
		return ""
	}
	return prefix(pausedIndex, queueName) + number(g.Pauses.Since) + " " + name
}

// groupIndexKey returns the key of a group in turnIndex, holdIndex or
// drainedIndex, or "" if it is in none of them.
func groupIndexKey(queueName, name string, g Group) string {
	switch {
	case g.Ready == 0:
		return timeKey(drainedIndex, g.Expires, queueName, name)
	case g.HeldUntil == Indefinitely:
		return ""
	}
	place := priorityRank(g.Priority) + " " + number(g.Turn) + " " + name
	if g.HeldUntil == 0 {
		return prefix(turnIndex, queueName) + place
	}
	return prefix(holdIndex, queueName) + number(g.HeldUntil) + " " + place
}

// countInGroups updates the groups after the slot old was replaced with s. A
// group goes to the back with its first live message and with every claim.
func (q *queueTx) countInGroups(old, s Slot) {
	names := make([]string, 0, 4)
	for _, m := range []*Message{old.Claimed, old.Pending, s.Claimed, s.Pending} {
		if m != nil && !slices.Contains(names, m.meta().Group) {
			names = append(names, m.meta().Group)
		}
	}
	for _, name := range names {
		var g Group // for messages without a group, the change in their number
		if name != "" {
			g = q.group(name)
		}
		before := g.live()
		g.add(name, old, -1)
		g.add(name, s, 1)
		claimed := claimedFrom(name, old, s)
		if name == "" {
			if claimed || g.live() > 0 && g.live() == q.Counts.ungrouped() {
				q.Groups.UngroupedTurn = q.Groups.LastTurn
			}
			continue
		}
		if before == 0 {
			g.Turn = q.newTurn()
		}
		if claimed {
			q.takeTurn(&g)
		}
		q.putGroup(name, g)
	}
}

// putGroup stores a group as the settings and the clock now require, or deletes
// it if there is nothing to remember.
func (q *queueTx) putGroup(name string, g Group) {
	now := q.tx.Now.Millis()
	limit := q.Settings.groupLimit()
	if g.Pause.end(now) == 0 {
		g.Pause = TimedPause{}
	} else {
		q.reviewIfSetBack(g.Pause.At, g.Pause.Until-g.Pause.At)
	}
	untimed := g.endless() && g.Pauses.Since == 0 // release 0.1.0 stored the pause
	if untimed {
		g.Pauses.Since = max(1, g.Pause.At)
	}
	var windowEnd int64
	if window := limit.current(g.Window, now); window == nil {
		g.Window = nil
	} else {
		last := window[len(window)-1].At
		windowEnd = last + limit.per
		q.reviewIfSetBack(last, limit.per)
	}
	if g.Ready == 0 {
		g.Priority = 0
	} else if g.Priority > 0 || g.Pauses.Since != 0 { // otherwise it need not read a message
		_, m := q.resolve(q.firstMember(name))
		g.Priority = int64(m.meta().Priority)
		if untimed || g.Pauses.Since != 0 && q.group(name).Ready == 0 { // until now the pauses held nothing
			g.Pauses.Since = max(g.Pauses.Since, min(now, m.dueFrom()))
		}
	}
	g.HeldUntil = q.heldUntil(g)
	g.Expires = 0
	if g.live() == 0 && !g.Paused {
		g.Expires = max(g.Pause.Until, windowEnd)
		if g.Expires == 0 {
			g = Group{}
		}
	}
	q.writeGroup(name, g)
}

// writeGroup stores g as it is, and updates the indexes and counts.
func (q *queueTx) writeGroup(name string, g Group) {
	old := q.group(name)
	set(q.tx, prefix(groupTable, q.name)+name, old, g)
	q.tx.moveEntry(groupIndexKey(q.name, name, old), groupIndexKey(q.name, name, g), name)
	q.tx.moveEntry(pausedIndexKey(q.name, name, old), pausedIndexKey(q.name, name, g), name)
	q.Counts.Held += g.held() - old.held()
	q.Extended = q.Extended || g != Group{}
}

// groupAllowance is like allowance for one group.
func (q *queueTx) groupAllowance(g Group) (n int, next int64) {
	return q.Settings.groupLimit().allowance(g.Processing, g.Window, q.tx.Now.Millis())
}

// heldUntil returns the value that g.HeldUntil should have now.
func (q *queueTx) heldUntil(g Group) int64 {
	allowed, refill := q.groupAllowance(g)
	if g.Paused || allowed == 0 && refill == 0 {
		return Indefinitely
	}
	return max(g.Pause.end(q.tx.Now.Millis()), min(refill, MaxMillis))
}

// sweepGroups deletes some drained groups, and reports whether none is left.
func (tx *Tx) sweepGroups() (done bool) {
	due := tx.dueEntries(drainedIndex, removeStep)
	for _, e := range due {
		q := tx.queue(queueOf(e))
		q.putGroup(e.id, q.resolveGroup(e))
	}
	return len(due) < removeStep
}

// importGroup stores what a copy carries of a group, after its messages. The
// settings arrive later, so it keeps the times that the source derived.
func (q *queueTx) importGroup(name string, g Group) {
	counted := q.group(name)
	g.Pending = counted.Pending
	g.Ready = counted.Ready
	g.Processing = counted.Processing
	g.Priority = counted.Priority
	q.writeGroup(name, g)
}

// portable is Portable for a group.
func (g Group) portable() Group {
	if g.Processing > 0 && !g.Paused {
		g.HeldUntil = 0 // the first claim checks it again
	}
	g.Pending += g.Processing
	g.Processing = 0
	g.Ready = 0
	g.Priority = 0
	return g
}

func (tx *Tx) listGroups(queueName string, o queue.ListGroupsOptions) (page queue.GroupPage) {
	q := tx.queue(queueName)
	if q.Removal == deleteQueue {
		return page
	}
	q.catchUp(0)
	p := prefix(groupTable, queueName)
	for key, record := range tx.scan(after(p+o.After), end(p)) {
		if len(page.Groups) == o.Limit {
			page.Next = page.Groups[o.Limit-1].Name
			break
		}
		page.Groups = append(page.Groups, q.groupStatus(key[len(p):], record.(Group)))
	}
	return page
}

func (q *queueTx) groupStatus(name string, g Group) queue.GroupStatus {
	if q.hides(queue.Ready) {
		g.Pending = 0
		g.Ready = 0
	}
	if q.hides(queue.Processing) {
		g.Processing = 0
	}
	pausedUntil := g.Pause.end(q.tx.Now.Millis())
	allowed, refill := q.groupAllowance(g)
	return queue.GroupStatus{
		Name: name, Pending: uint64(g.Pending), Ready: uint64(g.Ready), Processing: uint64(g.Processing),
		Paused: g.Paused || pausedUntil != 0, PausedUntil: optionalTime(pausedUntil),
		Limited: allowed == 0, LimitedUntil: optionalTime(refill),
	}
}

// ListGroups implements queue.Store.
func (s *Client) ListGroups(ctx context.Context, name string, o queue.ListGroupsOptions) (queue.GroupPage, error) {
	if rules.CheckText("group", o.After) != nil {
		return queue.GroupPage{}, invalidCursor(o.After)
	}
	o.Limit = cmp.Or(o.Limit, defaultPage)
	err := cmp.Or(rules.CheckQueue(name), checkLimit(o.Limit))
	return read(ctx, s, err, call("listGroups", name, o), func(tx *Tx) (queue.GroupPage, error) {
		return tx.listGroups(name, o), nil
	})
}
