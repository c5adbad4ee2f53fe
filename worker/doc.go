// Package worker runs handlers on the messages of a store. It claims messages,
// renews their leases, settles them, and reaps the leases of dead workers.
//
//	err := worker.Run(ctx, queue.New[Mail](store, "mail"), send, worker.Options{})
//
// [Run] calls a [Handler] with a [Job] for each message, until ctx is cancelled.
// Use a [Pool] for several queues, a [Router] for several kinds of message, and
// package workertest to test a handler.
//
// # Guarantees
//
// A message is acked if its handler returns nil, and the ack is durable before
// that handler slot starts another message. If the process dies first, the
// message is delivered again, so handlers must be idempotent. Fence increases
// with every claim, which lets other systems reject a late worker.
//
// No handler result is dropped silently. It is committed, reported as too late
// ([EventLost]), or returned in an [UnsettledError]. Each case
// is logged and passed to Options.Observe.
//
// One message does not fail another. A message that has been reaped repeatedly
// runs alone before it is failed (see [RetryPolicy]), and a commit that is too
// large is split before any message in it counts a failure.
//
// A handler that calls Enqueue may enqueue twice. Follow-ups attached with
// [Job.OnAck] are committed atomically with the ack, so they are enqueued
// exactly once.
//
// # The life of a message in the worker
//
//	claimed ──▶ handler ──▶ result ──▶ settled, in one commit with the next claim
//	              │  ▲
//	              │  └ all leases are renewed together after a third of their length
//	              │
//	              ├─ lease lost      context cancelled, result dropped
//	              ├─ Store.Cancel    context cancelled, only success still counts
//	              ├─ timeout         context cancelled, result still used
//	              └─ keeps running   reported as stuck, not renewed, keeps its slot
//
// See [Handler] for the possible results.
//
// # Goroutines
//
// One loop owns all state. Each of up to Concurrency handlers has a goroutine.
// The loop runs one store change at a time in the background, so that a slow
// disk delays no timer. Results that arrive meanwhile share the next commit.
// While nothing is due, another goroutine blocks in WaitDue, so an idle worker
// makes no claims. Handlers that have run for 250 ms share one WaitCancelled
// call. A long Reap continues beside the other calls.
//
// A panic in a goroutine that a handler started cannot be recovered and ends
// the program. Its messages are then reaped like those of any dead worker.
//
// # Reading the source
//
// job.go, handler.go and step.go are what a handler sees. attempt.go runs one,
// and verdict.go turns its error into a settlement. journal.go saves its steps,
// and stepcall.go decides which of them may repeat a name. worker.go lists the
// parts of the loop, each a type with one job. loop.go is the loop itself, and
// work.go follows a batch from its claims to its settlements.
package worker
