// Package core is the queue state machine that the engines share. It has no
// files, locks, clock or size budgets, and imports no engine.
//
// An engine provides ordered [Tables] and a [Backend] that runs operations in
// transactions. [Store] implements the queue API on top of them: it validates
// the arguments, then passes the backend an [Op] that calls one transition of a
// [Tx].
//
// The primary records are queues, slots, failed messages, notes and periodic
// messages. All other tables are indexes derived from them. Transitions change a
// message only through putSlot, which maintains the indexes and the counts, so
// each touches a bounded number of records per message. Work that grows with the
// backlog is split into steps, each in a commit of its own.
//
// # Reading order
//
// The first three layers are the whole of a plain queue. Read them in order, and
// the others as you need them. The Redis engine repeats the state machine in
// engine/redis/lua, in files of the same names.
//
// Records and transactions:
//
//	record.go          queues, slots (the generations of one ID) and messages
//	meta.go            the optional fields of a message
//	note.go            records about outcomes, unique keys and flows
//	keys.go            the tables, and the index keys of each record
//	tx.go              Tables, and the transaction over them
//	slot.go            one queue within a transaction, and putSlot
//	refusal.go         the errors of refused transitions
//
// The life of a message:
//
//	enqueue.go         adding it
//	schedule.go        time, and promoting due messages a few at a time
//	claim.go           claim and load
//	lease.go           deadlines, holders and fences
//	settle.go          ack, release, retry and extend
//	reap.go            ending expired leases
//	failed.go          fail, reprocess and purge
//	failed_find.go     finding a failed message by its Ref
//	outcome.go         recording how it ended
//
// The API, which validates arguments and runs transitions through an engine:
//
//	store.go           Client, Store and Op, and what an engine provides
//	store_change.go    Update, and the transition for each Change
//	store_write.go     the methods that enqueue, claim, settle and configure
//	store_read.go      the methods that read
//	store_list.go      List, and the index that serves each filter
//	store_outcome.go   outcomes, cancelling, and waiting for either
//	store_periodic.go  periodic messages, and the maintenance that Reap runs
//	store_health.go    Health
//
// Optional features of a message:
//
//	unique.go          unique keys
//	expire.go          NotAfter
//	cancel.go          cancelling it, and making it due now
//	checkpoint.go      checkpoints
//	migrate.go         replacing its payload
//	history.go         its earlier attempts
//	retain.go          keeping it after it has ended
//	flow.go            parents and children
//
// Features of a queue or a store:
//
//	limit.go           settings, and limits on concurrency and rate
//	group.go           the records of groups
//	turn.go            which group a claim serves next
//	pause.go           pausing a queue or a group
//	periodic.go        periodic messages and their ticks
//	remove.go          clear and delete: a marker, then removal in batches
//	clock.go           correcting times that a wrong clock wrote
//
// Reads:
//
//	status.go          counts, and when work is due
//	list.go            entries and pages of messages
//	finished.go        the index of messages that have ended
//	blocker.go         why a pending message waits
//	facts.go           what Health reads
//	findings.go        what Health concludes from that
//	stuck.go           what Health reads about a stuck group or key
//	stuck_findings.go  what Health concludes from those
//	health_engine.go   findings that engines add, such as low space
//	check.go           verifying that records and indexes agree
//
// Moving records, for engines, backups and imports:
//
//	key_names.go       the keys that other packages need
//	encode.go          a faster JSON encoder for records
//	relocate.go        what the file engine's collection needs
//	snapshot.go        reading one revision while others commit
//	transfer.go        exporting and importing primary records
//	portable.go        what changes in a record on its way to another store
//	skip.go            dropping messages whose payload could not be copied
//	import.go          importing a v1 queue
package core
