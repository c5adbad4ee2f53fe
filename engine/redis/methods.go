// Code generated from queue/store.go by "make api". DO NOT EDIT.

package redis

import (
	"context"
	"time"

	"example.com/holdfast/queue"
)

// Enqueue adds one message, and creates the queue if it is new. Errors:
// ErrDuplicate, ErrInvalid, ErrQueueFull, ErrFull, *FailedFlowError.
func (s *Store) Enqueue(ctx context.Context, queueName string, m queue.Message) (queue.Enqueued, error) {
	return s.operations.Enqueue(ctx, queueName, m)
}

// EnqueueBatch adds the messages in order and in one commit. If any is
// refused, it adds none and returns a *BatchError.
func (s *Store) EnqueueBatch(ctx context.Context, queueName string, ms []queue.Message) ([]queue.Enqueued, error) {
	return s.operations.EnqueueBatch(ctx, queueName, ms)
}

// EnqueueFlow adds a whole tree in one commit, or nothing. The result lists
// each parent before its children, depth first. Errors: as for Enqueue.
func (s *Store) EnqueueFlow(ctx context.Context, f queue.Flow) ([]queue.Enqueued, error) {
	return s.operations.EnqueueFlow(ctx, f)
}

// Claim leases ready messages by priority and then by age, as far as the
// queue's [queue.Settings] allow, or returns an empty result. See
// "Large backlogs" in the package documentation for an exception to the order.
func (s *Store) Claim(ctx context.Context, queueName string, o queue.ClaimOptions) (queue.Claimed, error) {
	return s.operations.Claim(ctx, queueName, o)
}

// Load leases one message by ID, ignoring its schedule, its position in its
// key and a pause. It takes over a lease that has expired, whose holder is
// dead, or that has neither deadline nor holder. A takeover counts as a
// lease expiry.
//
// Errors: ErrNotFound, also if the message is cancelled or past its NotAfter;
// ErrLeased, also if another message of the key is leased; ErrWaiting;
// *DamagedError, after failing the message.
func (s *Store) Load(ctx context.Context, queueName, id string, o queue.LoadOptions) (queue.Delivery, error) {
	return s.operations.Load(ctx, queueName, id, o)
}

// Ack removes a message as done.
func (s *Store) Ack(ctx context.Context, r queue.Receipt) error {
	return s.operations.Ack(ctx, r)
}

// AckWithResult also stores a JSON value of at most 16 KiB in the
// same commit, for the message's [queue.Outcome] and its parent. result may be nil.
func (s *Store) AckWithResult(ctx context.Context, r queue.Receipt, result []byte) error {
	return s.operations.AckWithResult(ctx, r, result)
}

// Release returns a message to its queue without counting a failure.
func (s *Store) Release(ctx context.Context, r queue.Receipt, o queue.ReleaseOptions) error {
	return s.operations.Release(ctx, r, o)
}

// Retry counts a failure and returns the message to its queue. At
// MaxFailures it fails the message instead, under its ID or, if that name is
// taken, ID~generation. It never returns ErrFailedExists.
func (s *Store) Retry(ctx context.Context, r queue.Receipt, o queue.RetryOptions) (queue.Returned, error) {
	return s.operations.Retry(ctx, r, o)
}

// Extend sets the deadline to now + lease (zero: [queue.DefaultLease]) and returns
// it. For [queue.NoDeadline] it returns the zero time.
//
// A reaped message that has not been claimed again goes back to processing,
// and the expiry is not counted. It keeps its holder unless that has
// died. If another message of its key is leased, or the queue is at its
// concurrency limit, Extend returns ErrStale.
func (s *Store) Extend(ctx context.Context, r queue.Receipt, lease time.Duration) (time.Time, error) {
	return s.operations.Extend(ctx, r, lease)
}

