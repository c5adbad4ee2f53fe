// Package core is the queue state machine that the engines share. It has no
// files, locks, clock or size budgets, and imports no engine.
//
// An engine provides ordered [Tables] and a [Backend] that runs operations in
// transactions. [Store] implements the queue API on top of them: it validates
// the arguments, then passes the backend an [Op] that calls one transition of a
// [Tx].
//
// The primary records are queues, slots and failed messages (record.go), notes
// about outcomes, unique keys and flows (note.go), and periodic messages. All
// other tables are indexes derived from them (keys.go). Transitions change a
// message only through putSlot, which maintains the indexes and the counts, so
// each touches a bounded number of records per message.
//
// Work that grows with the backlog is split into steps. Claims promote
// scheduled messages a few at a time (schedule.go). Clearing or deleting a queue
// commits a marker and then removes the messages in batches (remove.go).
package core
