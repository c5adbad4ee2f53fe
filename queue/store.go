package queue

import (
	"context"
	"time"
)

// A Store is a set of queues that share failed messages, a clock and a sequence
// of commits. Every engine implements it. A wrapper or a fake should embed a
// Store, because methods may be added. Most programs use a typed [Queue] and
// package worker instead of calling the methods themselves.
//
// Methods are safe for concurrent use. A nil error means that the change is as
// durable as the engine can make it; on disk, it survives a power loss. An error
// means that nothing changed, unless it wraps [ErrUncertain] or [ErrDamaged].
//
// A failed call may be repeated. If the first call did take effect, a repeated
// settlement returns ErrLost, and a repeated enqueue of a live ID follows
// Message.IfExists.
//
// A method that takes a [Receipt] returns a *LostError, which wraps ErrStale or
// ErrGone, if the receipt is no longer valid, and ErrInvalidReceipt if this
// store cannot have issued it.
//
// An engine may merge concurrent calls into one commit. A call that is invalid,
// refused or too large for the free space does not fail the others.
//
// Cancelling the context has no effect once a call has entered a commit. The
// call then waits for the commit and returns its result.
type Store interface {
	// Enqueue adds one message, and creates the queue if it is new. Errors:
	// ErrDuplicate, ErrInvalid, ErrQueueFull, ErrFull, *FailedFlowError.
	Enqueue(ctx context.Context, queue string, m Message) (Enqueued, error)

	// EnqueueBatch adds the messages in order and in one commit. If any is
	// refused, it adds none and returns a *BatchError.
	EnqueueBatch(ctx context.Context, queue string, ms []Message) ([]Enqueued, error)

	// EnqueueFlow adds a whole tree in one commit, or nothing. The result lists
	// each parent before its children, depth first. Errors: as for Enqueue.
	EnqueueFlow(ctx context.Context, f Flow) ([]Enqueued, error)

	// Claim leases ready messages by priority and then by age, as far as the
	// queue's [Settings] allow, or returns an empty result. See
	// "Large backlogs" in the package documentation for an exception to the order.
	Claim(ctx context.Context, queue string, o ClaimOptions) (Claimed, error)

	// Load leases one message by ID, ignoring its schedule, its position in its
	// key and a pause. It takes over a lease that has expired, whose holder is
	// dead, or that has neither deadline nor holder. A takeover counts as a
	// lease expiry.
	//
	// Errors: ErrNotFound, also if the message is cancelled or past its NotAfter;
	// ErrLeased, also if another message of the key is leased; ErrWaiting;
	// *DamagedError, after failing the message.
	Load(ctx context.Context, queue, id string, o LoadOptions) (Delivery, error)

	// Ack removes a message as done.
	Ack(ctx context.Context, r Receipt) error

	// AckWithResult also stores a JSON value of at most 16 KiB in the
	// same commit, for the message's [Outcome] and its parent. result may be nil.
	AckWithResult(ctx context.Context, r Receipt, result []byte) error

	// Release returns a message to its queue without counting a failure.
	Release(ctx context.Context, r Receipt, o ReleaseOptions) error

	// Retry counts a failure and returns the message to its queue. At
	// MaxFailures it fails the message instead, under its ID or, if that name is
	// taken, ID~generation. It never returns ErrFailedExists.
	Retry(ctx context.Context, r Receipt, o RetryOptions) (Returned, error)

	// Extend sets the deadline to now + lease (zero: [DefaultLease]) and returns
	// it. For [NoDeadline] it returns the zero time.
	//
	// A reaped message that has not been claimed again goes back to processing,
	// and the expiry is not counted. It keeps its holder unless that has
	// died. If another message of its key is leased, or the queue is at its
	// concurrency limit, Extend returns ErrStale.
	Extend(ctx context.Context, r Receipt, lease time.Duration) (time.Time, error)

	// Fail marks a message as failed and returns its failed name. Names are
	// unique across the queues of a failed namespace. If the name is taken, Fail
	// returns ErrFailedExists; choose another with FailOptions.As. The name is
	// empty if the message was cancelled.
	Fail(ctx context.Context, r Receipt, o FailOptions) (string, error)

	// Migrate replaces the payload of a claimed message with what f returns for
	// the stored one. The generation, the receipt and the lease stay as they are,
	// and every later attempt gets the new payload.
	//
	// Migrate calls f at most once, in the caller's goroutine and without holding
	// a lock, so f may be slow and may call the store. f may change or keep its
	// argument. If f returns nil or an error, or panics, nothing is written. Its
	// error is returned as it is, and its panic is not recovered.
	//
	// If another migration of the message has committed since the payload was read,
	// even one that left the same bytes, Migrate returns ErrMigrated. Call it again
	// to pass f the newer payload. After ErrUncertain, too, a repeated call may see
	// the result of the first, so f should return nil for a payload that is current.
	//
	// Other errors: ErrInvalidPayload and ErrTooLarge for the result of f; ErrFull;
	// ErrDamaged if the stored payload is damaged, in which case f is not called and
	// the message stays claimed.
	Migrate(ctx context.Context, r Receipt, f func(payload []byte) ([]byte, error)) error

	// SaveCheckpoint stores a JSON value of at most 64 KiB with a claimed message,
	// in place of the previous one. Every later attempt of this generation gets it
	// as Delivery.Checkpoint, also after Reprocess. The receipt, the lease, the
	// attempt number and the failure count stay as they are. worker.Step is built
	// on it. A message has either steps or a checkpoint of your own: replacing one
	// with the other is refused with ErrInvalidPayload. A message with a checkpoint
	// has started, so its NotAfter no longer applies.
	//
	// If the bytes differ from the stored ones, earlier expiries stop counting
	// towards MaxExpiries; see [ReapOptions]. Saving the same bytes changes
	// nothing, so the call may be repeated. Errors: *FieldError, ErrFull.
	SaveCheckpoint(ctx context.Context, r Receipt, checkpoint []byte) error

	// Update applies the changes in order, across queues, and returns a result
	// for each. If one is refused, it applies none and returns an *UpdateError.
	// A claim that finds nothing is not an error.
	Update(ctx context.Context, changes ...Change) ([]Applied, error)

	// Reap ends leases that have expired or whose holder is dead, ordered by
	// queue name and then by age. Each message returns to its queue or, at
	// MaxExpiries, fails under a free name.
	//
	// In further commits of bounded size, and for all queues, it fires due
	// periodic messages, ends messages that are past their NotAfter, deletes old
	// outcomes, retained messages and unique keys, and finishes interrupted work
	// on flows.
	//
	// With ReapOptions.Receipt it ends that lease whatever its deadline. Errors:
	// ErrGone; ErrStale, also if the lease was already reaped.
	Reap(ctx context.Context, o ReapOptions) ([]Returned, error)

	// FirePeriodic fires the due ticks of all queues, for a consumer that is too
	// busy to claim. It returns the time until the next tick, or 0 if the store
	// has no periodic message. It writes nothing if no tick is due.
	FirePeriodic(ctx context.Context) (next time.Duration, err error)

	// WaitDue blocks until a message can be claimed from one of the queues, or
	// from any queue if none is named. It sees commits of other processes too.
	// The next claim may still find nothing.
	WaitDue(ctx context.Context, queues ...string) error

	// NextDue is WaitDue without the wait. If WaitDue would return at once, ready
	// is true and next is zero. Otherwise next is the earliest time, on the
	// store's clock, at which a scheduled message or a tick is due, a message
	// expires, a pause ends or a rate limit allows a claim again. It is zero if there is no such time.
	NextDue(ctx context.Context, queues ...string) (next time.Time, ready bool, err error)

	// WaitCancelled blocks until some of 1 to 10,000 claims are cancelled or no
	// longer valid, and returns their receipts. An [ExtendChange] shows which.
	WaitCancelled(ctx context.Context, receipts ...Receipt) ([]Receipt, error)

	// Outcome returns the present state of a generation. One that the store does
	// not know has the state Unknown; that is not an error. A ref without a
	// generation selects the newest live one, or else the one that ended last.
	Outcome(ctx context.Context, ref Ref) (Outcome, error)

	// WaitOutcome blocks while the generation is live. Unless the store is
	// read-only or full, it raises that message's retention to one minute.
	// Enqueue with a retention, or the message may end unknown before this call.
	// While it waits it also ends late messages, so an expiry needs no worker.
	WaitOutcome(ctx context.Context, ref Ref) (Outcome, error)

	// Children returns the outcomes of the children of a live, failed or retained
	// parent in the order of [Flow.Children], whatever their own retention.
	// Errors: ErrNotFound.
	Children(ctx context.Context, parent Ref) ([]Outcome, error)

	// SetPeriodic adds or replaces a periodic message and returns the time of its
	// next tick. That time is kept unless Cron, Zone or Every has changed, so a
	// program may call it at every start. Errors: *FieldError, ErrInvalid.
	SetPeriodic(ctx context.Context, p Periodic) (next time.Time, err error)

	// RunPeriodic enqueues the message of a schedule now, durably, and does not
	// move the next tick. Its ID is the template's, or NAME-manual-MILLIS with the
	// Unix time. Where a tick would be skipped because of the previous message, it
	// adds nothing and returns that message with Kept set. Errors: ErrNotFound,
	// ErrFull.
	RunPeriodic(ctx context.Context, queue, name string) (Enqueued, error)

	// DeletePeriodic stops further ticks, or returns ErrNotFound.
	DeletePeriodic(ctx context.Context, queue, name string) error

	// ListPeriodic returns the periodic messages of a queue, sorted by name.
	ListPeriodic(ctx context.Context, queue string) ([]Periodic, error)

	// ListGroups returns a page of a queue's groups, sorted by name. A group is
	// listed while it has a live message, a pause or claims that count towards
	// its rate. If time alone ends the last of these, the next Reap removes it.
	ListGroups(ctx context.Context, queue string, o ListGroupsOptions) (GroupPage, error)

	// Cursor returns the value of the queue's last [CursorChange], or "".
	Cursor(ctx context.Context, queue string) (string, error)

	// Peek returns the next n messages (1 to 10,000) that a claim would take,
	// with their payloads. It leaves out groups that are paused or at a limit.
	// The queue's own concurrency and rate limits do not affect it.
	Peek(ctx context.Context, queue string, n int) ([]Entry, error)

	// List returns a page of pending and processing messages in enqueue order.
	List(ctx context.Context, queue string, o ListOptions) (Page, error)

	// Show returns the live generations of an ID in delivery order, with their
	// payloads, or ErrNotFound. Entry.Blocker says why a pending one waits.
	Show(ctx context.Context, queue, id string) ([]Entry, error)

	// ListFinished returns a page of the messages that have ended, newest first,
	// of one queue or, if queue is empty, of all. It lists a failed message until
	// that is reprocessed or purged, and any other for its retention. The state
	// and the time range come from an index. Errors: *FieldError, ErrInvalid.
	//
	// A file store on a full disk retains outcomes but not their messages, so that
	// draining a queue frees space.
	ListFinished(ctx context.Context, queue string, o ListOptions) (Page, error)

	// ShowFinished returns a message that ListFinished lists, with its payload
	// and history, or ErrNotFound. A ref without a generation selects the one that
	// ended last. Outcome returns its result, and a [ForgetChange] deletes it.
	ShowFinished(ctx context.Context, ref Ref) (Entry, error)

	// ListFailed returns a page of the index of failed names, sorted by name. To
	// see what failed when, use ListFinished.
	ListFailed(ctx context.Context, f FailedFilter, o ListOptions) (Page, error)

	// ShowFailed returns the failed message with a queue and ID, and its payload,
	// or ErrNotFailed. If the ID has failed several times and ref names no
	// generation, it selects the latest failure. Unless that message is the
	// newest with its ID, the call scans the queue's failed messages.
	ShowFailed(ctx context.Context, ref Ref) (Entry, error)

	// LookupFailed is like ShowFailed, but takes a name in the failed index that
	// the queues of f.Namespace share; see Fail.
	LookupFailed(ctx context.Context, failedName string, f FailedFilter) (Entry, error)

	// Status returns the counts and counters of queues from one snapshot.
	Status(ctx context.Context, o StatusOptions) (Status, error)

	// Health reports what keeps messages from running, with a remedy for each
	// finding. It writes nothing, reads a bounded number of records per queue,
	// and answers while a writer is stuck. A store that cannot be read is a
	// finding too. Errors: ErrInvalid, ErrClosed, and that of ctx.
	Health(ctx context.Context, o HealthOptions) (Health, error)

	// Wait blocks until one snapshot shows the selected work complete, and
	// returns that snapshot. It returns an error if the store needs recovery.
	// A tick that has not fired is not a message yet; see Store.FirePeriodic.
	Wait(ctx context.Context, o WaitOptions) (Status, error)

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
	// Errors: ErrNotFound, also if the message has just completed.
	Cancel(ctx context.Context, ref Ref) (running bool, err error)

	// RunNow makes a live generation due now, or all of an ID if ref names none.
	// It still waits for earlier messages of its key, its children and the
	// queue's limits. One that is already due is unchanged. Errors: ErrNotFound.
	RunNow(ctx context.Context, ref Ref) error

	// Configure changes the settings of a queue that o names, in one commit, and
	// leaves the others as they are. So a program may call it at every start, and
	// calls that name different settings do not undo each other. The queue need
	// not exist yet. Status reports the settings. A change to the limits of groups
	// applies at once, and then takes one more commit per 500 groups.
	// Errors: *FieldError, ErrInvalidName.
	Configure(ctx context.Context, queue string, o ConfigureOptions) error

	// Reprocess returns a failed message to its old position, ahead of any newer
	// generation of its ID. It resets the failure and expiry counts and keeps
	// the last error, the checkpoint, and the due time of a message that was never
	// claimed. It removes the message's NotAfter.
	//
	// Errors: ErrNotFailed, ErrInFlight, ErrWaiting, ErrChildLost, ErrFull;
	// ErrDuplicate if another message holds its unique key.
	//
	// ref selects the message as in ShowFailed. A [ReprocessChange] selects it by
	// failed name instead, and has options. Unlike Reprocess, that refuses a
	// message with Entry.Doubtful by default, so use it to reprocess a whole listing.
	Reprocess(ctx context.Context, ref Ref) error

	// Purge removes a failed message, selected as in ShowFailed, or returns
	// ErrNotFailed. A [PurgeChange] selects it by failed name instead. Name the
	// generation before you repeat the call, or it may remove an older failure.
	Purge(ctx context.Context, ref Ref) error

	// Clear removes a queue's pending messages, and optionally its leased ones,
	// and returns their number. It is atomic for a queue of any size.
	Clear(ctx context.Context, queue string, o ClearOptions) (uint64, error)

	// DeleteQueue atomically removes a queue with its settings, counters,
	// outcomes, unique keys, periodic messages and
	// all its messages, including leased and failed ones, and returns the number
	// of messages. An unknown queue is not an error.
	DeleteQueue(ctx context.Context, queue string) (uint64, error)

	// Pause makes Claim skip a queue or one of its groups, for a time or until
	// Resume. Other calls, including Load, still work. It never shortens a pause:
	// to do that, call Resume first. Errors: *FieldError.
	Pause(ctx context.Context, queue string, o PauseOptions) error

	// Resume ends a pause of any length. It is idempotent.
	Resume(ctx context.Context, queue string, o ResumeOptions) error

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

	// Resolve reports whether the commit that returned u took effect. If so, the
	// commit is now durable and the results in u are valid. On error the outcome
	// is still unknown. It returns ErrInvalid if u came from another store.
	Resolve(ctx context.Context, u *UncertainError) (committed bool, err error)

	// ID returns the store's random ID, which is part of every receipt.
	ID() string

	// Close waits for commits in progress. All other calls return ErrClosed.
	// It does not release leases.
	Close() error
}
