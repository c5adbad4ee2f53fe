package queue

import "context"

// Operator is the part of a [Store] that inspects, repairs and maintains queues.
// The holdfast command and the dashboard are built on it. The rules of Store
// apply.
type Operator interface {
	// Health reports what keeps messages from running, with a remedy for each
	// finding. It commits nothing, reads a bounded number of records per queue,
	// and answers while a writer is stuck. A store that cannot be read is a
	// finding too. Errors: ErrInvalid, ErrClosed, and that of ctx.
	Health(ctx context.Context, o HealthOptions) (Health, error)

	// Peek returns the next n messages (1 to 10,000) that a claim would take,
	// with their payloads. It leaves out groups that are paused or at a limit.
	// The queue's own concurrency and rate limits do not affect it.
	Peek(ctx context.Context, queue string, n int) ([]Entry, error)

	// ListGroups returns a page of a queue's groups, sorted by name. A group is
	// listed while it has a live message, a pause or claims that count towards
	// its rate. If time alone ends the last of these, the next Reap removes it.
	ListGroups(ctx context.Context, queue string, o ListGroupsOptions) (GroupPage, error)

	// ListPeriodic returns the periodic messages of a queue, sorted by name.
	ListPeriodic(ctx context.Context, queue string) ([]Periodic, error)

	// Reprocess returns a failed message to its old position, ahead of any newer
	// generation of its ID. It resets the failure and expiry counts and keeps
	// the last error, the checkpoint, and the due time of a message that was never
	// claimed. It removes the message's NotAfter.
	//
	// Errors: ErrNotFailed, ErrInFlight, ErrWaiting, ErrChildLost, ErrFull;
	// ErrDuplicate if another message holds its unique key.
	//
	// A ref without a generation selects the latest failure of the ID, as in Show.
	//
	// To reprocess many messages, List those with the State Failed, and pass a
	// [ReprocessChange] for each to Update. The change has options, and refuses a
	// message with Entry.Doubtful by default.
	Reprocess(ctx context.Context, ref Ref) error

	// Purge removes a failed message, selected as in Reprocess, or returns
	// ErrNotFailed. Name the generation before you repeat the call, or it may
	// remove an older failure.
	Purge(ctx context.Context, ref Ref) error

	// RunPeriodic enqueues the message of a schedule now, durably, and does not
	// move the next tick. Its ID is the template's, or NAME-manual-MILLIS with the
	// Unix time. Where a tick would be skipped because of the previous message, it
	// adds nothing and returns that message with Kept set. Errors: ErrNotFound,
	// ErrFull.
	RunPeriodic(ctx context.Context, queue, name string) (Enqueued, error)

	// Pause makes Claim skip a queue or one of its groups, for a time or until
	// Resume. Other calls, including Load, still work. It never shortens a pause:
	// to do that, call Resume first. A queue that does not exist yet is created
	// paused. Errors: *FieldError.
	Pause(ctx context.Context, queue string, o PauseOptions) error

	// Resume ends a pause of any length. It is idempotent.
	Resume(ctx context.Context, queue string, o ResumeOptions) error

	// Clear removes a queue's pending messages, and optionally its leased ones,
	// and returns their number. It is atomic for a queue of any size. Further
	// commits delete the records of a large one; see [IncompleteError].
	Clear(ctx context.Context, queue string, o ClearOptions) (uint64, error)

	// DeleteQueue atomically removes a queue with its settings, counters,
	// outcomes, unique keys, periodic messages and
	// all its messages, including leased and failed ones, and returns the number
	// of messages. An unknown queue is not an error. Further commits delete the
	// records of a large queue; see [IncompleteError].
	DeleteQueue(ctx context.Context, queue string) (uint64, error)

	// AcceptClock moves the store's creation time back to now, if it is later.
	// Call it if the store was created while the clock was ahead: a clock that is
	// earlier than the creation counts as wrong. See "Wrong clocks" in the
	// package documentation.
	AcceptClock(ctx context.Context) error

	// CollectGarbage deletes data that no message refers to and returns the
	// number of bytes freed, also on error. It may run concurrently with other
	// calls, and may be interrupted and repeated at any time. Only the file
	// engine has anything to do; see worker.Options.CollectEvery.
	CollectGarbage(ctx context.Context) (freed int64, err error)

	// WaitGarbage blocks until space or inodes are running out and a collection
	// may help, whichever process used them up. It deletes nothing. Its returns
	// are paced, so a loop may alternate it with CollectGarbage, even on a disk
	// that stays full. An engine with nothing to collect blocks until ctx ends.
	WaitGarbage(ctx context.Context) error
}