// Fail marks a message as failed and returns its failed name. Names are
// unique across the queues of a failed namespace. If the name is taken, Fail
// returns ErrFailedExists; choose another with FailOptions.As. The name is
// empty if the message was cancelled.
func (s *Store) Fail(ctx context.Context, r queue.Receipt, o queue.FailOptions) (string, error) {
	return s.operations.Fail(ctx, r, o)
}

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
func (s *Store) Migrate(ctx context.Context, r queue.Receipt, f func(payload []byte) ([]byte, error)) error {
	return s.operations.Migrate(ctx, r, f)
}

// SaveCheckpoint stores a JSON value of at most 64 KiB with a claimed message,
// in place of the previous one. Every later attempt of this generation gets it
// as Delivery.Checkpoint, also after Reprocess. The receipt, the lease, the
// attempt number and the failure count stay as they are. worker.Step is built
// on it. A message has either steps or a checkpoint of your own: replacing one
// with the other is refused with ErrInvalidPayload. A message with a checkpoint
// has started, so its NotAfter no longer applies.
//
// If the bytes differ from the stored ones, earlier expiries stop counting
// towards MaxExpiries; see [queue.ReapOptions]. Saving the same bytes changes
// nothing, so the call may be repeated. Errors: *FieldError, ErrFull.
func (s *Store) SaveCheckpoint(ctx context.Context, r queue.Receipt, checkpoint []byte) error {
	return s.operations.SaveCheckpoint(ctx, r, checkpoint)
}

// Update applies the changes in order, across queues, and returns a result
// for each. If one is refused, it applies none and returns an *UpdateError.
// A claim that finds nothing is not an error.
func (s *Store) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	return s.operations.Update(ctx, changes...)
}

// FirePeriodic fires the due ticks of all queues, for a consumer that is too
// busy to claim. It returns the time until the next tick, or 0 if the store
// has no periodic message. It writes nothing if no tick is due.
func (s *Store) FirePeriodic(ctx context.Context) (next time.Duration, err error) {
	return s.operations.FirePeriodic(ctx)
}

// Outcome returns the present state of a generation. One that the store does
// not know has the state Unknown; that is not an error. A ref without a
// generation selects the newest live one, or else the one that ended last.
func (s *Store) Outcome(ctx context.Context, ref queue.Ref) (queue.Outcome, error) {
	return s.operations.Outcome(ctx, ref)
}

// Children returns the outcomes of the children of a live, failed or retained
// parent in the order of [queue.Flow.Children], whatever their own retention.
// Errors: ErrNotFound.
func (s *Store) Children(ctx context.Context, parent queue.Ref) ([]queue.Outcome, error) {
	return s.operations.Children(ctx, parent)
}

// SetPeriodic adds or replaces a periodic message and returns the time of its
// next tick. That time is kept unless Cron, Zone or Every has changed, so a
// program may call it at every start. Errors: *FieldError, ErrInvalid.
func (s *Store) SetPeriodic(ctx context.Context, p queue.Periodic) (next time.Time, err error) {
	return s.operations.SetPeriodic(ctx, p)
}

// RunPeriodic enqueues the message of a schedule now, durably, and does not
// move the next tick. Its ID is the template's, or NAME-manual-MILLIS with the
// Unix time. Where a tick would be skipped because of the previous message, it
// adds nothing and returns that message with Kept set. Errors: ErrNotFound,
// ErrFull.
func (s *Store) RunPeriodic(ctx context.Context, queueName, name string) (queue.Enqueued, error) {
	return s.operations.RunPeriodic(ctx, queueName, name)
}

// DeletePeriodic stops further ticks, or returns ErrNotFound.
func (s *Store) DeletePeriodic(ctx context.Context, queueName, name string) error {
	return s.operations.DeletePeriodic(ctx, queueName, name)
}

// ListPeriodic returns the periodic messages of a queue, sorted by name.
func (s *Store) ListPeriodic(ctx context.Context, queueName string) ([]queue.Periodic, error) {
	return s.operations.ListPeriodic(ctx, queueName)
}

// ListGroups returns a page of a queue's groups, sorted by name. A group is
// listed while it has a live message, a pause or claims that count towards
// its rate. If time alone ends the last of these, the next Reap removes it.
func (s *Store) ListGroups(ctx context.Context, queueName string, o queue.ListGroupsOptions) (queue.GroupPage, error) {
	return s.operations.ListGroups(ctx, queueName, o)
}

