package queue

import (
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
)

// A Message is the input to Enqueue.
type Message struct {
	// ID identifies the message in its queue; see "Names" in the package
	// documentation. Empty: a new UUIDv7.
	ID string

	// Payload is one JSON value. It is delivered byte for byte.
	Payload []byte

	// Key names messages that are delivered one at a time, in enqueue order. A
	// message starts to block later ones of its key when it is first due and
	// has no older live generation. It keeps blocking them during retries. It
	// is short text, as defined under "Names". Empty: no key.
	Key string

	// Group names the tenant or other party whose share of the queue the message
	// uses. Groups take turns, and each can be paused and limited; see "Claim
	// order" in the package documentation. It is short text, independent of Key.
	// Empty: the message shares one turn with all others that have no group.
	Group string

	// NotBefore is the time at which the message becomes due, rounded up to a
	// millisecond. Zero: at once.
	NotBefore time.Time

	// Delay makes the message due this long after the enqueue, by the store's
	// clock. At most 100 years; it cannot be combined with NotBefore. Zero: at once.
	Delay time.Duration

	// NotAfter is the time from which no attempt may start, rounded up to a
	// millisecond. A message that is pending then, or is returned later, ends as
	// [Expired]; see "Expiry" in the package documentation. A running attempt is
	// not interrupted. It must be later than NotBefore. Zero: never.
	NotAfter time.Time

	// TTL sets NotAfter to this long after the enqueue, by the store's clock. It
	// must be longer than Delay and at most 100 years, and cannot be combined with
	// NotAfter. Zero: none.
	TTL time.Duration

	// IfExists applies if the ID is already pending or processing, or the unique
	// key is held. Zero: Refuse.
	IfExists IfExists

	// Unique identifies the work within its queue. It may have any length and any
	// bytes, because only a hash is stored. The message holds it while it is live
	// and for UniqueFor after its ack. Cancelling, clearing, replacing or purging
	// the message frees it at once, as does its expiry. So does a failure, except
	// with [UniqueForever] and for the root of a [Flow]. Empty: none.
	//
	// Another enqueue with a held key returns ErrDuplicate or, with Keep, the
	// holder. Replace replaces a holder that was never claimed, whatever its ID.
	// To wait behind one that was, the new message takes the holder's ID. Replace
	// returns ErrDuplicate if the holder has completed or failed, or if it must
	// take that ID while its own is live or unrelated work is pending under the
	// holder's.
	//
	// A message can hand its key to a follow-up: an enqueue that comes after its
	// [AckChange] in an Update, and before the next one. With Refuse or Replace the
	// follow-up becomes the holder, and only its own UniqueFor applies from then
	// on. With Keep it is not added.
	Unique    string
	UniqueFor time.Duration // or [UniqueWhileLive] or [UniqueForever]. Zero: 24 hours

	// Priority is from 0 to 1000. Ready messages with a higher one are
	// claimed first, whatever their group. It never changes the order within a
	// key. See "Large backlogs" in the package documentation for when a
	// scheduled message becomes ready.
	Priority int

	// Retention is how long the message and its [Outcome] are kept after it has
	// ended. Zero: as in the queue's [Settings].
	Retention time.Duration

	// Kind selects a handler. It is short text, like Key. Empty: none.
	Kind string

	// Headers are UTF-8 text for middleware, such as a trace context: at most
	// 32, of 4 KiB in total. Names are short text.
	Headers map[string]string

	err error // from encoding the value of a [Queue]
}

// Err returns the error with which a [Queue] failed to encode the payload, or
// nil. It wraps ErrInvalidPayload. As with sql.Row, the error is deferred to the
// call that receives the message, so callers need not check it.
func (m Message) Err() error { return m.err }

// UniqueWhileLive is the Message.UniqueFor of a key that the ack frees.
const UniqueWhileLive time.Duration = -1

// UniqueForever is the longest Message.UniqueFor, 100 years. Unlike a shorter
// one, it also holds the key while the message is failed, so the work is not
// enqueued again and the message can be reprocessed. A [FreeUniqueChange] frees
// such a key early.
const UniqueForever time.Duration = rules.MaxLease

// IfExists selects how an enqueue handles an ID that is already live, or a
// unique key that is held. Keep ignores a message whose cancellation has been
// requested, so that success means that the work will run or has run, unless
// Enqueued.State is Failed.
type IfExists int

