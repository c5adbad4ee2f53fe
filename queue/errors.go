package queue

import (
	"errors"
	"fmt"

	"example.com/holdfast/internal/rules"
)

// Errors from opening or creating a store. Nothing was changed.
var (
	// ErrNoStore is returned when the location holds no store.
	ErrNoStore = rules.Subclass("store does not exist", ErrNeedsOperator)

	// ErrExists is returned by Create when the location holds a store already.
	ErrExists = errors.New("store already exists")

	// ErrNotEmpty is returned by Create when the location holds other data.
	ErrNotEmpty = errors.New("the location is not empty")

	// ErrVersion is returned when the location holds another program's data, or
	// a store in a format that this version does not read.
	ErrVersion = rules.Subclass("unsupported store format", ErrNeedsOperator)

	// ErrUnsafe is returned when file permissions or server settings would put
	// messages at risk. The error names what to change.
	ErrUnsafe = rules.Subclass("unsafe store configuration", ErrNeedsOperator)

	// ErrDenied is returned when a server refuses the credentials or a command,
	// or its certificate cannot be verified.
	ErrDenied = rules.Subclass("access denied", ErrNeedsOperator)
)

// Errors for refused input.
var (
	// ErrInvalid is wrapped by every error for a bad argument, such as a name
	// that breaks the rules under "Names" in the package documentation. Nothing
	// was changed, and repeating the call will not help.
	ErrInvalid = rules.ErrInvalid

	// ErrInvalidPayload is returned when a payload is not one JSON value of
	// RFC 8259 in valid UTF-8, or nests too deeply.
	ErrInvalidPayload = rules.ErrInvalidPayload

	// ErrInvalidReceipt is returned when a receipt is malformed, or names
	// another store.
	ErrInvalidReceipt = rules.ErrInvalidReceipt

	// ErrTooLarge is returned when a payload, cursor or update exceeds its limit.
	ErrTooLarge = rules.ErrTooLarge

	// ErrDuplicate is returned when an enqueued ID is already pending or
	// processing and IfExists is Refuse, or when a unique key is held.
	ErrDuplicate = errors.New("duplicate message")

	// ErrFlowFailed is returned when an enqueue repeats a flow whose root has
	// failed; see [FailedFlowError]. Unlike after ErrDuplicate, the work does not
	// run until somebody acts.
	ErrFlowFailed = errors.New("the flow has failed")

	// ErrFull is returned when the store has no space for new work. Messages
	// can still be settled.
	ErrFull = errors.New("the store is full")

	// ErrQueueFull is returned when an enqueue would exceed the queue's
	// Settings.MaxPending. It does not match ErrFull. Nothing was changed, and the
	// call can succeed once workers have claimed messages. A handler should add
	// follow-ups with worker.Job.OnAck instead, which are exempt.
	ErrQueueFull = errors.New("the queue is full")
)

// Errors from requesting a message by ID.
var (
	// ErrNotFound is returned when the store has no such message, or by a call
	// that needs a live message when it has ended.
	ErrNotFound = errors.New("no such message")

	// ErrLeased is returned by Load when the message, or another one of its key, is
	// leased and that lease cannot be taken over.
	ErrLeased = errors.New("the message is leased")

	// ErrWaiting is returned by Load for a parent with live children, and by
	// Reprocess for one with a failed required child; see [Flow].
	ErrWaiting = errors.New("the message is blocked by its children")

	// ErrDamaged is returned by Load, and reported in [Claimed], when a payload
	// is missing, truncated or altered. The message is now failed, and Health
	// reports a problem until it is reprocessed or purged. Verify, Migrate and
	// package transfer also return the error, but leave the message as it is.
	ErrDamaged = errors.New("the payload is damaged")
)

// Errors for a receipt that is no longer valid.
var (
	// ErrLost is wrapped by ErrStale and ErrGone. The caller no longer owns the
	// message and should stop working on it.
	ErrLost = errors.New("the lease was lost")

	// ErrStale is returned when the message was returned or claimed again.
	ErrStale = rules.Subclass("stale receipt", ErrLost)

	// ErrGone is returned when the message was acked, removed or failed.
	ErrGone = rules.Subclass("the message is gone", ErrLost)
)

// ErrMigrated is returned by Migrate when another migration of the message has
// committed since the payload was read. Nothing was changed. The receipt is still
// valid, and the call may be repeated.
var ErrMigrated = errors.New("another migration has changed the payload")

