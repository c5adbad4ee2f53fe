package core

import (
	"slices"
	"strings"
)

// These functions spell the keys of primary records for package salvage, which
// builds such records outside a transaction.

// IsPrimary reports whether a copy carries the record with this key.
func IsPrimary(key string) bool {
	switch table, _, _ := strings.Cut(key, " "); table {
	case failedTable, slotTable, noteTable, periodicTable, groupTable, queueTable, fenceKey:
		return true
	}
	return false
}

// SplitKey returns the queue or namespace in a primary key, and the rest of it.
func SplitKey(key string) (first, rest string) { return splitKey(key) }

// CopyKey is the key of the marker of an unfinished copy.
const CopyKey = copyKey

// FenceKey is the key of the latest fence.
const FenceKey = fenceKey

func QueueKey(name string) string               { return queueTable + " " + name }
func SlotKey(name, id string) string            { return prefix(slotTable, name) + id }
func FailedKey(namespace, name string) string   { return failedKey(namespace, name) }
func GroupKey(name, group string) string        { return prefix(groupTable, name) + group }
func LastKey(name, id string) string            { return noteKey(name, lastName(id)) }
func PastKey(name, generation string) string    { return noteKey(name, pastName(generation)) }
func UniqueKey(name, digest string) string      { return noteKey(name, uniqueName(digest)) }
func FlowKey(name, parent string) string        { return noteKey(name, flowName(parent)) }
func HistoryKey(name, generation string) string { return noteKey(name, historyName(generation)) }

func ChildKey(name, parent string, position int) string {
	return noteKey(name, childName(parent, position))
}

// NoteRange returns the bounds of the keys of all notes.
func NoteRange() (from, to string) { return noteTable + " ", end(noteTable + " ") }

// SlotRange returns the bounds of the keys of all slots.
func SlotRange() (from, to string) { return slotTable + " ", end(slotTable + " ") }

// QueueRange returns the bounds of the keys of all queues.
func QueueRange() (from, to string) { return queueTable + " ", end(queueTable + " ") }

// Removes reports whether the queue's unfinished removal is going to delete m.
func (q Queue) Removes(m *Message) bool {
	if q.Removal == deleteQueue {
		return true
	}
	return slices.Contains(removals[q.Removal], m.State) && m.Seq >= q.Import.FirstSeq
}

// Deleted reports whether the queue is being deleted.
func (q Queue) Deleted() bool { return q.Removal == deleteQueue }
