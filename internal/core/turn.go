package core

import "context"

// Groups take turns. A group gets a new Turn, the highest so far, with its first
// live message and with every claim. Only finitely many groups are ever ahead of
// it, so none starves.
//
// A claim reads the first entry of turnIndex, which holds only the groups that
// may be served. A group that a pause or its rate holds back is in holdIndex,
// from which claims return it when its time has come. One that only a commit can
// free is in neither, and that commit returns it.
//
// What a group may do also changes with the settings, and when the clock is set
// back. A review then stores every group of the queue again, in steps. Meanwhile
// a claim checks each group that it is about to serve, so no limit is exceeded.

// maxRefresh is how many groups a claim returns from holdIndex, reviews or finds
// to be held, in addition to those that it serves.
const maxRefresh = 64

// firstGroupName is the smallest name of a group.
const firstGroupName = " "

func (q *queueTx) newTurn() uint64 {
	q.Groups.LastTurn = increment(q.Groups.LastTurn, "the turn number")
	return q.Groups.LastTurn
}

// takeTurn counts a claim of one of g's messages, and moves g to the back.
func (q *queueTx) takeTurn(g *Group) {
	g.Turn = q.newTurn()
	g.Window = q.Settings.groupLimit().counted(g.Window, q.tx.Now.Millis())
}

// claimedFrom reports whether replacing the slot old with s is a claim of a
// message of the named group, which may be empty. Only a claim adds an attempt.
func claimedFrom(group string, old, s Slot) bool {
	before, m := old.front(), s.Claimed
	if before == nil || m == nil || m.Generation != before.Generation {
		return false
	}
	return m.Attempts > before.Attempts && m.meta().Group == group
}

// candidates returns up to limit ready messages in claim order. It returns only
// one if a group may be served, because serving it changes the order.
func (q *queueTx) candidates(limit int) []indexEntry {
	name, g := q.firstGroup()
	if name == "" {
		return q.ungrouped(limit)
	}
	if list := q.ungrouped(1); list != nil {
		_, m := q.resolve(list[0])
		priority := int64(m.meta().Priority)
		if priority > g.Priority || priority == g.Priority && q.Groups.UngroupedTurn < g.Turn {
			return list
		}
	}
	return []indexEntry{q.firstMember(name)}
}

// ungrouped returns the first ready messages without a group. Those that have a
// priority are in readyIndex too, so a claim takes them all before it reads that.
func (q *queueTx) ungrouped(limit int) []indexEntry {
	if q.Counts.claimable() == 0 || q.Counts.ungrouped() == 0 {
		return nil
	}
	if q.Extended {
		p := prefix(priorityIndex, q.name)
		if list := q.tx.entries(p, end(p), limit); list != nil {
			return list
		}
	}
	p := prefix(readyIndex, q.name)
	return q.tx.entries(p, end(p), limit)
}

// firstGroup returns the group whose turn it is. The name is empty if there is
// none, or if it has found too many to be held.
func (q *queueTx) firstGroup() (string, Group) {
	for q.Counts.Grouped > 0 && q.foundHeld < maxRefresh {
		p := prefix(turnIndex, q.name)
		first := q.tx.entries(p, end(p), 1)
		if first == nil {
			break
		}
		g := q.resolveGroup(first[0])
		if q.heldUntil(g) == 0 {
			return first[0].id, g
		}
		q.putGroup(first[0].id, g)
		q.foundHeld++
	}
	return "", Group{}
}

// firstMember returns the next message of a group that has a ready one.
func (q *queueTx) firstMember(name string) indexEntry {
	p := memberPrefix(q.name, name)
	first := q.tx.entries(p, end(p), 1)
	if first == nil {
		abortIf(inconsistent("group %q of queue %s counts a ready message that is not indexed", name, q.name))
	}
	return first[0]
}

// refreshGroups prepares the groups for a claim of n messages, and reports
// whether there was anything to do.
func (q *queueTx) refreshGroups(n int) (refreshed bool) {
	q.foundHeld = 0
	if q.needsReview() {
		q.reviewGroups(maxRefresh)
		refreshed = true
	}
	if q.Counts.Held == 0 {
		return refreshed
	}
	p := prefix(holdIndex, q.name)
	for _, e := range q.tx.entries(p, p+number(q.tx.Now.Millis()+1), max(n, maxRefresh)) {
		q.putGroup(e.id, q.resolveGroup(e))
		refreshed = true
	}
	return refreshed
}

// nextHoldEnd returns the earliest time in holdIndex, or 0.
func (q *queueTx) nextHoldEnd() int64 {
	p := prefix(holdIndex, q.name)
	for _, e := range q.tx.entries(p, end(p), int(min(q.Counts.Held, 1))) {
		return q.resolveGroup(e).HeldUntil
	}
	return 0
}

// reviewIfSetBack arranges a review for when the clock is set back so far that a
// pause or a claim of this start and length stops counting.
func (q *queueTx) reviewIfSetBack(at, length int64) {
	q.Groups.ReviewBefore = max(q.Groups.ReviewBefore, at-min(length, maxStepBack))
}

func (q *queueTx) needsReview() bool {
	return q.Groups.Review != "" || q.tx.Now.Millis() < q.Groups.ReviewBefore
}

func (q *queueTx) startReview() {
	q.Groups.Review = firstGroupName
	q.Groups.ReviewBefore = 0
}

// reviewGroups does one step of a review, if the queue needs one, and reports
// whether that is finished.
func (q *queueTx) reviewGroups(limit int) (done bool) {
	if q.tx.Now.Millis() < q.Groups.ReviewBefore {
		q.startReview()
	}
	if q.Groups.Review == "" {
		return true
	}
	names := q.names(groupTable, "", q.Groups.Review, limit+1)
	q.Groups.Review = ""
	if len(names) > limit {
		q.Groups.Review = names[limit]
		names = names[:limit]
	}
	for _, name := range names {
		q.putGroup(name, q.group(name))
	}
	return q.Groups.Review == ""
}

// finishReview runs the remaining steps of a queue's review.
func (s *Client) finishReview(ctx context.Context, name string) (err error) {
	for done := false; !done && err == nil; {
		done, err = run(ctx, s, &Op{Kind: Grow, Call: call("reviewGroups", name)}, func(tx *Tx) (bool, error) {
			return tx.writable(name).reviewGroups(removeStep), nil
		}, nil)
	}
	return err
}
