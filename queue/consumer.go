package queue

import (
	"context"
	"time"
)

// Consumer is the part of a [Store] that claims and settles messages. Package
// worker calls it for you. Call it yourself only to write your own processing
// loop, which must also call Reap regularly. The rules of Store apply.
//
// A method that takes a [Receipt] returns a *LostError, which wraps ErrStale or
// ErrGone, if the receipt is no longer valid, and ErrInvalidReceipt if this
// store cannot have issued it.
type Consumer interface {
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

	// Ack removes a message as done. An [AckChange] can also store a result.
	Ack(ctx context.Context, r Receipt) error

	// Release returns a message to its queue without counting a failure.
	Release(ctx context.Context, r Receipt, o ReleaseOptions) error

	// Retry counts a failure and returns the message to its queue. At
	// MaxFailures it fails the message instead, under its ID or, if that name is
	// taken, ID~generation. It never returns ErrFailedExists.
	Retry(ctx context.Context, r Receipt, o RetryOptions) (Returned, error)

	// Fail marks a message as failed and returns its failed name. Names are
	// unique across the queues of a failed namespace. If the name is taken, Fail
	// returns ErrFailedExists; choose another with FailOptions.As. The name is
	// empty if the message was cancelled.
	Fail(ctx context.Context, r Receipt, o FailOptions) (string, error)

	// Extend sets the deadline to now + lease (zero: [DefaultLease]) and returns
	// it. For [NoDeadline] it returns the zero time.
	//
	// A reaped message that has not been claimed again goes back to processing,
	// and the expiry is not counted. It keeps its holder unless that has
	// died. If another message of its key is leased, or the queue is at its
	// concurrency limit, Extend returns ErrStale.
	Extend(ctx context.Context, r Receipt, lease time.Duration) (time.Time, error)

	// SaveCheckpoint stores a JSON value of at most 64 KiB with a claimed message,
	// in place of the previous one. Every later attempt of this generation gets it
	// as Delivery.Checkpoint, also after Reprocess. The receipt, the lease, the
	// fence and the attempt number stay as they are. worker.Step is built on
	// it. A message has either steps or a checkpoint of your own: replacing one
	// with the other is refused with ErrInvalidPayload. A message with a checkpoint
	// has started, so its NotAfter no longer applies.
	//
	// If the bytes differ from the stored ones, the message has made progress: its
	// failures, expiries and snoozes are counted again from this attempt on; see
	// [RetryOptions] and [ReapOptions]. Saving the same bytes changes nothing, so
	// the call may be repeated. Errors: *FieldError, ErrFull.
	SaveCheckpoint(ctx context.Context, r Receipt, checkpoint []byte) error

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

	// Reap ends leases that have expired or whose holder is dead, ordered by
	// queue name and then by age. Each message returns to its queue or, at
	// MaxExpiries, fails under a free name.
	//
	// In further commits of bounded size, and for all queues, it fires due
	// periodic messages, ends messages that are past their NotAfter, deletes old
	// outcomes, retained messages and unique keys, and finishes interrupted work
	// on flows. If that fails after it has ended leases, it returns them together
	// with an *IncompleteError.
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

	// NextDue is WaitDue without the wait. It reports when the queues have work.
	NextDue(ctx context.Context, queues ...string) (Due, error)

	// WaitCancelled blocks until some of 1 to 10,000 claims are cancelled or no
	// longer valid, and returns their receipts. An [ExtendChange] shows which.
	WaitCancelled(ctx context.Context, receipts ...Receipt) ([]Receipt, error)
}

// Due is the result of NextDue.
type Due struct {
	// Ready is true if WaitDue would return at once. The other fields are then zero.
	Ready bool

	// Next is the earliest time, on the store's clock, at which a scheduled
	// message or a tick is due, a message expires, a pause ends or a rate limit
	// allows a claim again. Zero: there is no such time.
	Next time.Time

	// MessageIn is how long it takes at least until a message that is pending now
	// can be claimed, after its delay and any pause or rate window. Unlike Next, it
	// ignores ticks and expiries. Zero: time alone makes no message claimable.
	MessageIn time.Duration
}