// Errors about failed messages.
var (
	// ErrFailedExists is returned by Fail when the failed name is taken. The
	// claim is unchanged; call Fail with another name.
	ErrFailedExists = errors.New("failed message already exists")

	// ErrNotFailed is returned when no failed message matches a [Ref].
	ErrNotFailed = errors.New("no such failed message")

	// ErrInFlight is returned by Reprocess when another generation of the ID
	// has been claimed and is still live. The failed message is kept.
	ErrInFlight = errors.New("another message with this ID has been claimed and is unfinished")

	// ErrChildLost is returned by Reprocess for a parent whose required child expired,
	// or was cancelled or purged, unless ReprocessOptions.WithoutChildren is set.
	ErrChildLost = errors.New("a required child was cancelled or purged, or has expired")

	// ErrDoubtful is returned for a ReprocessChange of a message that has
	// Entry.Doubtful, unless ReprocessOptions.Doubtful is set.
	ErrDoubtful = errors.New("the message was salvaged and may have been finished or replaced")
)

// ErrIncomplete is returned when a call has committed its change, but not the
// further commits that it needs: see [IncompleteError].
var ErrIncomplete = errors.New("the change was committed, but a later step failed")

// Errors that any call can return.
var (
	// ErrUncertain is returned when a commit may or may not have happened: see
	// [UncertainError].
	ErrUncertain = errors.New("the commit may or may not have taken effect")

	// ErrNeedsOperator is wrapped by every engine error that repeating the call
	// cannot cure: the store has to be recovered, restored or reopened. If the
	// error also matches ErrUncertain, resolve that first.
	ErrNeedsOperator = errors.New("the store needs manual intervention")

	// ErrUnresolved is returned by [Store.Resolve] when the store no longer
	// records whether the commit happened.
	ErrUnresolved = errors.New("the outcome is no longer recorded")

	// ErrUnavailable is returned when the store's server cannot be reached, or
	// a SQLite database stays locked. Nothing was changed, and the call may be
	// repeated.
	ErrUnavailable = errors.New("the store is unavailable")

	// ErrImporting is returned for a change to a queue with an open import.
	// Reads still work. Finish or abandon the import.
	ErrImporting = errors.New("the queue has an unfinished import")

	// ErrCorrupt is returned when stored data violates the format. Nothing is
	// repaired automatically; transfer.Salvage moves what is intact to a new store.
	ErrCorrupt = rules.Subclass("the store is corrupt", ErrNeedsOperator)

	// ErrReplaced is returned when the store was moved, deleted or replaced
	// while it was open. Close it and open it again.
	ErrReplaced = rules.Subclass("the store was moved or replaced while open", ErrNeedsOperator)

	// ErrReadOnly is returned for a change to a store that was opened read-only.
	ErrReadOnly = rules.Subclass("the store is read-only", ErrNeedsOperator)

	// ErrClosed is returned when the store was closed.
	ErrClosed = errors.New("the store is closed")
)

// A FieldError names the field of an argument that is invalid.
type FieldError struct {
	Field  string // as in the Go type, such as "Priority"
	Reason string // continues a sentence that starts with Field
	Err    error  // ErrInvalid, or a sentinel that wraps it
}

func (e *FieldError) Error() string { return e.Field + " " + e.Reason + ": " + e.Err.Error() }
func (e *FieldError) Unwrap() error { return e.Err }

// A CorruptError names a file of the file engine that violates the format.
type CorruptError struct {
	File   string // relative to the store
	Offset int64  // -1: not at one place
	Reason string
	Err    error // ErrCorrupt or ErrVersion
}

func (e *CorruptError) Error() string {
	if e.Offset < 0 {
		return fmt.Sprintf("%s: %s", e.File, e.Reason)
	}
	return fmt.Sprintf("%s: at byte %d: %s", e.File, e.Offset, e.Reason)
}

func (e *CorruptError) Unwrap() error {
	if e.Err == nil {
		return ErrCorrupt
	}
	return e.Err
}

// A LostError explains why a receipt is no longer valid. It wraps [ErrStale] or
// [ErrGone].
type LostError struct {
	Queue, ID string
	Attempt   uint64 // of the receipt
	Current   uint64 // the message's latest attempt; 0 if it is gone
	Reason    string // one clause, such as "claimed again" or "released"
	Err       error  // ErrStale or ErrGone
}

