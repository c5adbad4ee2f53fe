package core

import (
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// These reads collect the facts for a health report. findings.go judges
// them, so that a state machine on a server needs no copy of those rules.

// StoreFacts describes the store at its time Now.
type StoreFacts struct {
	Now, Created int64

	// Ahead is a time at which a delay or tick was computed, if that is more than
	// clockTolerance after Now.
	Ahead int64

	Ticks []DueTick // the earliest of each queue
}

// DueTick is a tick that has not been fired.
type DueTick struct {
	Queue, Name string
	Due         int64
}

// QueueFacts describes one queue.
type QueueFacts struct {
	Name   string
	Status queue.QueueStatus

	WaitingSince int64 // the ready messages have seen no claim since then
	RateLimited  bool
	GroupsHeld   bool   // every ready message waits for its group
	HasPauses    bool   // pauseFacts may find something
	HasHolders   bool   // holderFacts may find something
	OverdueSince int64  // the earliest end of an expired lease
	LeaseAhead   string // ID of a message that was leased while the clock was ahead
	LeasedAt     int64  // when that lease was last renewed

	Unhandled      int      // messages that a worker released as unhandled
	Kinds          []string // of the oldest of them
	UnhandledSince int64    // the earliest among those

	Damaged uint64 // failed messages whose payload or checkpoint a claim found damaged

	Bytes, FailedBytes, RetainedBytes int64
}

const (
	clockTolerance = 60000 // milliseconds
	sampleSize     = 100   // messages examined for one fact
)

func (tx *Tx) storeFacts() StoreFacts {
	out := StoreFacts{Now: tx.Now.Millis(), Created: tx.created()}
	for _, index := range []string{delayIndex, planIndex} {
		for _, e := range tx.entriesAfter(index, out.Now+clockTolerance, 1) {
			out.Ahead = max(out.Ahead, timeOf(e))
		}
	}
	seen := map[string]bool{}
	for _, e := range tx.dueEntries(tickIndex, rules.MaxClaim) {
		if name := queueOf(e); !seen[name] {
			seen[name] = true
			out.Ticks = append(out.Ticks, DueTick{name, e.id, timeOf(e)})
		}
	}
	return out
}

func (q *queueTx) facts() QueueFacts {
	out := QueueFacts{Name: q.name, WaitingSince: q.WaitingSince, Bytes: q.Counts.Bytes, FailedBytes: q.Counts.FailedBytes}
	out.RetainedBytes = q.Counts.RetainedBytes
	if q.Counts.claimable() == 0 {
		// No commit records that a message has come due or a hold has ended.
		due := q.nextHoldEnd()
		if m := q.nextDue(); m != nil {
			due = earliest(due, m.NotBefore)
		}
		if due != 0 && (q.WaitingSince < due || q.WaitingSince > q.tx.Now.Millis()) {
			out.WaitingSince = due
		}
	}
	if ended := q.Pause.Until; ended <= q.tx.Now.Millis() {
		out.WaitingSince = max(out.WaitingSince, ended)
	}
	// The wait for a worker begins when the rate allows the next claim.
	if _, refill := q.Settings.queueLimit().allowance(0, q.Window, q.WaitingSince); refill <= q.tx.Now.Millis() {
		out.WaitingSince = max(out.WaitingSince, refill)
	}
	q.tx.promoted = 0
	out.Status = q.status()
	q.refreshGroups(0)
	out.GroupsHeld = q.Counts.Held > 0 && out.Status.Ready == uint64(q.Counts.Held)
	out.HasPauses = out.Status.Ready > 0 && (q.Counts.Grouped > 0 || q.Pause.tooLong() || q.Pauses.RenewedUntil != 0)
	out.HasHolders = out.Status.Processing > 0 && out.Status.Blocked+uint64(q.Counts.Held) > 0
	_, refill := q.allowance()
	out.RateLimited = refill != 0
	if out.Status.Processing > 0 {
		q.addLeaseFacts(&out)
	}
	if out.Status.Pending > 0 {
		q.addUnhandledFacts(&out)
	}
	if out.Status.Failed > 0 { // otherwise the queue's deletion may hide them
		out.Damaged = uint64(q.Counts.Damaged)
	}
	return out
}

func (q *queueTx) addLeaseFacts(out *QueueFacts) {
	now := q.tx.Now
	var byWall []leaseGroup
	for g := range q.tx.leaseGroups(prefix(leaseIndex, q.name)) {
		for _, e := range q.tx.entries(g.prefix, q.expiredEnd(g), 1) {
			_, m := q.resolve(e)
			out.OverdueSince = earliest(out.OverdueSince, m.Lease.endedAt(now))
		}
		if g.boot == "" { // setting the wall clock affects only these
			byWall = append(byWall, g)
		}
	}
	if now.Millis() < q.tx.created() {
		return
	}
	// Ordinary leases must not fill the sample of those that are far ahead.
	for _, margin := range []int64{maxStepBack, clockTolerance} {
		if id, m := q.leaseRenewedAfter(byWall, now.Millis()+margin); m != nil {
			out.LeaseAhead = id
			out.LeasedAt = m.Lease.RenewedAt
			return
		}
	}
}

// leaseRenewedAfter returns the message whose lease ends first among those that
// were renewed after at, or nil.
func (q *queueTx) leaseRenewedAfter(groups []leaseGroup, at int64) (id string, found *Message) {
	var first string // deadline and sequence number
	for _, g := range groups {
		for _, e := range q.tx.entries(g.prefix+number(at), g.prefix+never, sampleSize) {
			if _, m := q.resolve(e); m.Lease.RenewedAt > at {
				if order := e.key[len(g.prefix):]; found == nil || order < first {
					id = e.id
					found = m
					first = order
				}
				break
			}
		}
	}
	return id, found
}

func (q *queueTx) addUnhandledFacts(out *QueueFacts) {
	p := prefix(unhandledIndex, q.name)
	out.Unhandled = q.tx.count(p, end(p))
	for _, e := range q.tx.entries(p, end(p), min(out.Unhandled, sampleSize)) {
		_, m := q.resolve(e)
		out.UnhandledSince = earliest(out.UnhandledSince, m.meta().UnhandledSince)
		if !slices.Contains(out.Kinds, m.meta().Kind) {
			out.Kinds = append(out.Kinds, m.meta().Kind)
		}
	}
}