const (
	Refuse  IfExists = iota // return ErrDuplicate
	Keep                    // keep the existing message and report success
	Replace                 // replace a generation that was never claimed; wait behind one that was
)

func (x IfExists) String() string {
	switch x {
	case Refuse:
		return "refuse"
	case Keep:
		return "keep"
	case Replace:
		return "replace"
	}
	return fmt.Sprintf("IfExists(%d)", int(x))
}

// ParseIfExists is the inverse of [IfExists.String].
func ParseIfExists(s string) (IfExists, error) {
	for _, x := range []IfExists{Refuse, Keep, Replace} {
		if s == x.String() {
			return x, nil
		}
	}
	return 0, fmt.Errorf("%q is not refuse, keep or replace: %w", s, ErrInvalid)
}

// Enqueued is the result of an enqueue.
type Enqueued struct {
	Queue      string
	ID         string
	Generation string // unique to this enqueue, even for an identical message
	Revision   uint64 // a revision in which the message is durable
	Kept       bool   // IfExists was Keep, and this describes the existing message

	// State is that of a kept message, and empty for a new one. The holder of a
	// unique key may be Completed or, with [UniqueForever], Failed.
	State State
}

// NoDeadline is a lease length that never expires. The lease can still be
// reaped by receipt or after its holder dies.
const NoDeadline time.Duration = -1

// DefaultLease is used when a lease length is zero, by stores and by workers.
const DefaultLease = time.Minute

// ClaimOptions configures Claim. The zero value claims one message for
// [DefaultLease].
type ClaimOptions struct {
	// Max limits the number of messages, up to 10,000. Zero: 1.
	Max int

	// MaxBytes limits the total size of the payloads and checkpoints. The first
	// message is claimed even if it is larger. Zero: no limit.
	MaxBytes int64

	// Lease is the time until the claim may be reaped: 1 ms to 100 years, or
	// [NoDeadline]. It expires when now ≥ deadline, but the receipt stays valid
	// until the message is claimed again, failed or removed. Zero:
	// [DefaultLease].
	Lease time.Duration

	// Label identifies the worker in listings. At most 128 bytes. Empty: none.
	Label string

	// WithoutHolder lets the lease outlive this process. Otherwise it can be
	// reaped as soon as the process dies. Load can always take over a lease
	// that has neither a holder nor a deadline.
	WithoutHolder bool
}

// LoadOptions configures Load.
type LoadOptions struct {
	Lease         time.Duration // as in ClaimOptions
	Label         string        // as in ClaimOptions
	WithoutHolder bool          // as in ClaimOptions
}

// A Delivery is a claimed message.
type Delivery struct {
	Receipt  Receipt
	Payload  []byte    // the bytes that were enqueued
	Key      string    // empty: none
	Group    string    // empty: none
	Fence    uint64    // increases with every claim in the store
	Deadline time.Time // when the lease ends; zero: no deadline

	Kind     string
	Headers  map[string]string
	Children int // in its [Flow]

	EnqueuedAt time.Time // to the millisecond
	NotAfter   time.Time // from then on the attempt must not start; zero: none
	Error      string    // the last error; empty: none

	// Failures counts the failed attempts since the checkpoint last changed, which
	// decide the retry delay and count towards MaxFailures. Releases and lease
	// expiries are not failures. EarlierFailures counts those before that change.
	// Reprocessing resets these two and the other counts below.
	Failures        uint64
	EarlierFailures uint64

	Snoozes  uint64 // releases with ReleaseOptions.Snooze since the checkpoint last changed
	Expiries uint64 // claims of this generation that ended by reaping

	// Checkpoint is the JSON value that an earlier attempt last passed to
	// Consumer.SaveCheckpoint, or nil. UncountedExpiries is how many of the Expiries
	// happened before it last changed.
	Checkpoint        []byte
	UncountedExpiries uint64
}

// Attempt returns the number of claims of this generation, including this one.
func (d Delivery) Attempt() uint64 { return d.Receipt.Attempt }

// Claimed is the result of a claim. Both lists are empty if nothing is due. A
// claim that finds very many damaged messages may stop early. The two lists
// then hold at least Max messages together, and the next claim continues.
type Claimed struct {
	Deliveries []Delivery
	Damaged    []*DamagedError // messages that were moved to failed instead
}

