// Package redis is a [queue.Store] on Redis 7.0 or later, or on Valkey.
// It lets programs on several machines share a store.
//
//	store, err := redis.OpenOrCreate(ctx, "redis://localhost?store=jobs", nil)
//
// A change is in the server's append-only file, and fsynced, when its call
// returns nil. [Open] refuses a server whose settings do not ensure that, unless
// the URL sets accept_data_loss. docs/reference/redis.md describes the settings,
// replicas and all URL parameters.
//
//	redis://[USER:PASSWORD@]HOST[:PORT][/DB]?store=NAME
//	redis+sentinel://HOST:PORT,HOST:PORT?primary=NAME&replicas=N
//	redis+cluster://HOST:PORT,HOST:PORT?replicas=N
//
// Write rediss for TLS. The default store name is "default".
//
// # Differences from the other engines
//
// Leases and schedules use the server's clock. A lease never ends because its
// process died, so one without a deadline lasts until it is reaped by receipt.
//
// Delivery.Fence and revisions are counters in the store. A failover that loses
// commits sets them back, and values are then issued again. Generations and
// Receipt.Nonce are random, so the receipt of a lost claim settles nothing.
//
// At maxmemory a call that stores a payload or a checkpoint returns queue.ErrFull,
// unless it is an Update that also acks. A periodic tick is postponed until there
// is memory.
// All other calls work, also those that store a result, progress or a schedule.
// See [MaxBatch] for the limits of one call. A Reap that fails very many messages
// or their parents may stop before its limit.
//
// # Scripts
//
// The directory lua holds the state machine, a port of internal/core. A call runs
// atomically in one script, and concurrent changes through one Store share a
// script. Clearing and deleting a queue, Verify, and reads of all queues take
// several scripts of bounded size. Status and Wait still report one revision.
//
// The first change loads the script as a function library, which stays on the
// server. Where functions are denied or missing, the same script runs with EVAL.
//
// # Keys
//
// A store has three keys that always exist. They share a hash tag, so a store
// lives on one Cluster shard. Every script first checks that all three are there
// and that no record or index entry is missing; otherwise the call returns
// queue.ErrReplaced or queue.ErrCorrupt. In a cluster it returns
// queue.ErrUnavailable instead while a missing key may be on another shard.
//
// holdfast:{NAME}:records is a hash. lua/record.lua defines its MessagePack values.
//
//	format                 "holdfast 5"; "holdfast 4" until the first commit to a store of 0.1.0
//	header                 store ID, creation time, revision, fence, sizes of the keys
//	queue QUEUE            settings, counts and counters
//	slot QUEUE ID          the pending and the claimed generation
//	failed NAMESPACE NAME  a failed message
//	note QUEUE NAME        an outcome with its message, a history, a unique key or a child
//	periodic QUEUE NAME    a periodic message
//	group QUEUE NAME       a group's counts, turn, pause and rate window
//	deleted N              one of the last 1,000 deleted queues
//
// holdfast:{NAME}:index is a sorted set with all scores 0. ⇥ is a tab. A number
// starts with a letter for its length, so that it sorts as text: a7, b42.
//
//	ready QUEUE SEQ⇥ID              ready, without a group
//	grouped QUEUE SEQ⇥ID            ready, in a group
//	member QUEUE GROUP⇥RANK SEQ⇥ID  the same, by group and priority
//	STATE QUEUE SEQ⇥ID              scheduled, blocked or processing
//	due QUEUE TIME SEQ⇥ID           scheduled
//	delay TIME QUEUE SEQ⇥ID         scheduled, by when the store computed the delay
//	notafter TIME QUEUE SEQ⇥ID      pending, by when it expires
//	expiring QUEUE SEQ⇥ID           the same, for counting
//	unhandled QUEUE SEQ⇥ID          released for lack of a handler
//	lease QUEUE DEADLINE SEQ⇥ID     processing
//	key QUEUE KEY⇥RANK SEQ⇥ID       every live message with a key
//	head QUEUE KEY⇥ID               the ready message of a key
//	failed NAMESPACE NAME⇥ID        failed
//	origin QUEUE NAMESPACE NAME⇥ID  failed
//	damaged QUEUE NAMESPACE NAME⇥ID failed because of a damaged payload, for counting
//	priority QUEUE RANK SEQ⇥ID      ready, without a group, with priority 1000 - RANK
//	waiting QUEUE SEQ⇥ID            blocked by its children
//	note QUEUE NAME⇥                every note
//	expiry TIME QUEUE⇥NAME          notes that expire
//	ended QUEUE STATE AGE⇥NAME      outcomes of failed and retained messages, newest first
//	recent STATE AGE QUEUE⇥NAME     the same across queues
//	periodic QUEUE NAME⇥            every periodic message
//	tick TIME QUEUE⇥NAME            the same, by the next tick
//	plan TIME QUEUE⇥NAME            the same, by when that tick was computed
//	group QUEUE NAME⇥               every group
//	turn QUEUE RANK TURN⇥NAME       groups with a ready message that may be claimed
//	hold QUEUE TIME RANK TURN⇥NAME  those that are held until a time
//	paused QUEUE TIME⇥NAME          groups with a ready message and an endless or renewed pause
//	drained TIME QUEUE⇥NAME         groups that expire
//	queue REVISION⇥QUEUE            every queue, by its last change
//
// holdfast:{NAME}:payloads is a hash of payloads. The field is the generation, or
// a new random name after a migration or a copy. A checkpoint is stored there too,
// under a random name.
//
// The keys holdfast:{NAME}:op:* hold each client's last reply for a short time.
// holdfast:{NAME}:barrier is written to wait for replicas. Notifications use shard
// channels whose names start with holdfast:{NAME}:. See lua/wake.lua.
package redis
