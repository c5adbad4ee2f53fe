package core

import (
	"strconv"
	"strings"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A key is a table name followed by fields, separated by spaces. A field that
// may contain spaces ends with a tab (⇥) instead. Both sort before every
// character of the field, so keys sort field by field.

// Primary tables.
const (
	queueTable    = "queue"    // QUEUE → Queue
	slotTable     = "slot"     // QUEUE ID → Slot
	failedTable   = "failed"   // NAMESPACE NAME → Failed
	noteTable     = "note"     // QUEUE NAME → Note
	periodicTable = "periodic" // QUEUE NAME → Periodic
	groupTable    = "group"    // QUEUE NAME → Group
	importTable   = "import"   // TOKEN → queue name
	fenceKey      = "fence"    // → number of claims so far
	createdKey    = "created"  // → time at which the store was created
	copyKey       = "copy"     // → marker of an unfinished copy into this store
)

// Indexes. The value is the message's ID. Every live message is in exactly one
// of the first five.
const (
	readyIndex      = "ready"      // QUEUE SEQ: ready, without a group
	groupedIndex    = "grouped"    // QUEUE SEQ: ready, in a group
	scheduledIndex  = "scheduled"  // QUEUE SEQ
	blockedIndex    = "blocked"    // QUEUE SEQ
	processingIndex = "processing" // QUEUE SEQ

	dueIndex    = "due"    // QUEUE TIME SEQ: scheduled
	keyIndex    = "key"    // QUEUE KEY⇥RANK SEQ: every live message with a key
	headIndex   = "head"   // QUEUE KEY: the ready message of a key
	leaseIndex  = "lease"  // QUEUE HOLDER⇥BOOT⇥DEADLINE SEQ: processing
	originIndex = "origin" // QUEUE NAMESPACE NAME: failed

	priorityIndex  = "priority"  // QUEUE RANK SEQ: ready, without a group, with a priority of MaxPriority-RANK > 0
	memberIndex    = "member"    // QUEUE GROUP⇥RANK SEQ: ready, in a group
	unhandledIndex = "unhandled" // QUEUE SEQ: released as unhandled
	delayIndex     = "delay"     // TIME QUEUE SEQ: scheduled, by DelayedAt
	notAfterIndex  = "notafter"  // TIME QUEUE SEQ: pending, by NotAfter

	// The value of these is NAME.
	expiryIndex = "expiry" // TIME QUEUE NAME: notes that expire
	endedIndex  = "ended"  // QUEUE STATE RANK(TIME) RANK(SEQ): outcomes, newest first
	recentIndex = "recent" // STATE RANK(TIME) RANK(SEQ) QUEUE: the same across queues
	tickIndex   = "tick"   // TIME QUEUE NAME: periodic messages, by Next
	planIndex   = "plan"   // TIME QUEUE NAME: periodic messages, by PlannedAt

	turnIndex    = "turn"    // QUEUE RANK TURN NAME: groups with a ready message that may be claimed
	holdIndex    = "hold"    // QUEUE TIME RANK TURN NAME: those that are held until a time
	pausedIndex  = "paused"  // QUEUE TIME NAME: groups with a ready message and an endless or renewed pause, by Pauses.Since
	drainedIndex = "drained" // TIME QUEUE NAME: groups that expire
)

// Ranks in keyIndex. The first entry of a key decides who may be claimed.
const (
	rankLeased = "0 "
	rankQueued = "1 " // due, or claimed before: it blocks later messages
	rankAbsent = "2 " // not yet due for the first time, or behind an older generation or its children
)

// stateIndexes lists the indexes that hold the messages of each live state.
var stateIndexes = map[queue.State][]string{
	queue.Ready:      {readyIndex, groupedIndex},
	queue.Scheduled:  {scheduledIndex},
	queue.Blocked:    {blockedIndex},
	queue.Processing: {processingIndex},
}

// prefix returns the common start of a table's keys for one queue or namespace.
func prefix(table, name string) string { return table + " " + name + " " }

func keyPrefix(name, key string) string { return keyIndex + " " + name + " " + key + "\t" }

func memberPrefix(name, group string) string { return prefix(memberIndex, name) + group + "\t" }

// priorityRank encodes a priority so that the highest sorts first.
func priorityRank(priority int64) string { return number(rules.MaxPriority - priority) }

// end returns the first key after all those that start with prefix, which must
// end with a separator.
func end(prefix string) string {
	last := len(prefix) - 1
	return prefix[:last] + string(prefix[last]+1)
}

// after returns the smallest key that is greater than key.
func after(key string) string { return key + "\x00" }

// splitKey returns the first field of a key and the rest.
func splitKey(key string) (first, rest string) {
	_, key, _ = strings.Cut(key, " ")
	first, rest, _ = strings.Cut(key, " ")
	return first, rest
}

// number encodes n so that text order is numeric order: a letter for the number
// of digits, then the digits. For example a7, b42, c100.
func number[T int64 | uint64](n T) string {
	b := strconv.AppendUint(make([]byte, 1, 21), uint64(n), 10)
	b[0] = 'a' + byte(len(b)-2)
	return string(b)
}

// never sorts after every number.
const never = "z"

// indexKeys appends the index keys of a slot's messages.
func indexKeys(keys []string, name string, s Slot) []string {
	for m := range s.messages {
		seq := number(m.Seq)
		byState := stateIndexes[m.State][0]
		rank := rankQueued
		switch {
		case m.State == queue.Processing:
			keys = append(keys, prefix(leaseIndex, name)+m.Lease.sortKey()+" "+seq)
			rank = rankLeased
		case m.State == queue.Scheduled:
			keys = append(keys, prefix(dueIndex, name)+number(m.NotBefore)+" "+seq)
		case m.State == queue.Ready && m.Key != "":
			keys = append(keys, prefix(headIndex, name)+m.Key)
		}
		neverDue := m.State == queue.Scheduled && (m == s.Pending || m.Attempts == 0)
		if neverDue || m == s.Pending && s.Claimed != nil || m.waiting() {
			rank = rankAbsent
		}
		switch x := m.meta(); {
		case m.State != queue.Ready:
		case x.Group != "":
			keys = append(keys, memberPrefix(name, x.Group)+priorityRank(int64(x.Priority))+" "+seq)
			byState = groupedIndex
		case x.Priority > 0:
			keys = append(keys, prefix(priorityIndex, name)+priorityRank(int64(x.Priority))+" "+seq)
		}
		if m.State == queue.Scheduled && m.DelayedAt != 0 {
			keys = append(keys, timeKey(delayIndex, m.DelayedAt, name, seq))
		}
		if m.expiring() {
			keys = append(keys, timeKey(notAfterIndex, m.Meta.NotAfter, name, seq))
		}
		if m.Returned == unhandled {
			keys = append(keys, prefix(unhandledIndex, name)+seq)
		}
		if m.Key != "" {
			keys = append(keys, keyPrefix(name, m.Key)+rank+seq)
		}
		keys = append(keys, prefix(byState, name)+seq)
	}
	return keys
}

func failedKey(namespace, name string) string { return prefix(failedTable, namespace) + name }

func originKey(queueName, namespace, name string) string {
	return prefix(originIndex, queueName) + namespace + " " + name
}