// Cursor returns the value of the queue's last [queue.CursorChange], or "".
func (s *Store) Cursor(ctx context.Context, queueName string) (string, error) {
	return s.operations.Cursor(ctx, queueName)
}

// Peek returns the next n messages (1 to 10,000) that a claim would take,
// with their payloads. It leaves out groups that are paused or at a limit.
// The queue's own concurrency and rate limits do not affect it.
func (s *Store) Peek(ctx context.Context, queueName string, n int) ([]queue.Entry, error) {
	return s.operations.Peek(ctx, queueName, n)
}

// List returns a page of pending and processing messages in enqueue order.
func (s *Store) List(ctx context.Context, queueName string, o queue.ListOptions) (queue.Page, error) {
	return s.operations.List(ctx, queueName, o)
}

// Show returns the live generations of an ID in delivery order, with their
// payloads, or ErrNotFound. Entry.Blocker says why a pending one waits.
func (s *Store) Show(ctx context.Context, queueName, id string) ([]queue.Entry, error) {
	return s.operations.Show(ctx, queueName, id)
}

// ListFinished returns a page of the messages that have ended, newest first,
// of one queue or, if queue is empty, of all. It lists a failed message until
// that is reprocessed or purged, and any other for its retention. The state
// and the time range come from an index. Errors: *FieldError, ErrInvalid.
//
// A file store on a full disk retains outcomes but not their messages, so that
// draining a queue frees space.
func (s *Store) ListFinished(ctx context.Context, queueName string, o queue.ListOptions) (queue.Page, error) {
	return s.operations.ListFinished(ctx, queueName, o)
}

// ShowFinished returns a message that ListFinished lists, with its payload
// and history, or ErrNotFound. A ref without a generation selects the one that
// ended last. Outcome returns its result, and a [queue.ForgetChange] deletes it.
func (s *Store) ShowFinished(ctx context.Context, ref queue.Ref) (queue.Entry, error) {
	return s.operations.ShowFinished(ctx, ref)
}

// ListFailed returns a page of the index of failed names, sorted by name. To
// see what failed when, use ListFinished.
func (s *Store) ListFailed(ctx context.Context, f queue.FailedFilter, o queue.ListOptions) (queue.Page, error) {
	return s.operations.ListFailed(ctx, f, o)
}

// ShowFailed returns the failed message with a queue and ID, and its payload,
// or ErrNotFailed. If the ID has failed several times and ref names no
// generation, it selects the latest failure. Unless that message is the
// newest with its ID, the call scans the queue's failed messages.
func (s *Store) ShowFailed(ctx context.Context, ref queue.Ref) (queue.Entry, error) {
	return s.operations.ShowFailed(ctx, ref)
}

// LookupFailed is like ShowFailed, but takes a name in the failed index that
// the queues of f.Namespace share; see Fail.
func (s *Store) LookupFailed(ctx context.Context, failedName string, f queue.FailedFilter) (queue.Entry, error) {
	return s.operations.LookupFailed(ctx, failedName, f)
}

// Cancel ends a live generation, or all of an ID if ref names none.
//
// A message in processing is durably marked instead, and running is true. It
// frees its unique key at once, and keeps its ordering key until its lease
// ends. An ack still completes it, because the work is done; a release,
// retry, fail or reap ends it as cancelled.
//
// A failed parent of a [queue.Flow] can be cancelled too. That purges it and
// cancels its live descendants.
//
// Errors: ErrNotFound, also if the message has just completed.
func (s *Store) Cancel(ctx context.Context, ref queue.Ref) (running bool, err error) {
	return s.operations.Cancel(ctx, ref)
}

// RunNow makes a live generation due now, or all of an ID if ref names none.
// It still waits for earlier messages of its key, its children and the
// queue's limits. One that is already due is unchanged. Errors: ErrNotFound.
func (s *Store) RunNow(ctx context.Context, ref queue.Ref) error {
	return s.operations.RunNow(ctx, ref)
}

