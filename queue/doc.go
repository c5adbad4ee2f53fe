// Package queue defines the contract of a durable JSON queue: the [Store]
// interface that every engine implements, its types and its errors. It imports
// no engine.
//
// Most programs open a store with an engine (v2 for files, engine/sqlite,
// engine/redis or engine/memory), enqueue through a typed [Queue], and process
// messages with package worker:
//
//	mail := queue.New[Mail](store, "mail")
//	_, err := mail.Enqueue(ctx, Mail{To: "ann"}, queue.EnqueueOptions{})
//
// The [Queue] also builds follow-ups, flows and schedules from typed values.
// docs/guides/getting-started.md and docs/guides/service.md have complete
// programs, and docs/concepts.md says when to use ID, Key, Unique, Group and Kind.
//
// # Everyday tasks
//
//	Enqueue, now or later           Queue.Enqueue, EnqueueOptions.Delay
//	Process messages                worker.Run
//	Count messages                  Store.Status
//	List messages, in any state     Store.List
//	See why one waits or failed     Store.Show
//	Wait for its result             Store.WaitOutcome
//	Retry a failed message          Operator.Reprocess
//	Cancel a message                Store.Cancel
//	Enqueue on a schedule           Queue.SetPeriodic
//	Limit a queue, set a retention  Store.Configure
//	Pause a queue                   Operator.Pause
//	Back up a store                 transfer.BackupFile
//
// A [Store] has the methods of [Operator] and [Consumer] too.
//
// # The life of a message
//
// An enqueued message is pending: [Ready], [Scheduled] for later, or [Blocked]
// by another message. A claim leases a ready message to one worker, which gets a
// [Receipt]; the message is then processing. The worker settles it: Ack removes
// it, Release and Retry return it, and Fail keeps it as a failed message until
// it is reprocessed or purged. Pending and processing messages are called live.
//
// After a lease expires, Reap returns the message to its queue. On the file
// engine, Reap also does so once the claiming process (the holder) has died.
// Claim never delivers a leased message, even after its deadline, so a program
// that does not use package worker must call Reap regularly.
//
//	enqueue ──▶ pending ──claim──▶ processing ──ack──▶ (gone)
//	               ▲                   │
//	               └─release, retry, ──┤
//	                      reap         └─fail──▶ failed ──purge──▶ (gone)
//	               ▲                               │
//	               └──────────reprocess────────────┘
//
// # Guarantees
//
// Each enqueue creates a new generation of an ID, and only one generation is
// processed at a time. Each claim increments the generation's attempt number. A
// receipt for an earlier attempt is refused with [ErrStale]. A queue is
// complete when one snapshot shows no live message.
//
// Delivery is at least once: a side effect may repeat if the process dies
// before the ack is durable.
//
// Once faults stop, every due message runs within a bound, or Operator.Health
// or its [Blocker] names what is in the way. docs/guides/progress.md states the
// bound.
//
// # Names
//
// A message ID is 1 to 128 ASCII letters, digits, dots, underscores and hyphens.
// It must not begin or end with a dot, or be a Windows device name such as NUL.
//
// A queue name is one or more IDs joined by slashes, 1,024 bytes at most.
// Ignoring case, the last must not be enqueue, dequeue, peek, size, status,
// messages, clear or ack.
//
// Keys, groups, kinds, labels and header names are short text: at most 128 bytes
// of UTF-8 without control characters.
//
// # Claim order
//
// A claim chooses each message that it takes by these rules, in this order:
//
//  1. Only the first message of a key is ready, even if the others belong to
//     other groups.
//  2. A paused queue or group is skipped, and so is one that is at a limit.
//  3. The highest priority goes first.
//  4. Groups take turns. A group moves to the back with each claim, and joins at
//     the back when it gets its first live message. It keeps its place while it
//     is skipped. Messages without a group share one turn.
//  5. Within a turn, the message that was enqueued first goes first. One that
//     keeps snoozing goes to the back; see [ReleaseOptions.Snooze].
//
// # Expiry
//
// A message with a [Message.NotAfter] or TTL is not delivered from that time on,
// not even for a retry. The next claim or reap ends it as [Expired], whether it
// is ready, scheduled or blocked, and whatever the queue's pause and limits.
// Until then, reads still show it as pending. It uses no slot and no part of a
// rate limit. It frees its keys, and for its parent it is a lost child.
//
// Reprocessing removes the time. So does the first checkpoint, because a job
// that resumes has already started.
//
// If the clock may be wrong, the message fails instead, so that it can be
// reprocessed. That happens if its time passed more than 30 days ago, or if the
// time since boot shows that the clock has jumped past it.
//
// # Wrong clocks
//
// A tick, or the delay of a retry or snooze, that was computed at a time more
// than three hours ahead of the clock is computed again from now, by the next
// Reap or the next Claim on its queue. Smaller steps back are waited out, so
// that no tick repeats. While the clock is earlier than the store's creation,
// nothing is computed again, and ready messages still run.
//
// The store never moves a due time given to Enqueue, and never shortens a lease,
// a unique window or a retention. What came due, ran or expired while the clock
// was ahead is not undone.
//
// # Large backlogs
//
// Three rules keep the work of one commit independent of the size of a queue.
//
// If more than 256 scheduled messages are due at once in the queues that a call
// uses, the store makes them ready in steps, earliest due time first. They may
// then be delivered by due time instead of enqueue order, as if a worker had
// kept up with them. Messages of a key are still delivered one at a time, and
// in order if they were enqueued and came due in the same order. Until the
// store has caught up, reads may report a blocked message as ready, Peek may
// differ from the next claim, and a claim may return fewer messages than are
// due. Claim returns at least one; a [ClaimChange] may return none.
//
// If the pauses or rate limits of more than 64 groups end between two claims,
// each claim lets 64 of them take turns again, earliest end first. A priority in
// one of the others has no effect until then.
//
// Clear and DeleteQueue take effect in their first commit and then free the
// records in further commits. No call sees a partly cleared queue. After an
// interruption, the next change to the queue finishes the work first.
package queue