// ReleaseOptions configures Release.
type ReleaseOptions struct {
	Delay time.Duration // until the message is due again. Zero: at once

	// Error says why the attempt ended. The message's history keeps the first 256
	// bytes. Its last error does not change. Empty: no reason.
	Error string

	// Snooze counts the release in Delivery.Snoozes, from which a worker can compute
	// a delay that grows. Set it if the job could not proceed and asked to be tried
	// later, but not for a planned wait or a shutdown.
	//
	// From the second snooze since its checkpoint last changed, the message goes to
	// the back of the queue, so that it cannot keep others from running. A listing in
	// progress may then return it twice. It keeps its position if it has a Key, or
	// if a newer message with its ID waits for it.
	Snooze bool

	// Unhandled records that the worker has no handler for the message's kind.
	// Health reports that until the message is claimed again.
	Unhandled bool

	// Sleep says that the delay is a planned part of the job, as in worker.Sleep,
	// and not a wait for an obstacle to go away. The message then does not make its
	// [Periodic] skip ticks. It cannot be combined with Unhandled.
	Sleep bool
}

// RetryOptions configures Retry.
type RetryOptions struct {
	Delay time.Duration // until the message is due again. Zero: at once

	// FirstDelay replaces Delay if this is the first failure since the checkpoint
	// last changed. It is for a caller that has computed Delay from
	// Delivery.Failures, and cannot tell whether the attempt has saved a checkpoint
	// since. Zero: always use Delay.
	FirstDelay time.Duration

	// MaxFailures fails the message at this many failures since its checkpoint last
	// changed, including this one, and at 100 times as many in total. Zero: 20.
	MaxFailures uint64

	Error string // new last error, truncated to 1 KiB. Empty: keep the previous one
}

// Returned is the result of Retry or Reap for one message.
type Returned struct {
	Queue, ID  string
	FailedName string    // set if the message reached the limit and failed
	Cancelled  bool      // it was cancelled while processing, and has now ended
	Expired    bool      // its NotAfter had passed, and it has now ended
	NotBefore  time.Time // when it is due again; zero: at once
	Attempt    uint64    // of the claim that ended

	// Failures is set by Retry, unless the message was cancelled. It counts those
	// since the checkpoint last changed, including this one.
	Failures uint64

	// Set by Reap.
	Cause    ReapCause // why the lease ended
	Expiries uint64    // including this one

	UncountedExpiries uint64 // as in Delivery
}

// FailOptions configures Fail.
type FailOptions struct {
	Error string // new last error, truncated to 1 KiB. Empty: keep the previous one
	As    string // the failed name. Empty: the ID
}

// ReapOptions configures Reap.
type ReapOptions struct {
	Queues []string // none: every queue
	Limit  int      // leases to end, at most 10,000. Zero: 100

	// MaxExpiries fails a message at this many expiries since its checkpoint last
	// changed, including this one, and at 100 times as many in total. Zero: 10.
	MaxExpiries uint64

	// Receipt selects one lease to end whatever its deadline. It cannot be
	// combined with Queues. Nil: end expired leases and those of dead holders.
	Receipt *Receipt

	// StartBy limits how long the call may wait for the store and still end leases
	// by their deadline. While it waits, live workers cannot renew theirs. If its
	// turn comes after this time on the caller's clock, it does only its other work.
	// Zero: no limit.
	StartBy time.Time
}

// ReprocessOptions configures a [ReprocessChange].
type ReprocessOptions struct {
	// Only makes the call return ErrNotFailed if the message has failed again since
	// Entry.Failure returned this value. Zero: no such check.
	Only Failure

	// WithoutChildren runs a parent although a required child expired, or was
	// cancelled or purged. False: such a parent returns ErrChildLost.
	WithoutChildren bool

	// FromStart deletes the checkpoint, so that every step runs again. False: the
	// message resumes.
	FromStart bool

	// Doubtful accepts a message that has Entry.Doubtful, whose work may then be
	// done twice. False: such a message returns ErrDoubtful.
	Doubtful bool
}

// ClearOptions configures Clear.
type ClearOptions struct {
	Leased bool // also remove leased messages; their workers get ErrGone
}

// PurgeOptions configures a [PurgeChange].
type PurgeOptions struct {
	// Only makes the call return ErrNotFailed if the message has failed again since
	// Entry.Failure returned this value. Zero: no such check.
	Only Failure
}