func (e *LostError) Error() string {
	if errors.Is(e.Err, ErrGone) {
		return fmt.Sprintf("%s/%s attempt %d: the message is gone: %s", e.Queue, e.ID, e.Attempt, e.Reason)
	}
	if e.Current == e.Attempt {
		return fmt.Sprintf("%s/%s attempt %d: stale receipt: %s", e.Queue, e.ID, e.Attempt, e.Reason)
	}
	return fmt.Sprintf("%s/%s attempt %d: stale receipt: %s (now at attempt %d)", e.Queue, e.ID, e.Attempt, e.Reason, e.Current)
}

func (e *LostError) Unwrap() error { return e.Err }

// A DamagedError identifies a message that was failed because its payload is
// damaged. It wraps [ErrDamaged].
type DamagedError struct {
	Queue, ID  string
	FailedName string
	Reason     string
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("%s/%s: damaged payload (%s); kept as failed message %q", e.Queue, e.ID, e.Reason, e.FailedName)
}

func (e *DamagedError) Unwrap() error { return ErrDamaged }

// A FailedFlowError names the failed root of a [Flow] that an enqueue would
// repeat. It wraps [ErrFlowFailed].
type FailedFlowError struct {
	Root       Ref
	FailedName string
	Namespace  string // of FailedName
}

func (e *FailedFlowError) Error() string {
	return fmt.Sprintf("the flow %s/%s has failed and is kept as %q; reprocess what failed, or cancel it before enqueueing it again", e.Root.Queue, e.Root.ID, e.FailedName)
}

func (e *FailedFlowError) Unwrap() error { return ErrFlowFailed }

// A BatchError is returned when EnqueueBatch refuses a batch. Nothing was
// enqueued. It lists all invalid messages or, if there are none, all that
// conflict with the store's contents.
type BatchError struct {
	Refused []Refusal // in the order of the batch
}

// A Refusal is one refused message of a batch.
type Refusal struct {
	Index int // position in the batch
	Err   error
}

func (e *BatchError) Error() string {
	if len(e.Refused) == 0 {
		return "batch refused"
	}
	first := e.Refused[0]
	return fmt.Sprintf("nothing was enqueued because the store refused %d of the messages, the first at index %d: %v", len(e.Refused), first.Index, first.Err)
}

// Unwrap returns the error of each refused message.
func (e *BatchError) Unwrap() []error {
	errs := make([]error, len(e.Refused))
	for i, r := range e.Refused {
		errs[i] = r.Err
	}
	return errs
}

// An UncertainError is returned to every caller in a commit whose outcome is
// unknown, for example after a failed directory fsync. It wraps [ErrUncertain]
// and the cause.
//
// It carries the result that the call would have returned. Use that result only
// after [Store.Resolve] confirms the commit. If the commit was lost, another
// worker may be given the same receipts.
type UncertainError struct {
	Revision uint64 // the revision that the commit would have
	Commit   string // opaque token that identifies the commit to its store

	// Result is the value that the call would have returned, with the same type:
	// an Enqueued for Enqueue, a []Applied for Update, and so on. It is nil if
	// Refused is set, if the method returns only an error, and for WaitOutcome
	// and FirePeriodic, which you call again.
	Result any

	// Refused is the error that the call would have returned.
	Refused error

	Err error // the cause
}

func (e *UncertainError) Error() string {
	if e.Revision == 0 {
		return fmt.Sprintf("the change may or may not have been committed: %v", e.Err)
	}
	return fmt.Sprintf("revision %d may or may not have been committed: %v", e.Revision, e.Err)
}

// Unwrap returns ErrUncertain and the cause.
func (e *UncertainError) Unwrap() []error { return []error{ErrUncertain, e.Err} }

// An IncompleteError is returned by Cancel, Clear, Configure, DeleteQueue and Reap
// when the change is durable, but a later step has failed. The call's other
// result is valid. Do not repeat the call to finish it: once the cause is gone,
// the next reap or change to the queue does that. It wraps [ErrIncomplete] and
// the cause, and never ErrUncertain.
type IncompleteError struct {
	Step string // what is left to do, such as "deleting the removed messages"
	Err  error  // the cause
}

func (e *IncompleteError) Error() string {
	return fmt.Sprintf("the change was committed, but %s failed and will be resumed later: %v", e.Step, e.Err)
}

// Unwrap returns ErrIncomplete and the cause.
func (e *IncompleteError) Unwrap() []error { return []error{ErrIncomplete, e.Err} }
