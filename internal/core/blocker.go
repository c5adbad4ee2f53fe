package core

import (
	"time"

	"example.com/holdfast/queue"
)

// blocker returns why the message m of s waits. It is zero if m is leased.
func (q *queueTx) blocker(id string, s Slot, m *Message) queue.Blocker {
	switch {
	case m.leased():
		return queue.Blocker{}
	case q.tx.late(m):
		return queue.Blocker{Reason: queue.BlockedByExpiry}
	case m != s.front():
		return queue.Blocker{Reason: queue.BlockedByGeneration, Message: queue.Ref{Queue: q.name, ID: id, Generation: s.front().Generation}}
	case m.waiting():
		return queue.Blocker{Reason: queue.BlockedByChildren, Message: q.firstLiveChild(m)}
	case q.tx.stateOf(m) == queue.Scheduled:
		return queue.Blocker{Reason: m.delayReason(), Until: time.UnixMilli(m.NotBefore)}
	case m.State == queue.Blocked:
		p := keyPrefix(q.name, m.Key)
		return q.blockedBy(queue.BlockedByKey, q.tx.entries(p, p+rankAbsent, 1))
	}
	return q.claimBlocker(m)
}

// claimBlocker returns why a claim has not taken the ready message m.
func (q *queueTx) claimBlocker(m *Message) queue.Blocker {
	allowed, refill := q.allowance()
	switch {
	case q.importing():
		return queue.Blocker{Reason: queue.BlockedByImport}
	case q.paused():
		return queue.Blocker{Reason: queue.BlockedByPause, Until: optionalTime(q.pausedUntil())}
	case refill != 0:
		return queue.Blocker{Reason: queue.BlockedByRate, Until: time.UnixMilli(refill)}
	case allowed == 0:
		return q.blockedBy(queue.BlockedByConcurrency, q.tx.oldest(q.inStates(queue.Processing), 0, 1))
	}
	g := q.group(m.meta().Group)
	switch status := q.groupStatus(m.meta().Group, g); {
	case status.Paused:
		return queue.Blocker{Reason: queue.BlockedByGroupPause, Until: status.PausedUntil}
	case !status.LimitedUntil.IsZero():
		return queue.Blocker{Reason: queue.BlockedByGroupRate, Until: status.LimitedUntil}
	case status.Limited:
		return queue.Blocker{Reason: queue.BlockedByGroupConcurrency}
	}
	if first := q.candidates(1); first != nil {
		if _, other := q.resolve(first[0]); other.meta().Priority > m.meta().Priority {
			return q.blockedBy(queue.BlockedByPriority, first)
		}
	}
	return queue.Blocker{Reason: queue.BlockedByWorkers}
}

// blockedBy returns a blocker that names the message of the first entry.
func (q *queueTx) blockedBy(reason queue.BlockerReason, entries []indexEntry) queue.Blocker {
	if entries == nil {
		abortIf(inconsistent("a message in queue %s waits for another that is not indexed (%s)", q.name, reason))
	}
	_, m := q.resolve(entries[0])
	return queue.Blocker{Reason: reason, Message: queue.Ref{Queue: q.name, ID: entries[0].id, Generation: m.Generation}}
}

func (m *Message) delayReason() queue.BlockerReason {
	switch m.Returned {
	case "":
		return queue.BlockedBySchedule
	case unhandled:
		return queue.BlockedByKind
	}
	return queue.BlockedByBackoff
}

func (q *queueTx) firstLiveChild(parent *Message) queue.Ref {
	for i := range parent.meta().Children {
		if n := q.child(parent.Generation, i); n.live() {
			return n.ref()
		}
	}
	return queue.Ref{}
}
