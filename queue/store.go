package queue

import (
	"context"
	"time"
)

// A Store is a set of queues that share failed messages, a clock and a sequence
// of commits. Every engine implements it. Most programs use a typed [Queue] and
// package worker instead of calling the methods themselves.
//
// The methods below are those that an application calls. [Consumer] has those
// that claim and settle messages, and [Operator] those that inspect and repair
// queues. The following rules hold for all of them.
//
// Methods are safe for concurrent use. A nil error means that the change is as
// durable as the engine can make it; on disk, it survives a power loss. An error
// means that nothing changed, unless it wraps [ErrUncertain], [ErrIncomplete] or
// [ErrDamaged].
//
// A failed call may be repeated. If the first call did take effect, a repeated
// settlement returns ErrLost, and a repeated enqueue of a live ID follows
// Message.IfExists.
//
// An engine may merge concurrent calls into one commit. A call that is invalid,
// refused or too large for the free space does not fail the others.
//
// Cancelling the context has no effect once a call has entered a commit. The
// call then waits for the commit and returns its result.
//
// # Wrappers
//
// To add logging, tracing or faults, embed a Store in a struct and override some
// methods. The result works wherever a Store does, also inside another wrapper.
// To see every enqueue or settlement, override Update too: package worker
// settles through it. Backups, copies, imports and the file engine's statistics
// reach the engine through Unwrap, so they see messages as they are stored.
type Store interface {
	// Enqueue adds one message, and creates the queue if it is new. Errors:
	// ErrDuplicate, ErrInvalid, ErrQueueFull, ErrFull, *FailedFlowError.
	Enqueue(ctx context.Context, queue string, m Message) (Enqueued, error)

	// EnqueueBatch adds the messages in order and in one commit. If any is
	// refused, it adds none and returns a *BatchError.
	EnqueueBatch(ctx context.Context, queue string, ms []Message) ([]Enqueued, error)

	// Update applies the changes in order, across queues, and returns a result
	// for each. If one is refused, it applies none and returns an *UpdateError.
	// A claim that finds nothing is not an error. It accepts 10,000 changes,
	// besides an ack that comes first.
	//
	// It is also the way to enqueue a [Flow], and to make the changes that have
	// no method; see [Change].
	Update(ctx context.Context, changes ...Change) ([]Applied, error)

	// Cancel ends a live generation, or all of an ID if ref names none.
	//
	// A message in processing is durably marked instead, and running is true. It
	// frees its unique key at once, and keeps its ordering key until its lease
	// ends. An ack still completes it, because the work is done; a release,
	// retry, fail or reap ends it as cancelled.
	//
	// A failed parent of a [Flow] can be cancelled too. That purges it and
	// cancels its live descendants.
	//
	// Errors: ErrNotFound, also if the message has just completed; *IncompleteError.
	Cancel(ctx context.Context, ref Ref) (running bool, err error)

	// Outcome returns the present state of a generation. One that the store does
	// not know has the state Unknown; that is not an error. A ref without a
	// generation selects the newest live one, or else the one that ended last.
	Outcome(ctx context.Context, ref Ref) (Outcome, error)

	// WaitOutcome blocks while the generation is live. Unless the store is
	// read-only or full, it raises that message's retention to one minute.
	// Enqueue with a retention, or the message may end unknown before this call.
	// While it waits it also ends late messages, so an expiry needs no worker.
	// If that fails, it returns the error. A read-only store waits for another
	// process to end them.
	WaitOutcome(ctx context.Context, ref Ref) (Outcome, error)

	// Children returns the outcomes of the children of a live, failed or retained
	// parent in the order of [Flow.Children], whatever their own retention.
	// Errors: ErrNotFound.
	Children(ctx context.Context, parent Ref) ([]Outcome, error)

	// Show returns a message in any state, with its payload and history, or
	// ErrNotFound. A completed or cancelled message is found only during its
	// retention, which by default is zero. Entry.Blocker says why a pending message
	// waits, and Outcome returns the result of a completed one.
	//
	// A ref without a generation selects the newest live one, or else the one that
	// ended last, or else the latest failure. Show never scans the queue, so it may
	// need the generation of a message that failed under FailOptions.As and whose
	// ID has ended again since. ListOptions.ID finds every generation.
	Show(ctx context.Context, ref Ref) (Entry, error)

	// List returns a page of messages in any state, without their payloads, of one
	// queue or, if queue is empty, of all. With zero options it lists the messages
	// that are not done: the failed ones, and then the live ones.
	//
	// Finished messages come newest first, and live ones by queue and in enqueue
	// order. A failed message is listed until it is reprocessed or purged, and
	// any other finished one for its retention. A file store on a full disk retains
	// outcomes but not their messages, so that draining a queue frees space.
	// Errors: *FieldError, ErrInvalid.
	List(ctx context.Context, queue string, o ListOptions) (Page, error)

	// Status returns the counts and counters of queues from one snapshot.
	Status(ctx context.Context, o StatusOptions) (Status, error)

	// Wait blocks until one snapshot shows the selected work complete, and
	// returns that snapshot. It returns an error if the store needs recovery.
	// A tick that has not fired is not a message yet; see Consumer.FirePeriodic.
	Wait(ctx context.Context, o WaitOptions) (Status, error)

	// Cursor returns the value of the queue's last [CursorChange], or "".
	Cursor(ctx context.Context, queue string) (string, error)

	// Configure changes the settings of a queue that o names, in one commit, and
	// leaves the others as they are. So a program may call it at every start, and
	// calls that name different settings do not undo each other. The queue need
	// not exist yet. Status reports the settings. A change to the limits of groups
	// applies at once, and then takes one more commit per 500 groups.
	// Errors: *FieldError, ErrInvalid, *IncompleteError.
	Configure(ctx context.Context, queue string, o ConfigureOptions) error

	// SetPeriodic adds or replaces a periodic message and returns the time of its
	// next tick. That time is kept unless Cron, Zone or Every has changed, so a
	// program may call it at every start. Errors: *FieldError, ErrInvalid.
	SetPeriodic(ctx context.Context, p Periodic) (next time.Time, err error)

	// DeletePeriodic stops further ticks, or returns ErrNotFound.
	DeletePeriodic(ctx context.Context, queue, name string) error

	// Resolve reports whether the commit that returned u took effect. If so, the
	// commit is now durable and u.Result is valid. On error the outcome
	// is still unknown. It returns ErrInvalid if u came from another store.
	Resolve(ctx context.Context, u *UncertainError) (committed bool, err error)

	// ID returns the store's random ID, which is part of every receipt.
	ID() string

	// Unwrap returns the store of the engine, below any wrappers. An engine
	// returns itself. Use it to reach the methods that only one engine has:
	//
	//	db, ok := store.Unwrap().(*sqlite.Store)
	//
	// A wrapper that embeds a Store needs no Unwrap of its own. Any other wrapper
	// returns the result of its inner store's Unwrap.
	Unwrap() Store

	// Close waits for commits in progress. All other calls return ErrClosed.
	// It does not release leases.
	Close() error

	Consumer
	Operator
}