// Configure changes the settings of a queue that o names, in one commit, and
// leaves the others as they are. So a program may call it at every start, and
// calls that name different settings do not undo each other. The queue need
// not exist yet. Status reports the settings. A change to the limits of groups
// applies at once, and then takes one more commit per 500 groups.
// Errors: *FieldError, ErrInvalidName.
func (s *Store) Configure(ctx context.Context, queueName string, o queue.ConfigureOptions) error {
	return s.operations.Configure(ctx, queueName, o)
}

// Reprocess returns a failed message to its old position, ahead of any newer
// generation of its ID. It resets the failure and expiry counts and keeps
// the last error, the checkpoint, and the due time of a message that was never
// claimed. It removes the message's NotAfter.
//
// Errors: ErrNotFailed, ErrInFlight, ErrWaiting, ErrChildLost, ErrFull;
// ErrDuplicate if another message holds its unique key.
//
// ref selects the message as in ShowFailed. A [queue.ReprocessChange] selects it by
// failed name instead, and has options. Unlike Reprocess, that refuses a
// message with Entry.Doubtful by default, so use it to reprocess a whole listing.
func (s *Store) Reprocess(ctx context.Context, ref queue.Ref) error {
	return s.operations.Reprocess(ctx, ref)
}

// Purge removes a failed message, selected as in ShowFailed, or returns
// ErrNotFailed. A [queue.PurgeChange] selects it by failed name instead. Name the
// generation before you repeat the call, or it may remove an older failure.
func (s *Store) Purge(ctx context.Context, ref queue.Ref) error {
	return s.operations.Purge(ctx, ref)
}

// Clear removes a queue's pending messages, and optionally its leased ones,
// and returns their number. It is atomic for a queue of any size.
func (s *Store) Clear(ctx context.Context, queueName string, o queue.ClearOptions) (uint64, error) {
	return s.operations.Clear(ctx, queueName, o)
}

// DeleteQueue atomically removes a queue with its settings, counters,
// outcomes, unique keys, periodic messages and
// all its messages, including leased and failed ones, and returns the number
// of messages. An unknown queue is not an error.
func (s *Store) DeleteQueue(ctx context.Context, queueName string) (uint64, error) {
	return s.operations.DeleteQueue(ctx, queueName)
}

// Pause makes Claim skip a queue or one of its groups, for a time or until
// Resume. Other calls, including Load, still work. It never shortens a pause:
// to do that, call Resume first. Errors: *FieldError.
func (s *Store) Pause(ctx context.Context, queueName string, o queue.PauseOptions) error {
	return s.operations.Pause(ctx, queueName, o)
}

// Resume ends a pause of any length. It is idempotent.
func (s *Store) Resume(ctx context.Context, queueName string, o queue.ResumeOptions) error {
	return s.operations.Resume(ctx, queueName, o)
}

// AcceptClock moves the store's creation time back to now, if it is later.
// Call it if the store was created while the clock was ahead: a clock that is
// earlier than the creation counts as wrong. See "Wrong clocks" in the
// package documentation.
func (s *Store) AcceptClock(ctx context.Context) error {
	return s.operations.AcceptClock(ctx)
}

// CollectGarbage deletes data that no message refers to and returns the
// number of bytes freed, also on error. It may run concurrently with other
// calls, and may be interrupted and repeated at any time. Only the file
// engine has anything to do; see worker.Options.CollectEvery.
func (s *Store) CollectGarbage(ctx context.Context) (freed int64, err error) {
	return s.operations.CollectGarbage(ctx)
}

// WaitGarbage blocks until space or inodes are running out and a collection
// may help, whichever process used them up. It deletes nothing. Its returns
// are paced, so a loop may alternate it with CollectGarbage, even on a disk
// that stays full. An engine with nothing to collect blocks until ctx ends.
func (s *Store) WaitGarbage(ctx context.Context) error {
	return s.operations.WaitGarbage(ctx)
}
