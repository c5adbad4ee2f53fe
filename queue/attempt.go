package queue

import "time"

// An Attempt is one claim of a message, as listed in [Entry.History].
//
// A history holds at most 16 ended attempts and 2 KiB of workers and errors. To
// stay within that, the store drops the oldest attempt that was released
// or unhandled or, if only the newest is one, the oldest of all. Gaps in
// the numbers show what is missing. A file store on a full disk records no
// attempts.
type Attempt struct {
	Number    uint64 // as in Receipt.Attempt
	StartedAt time.Time

	// Duration is zero while the attempt runs, and if a copy of the store has
	// released it. That of a reaped attempt ends with its lease.
	Duration time.Duration

	Worker string // the Label of the claim

	Ended   AttemptEnd // empty while the attempt runs
	Delayed bool       // it was released with a delay, as by worker.Snooze

	// Error says why it did not complete, truncated to 256 bytes. It is empty if
	// the call that ended it gave no reason.
	Error string
}

// An AttemptEnd says how an attempt ended. Worker events, logs, the command and
// the dashboard use the same names. The values are stable.
type AttemptEnd string

// The ways in which an attempt can end.
const (
	AttemptCompleted AttemptEnd = "completed" // it was acked
	AttemptRetried   AttemptEnd = "retried"   // it counts as a failure, and another attempt is due
	AttemptFailed    AttemptEnd = "failed"    // the message is kept as failed
	AttemptReleased  AttemptEnd = "released"  // by a snooze, a pause or a shutdown; it is not a failure
	AttemptUnhandled AttemptEnd = "unhandled" // the worker had no handler for it; it is not a failure
	AttemptCancelled AttemptEnd = "cancelled" // the message was cancelled or cleared while it ran
	AttemptReaped    AttemptEnd = "reaped"    // its lease was ended; see [ReapCause]
)

// A ReturnReason says why a message is pending again. Except for a reprocess, it
// is the [AttemptEnd] of the last attempt. The values are stable.
type ReturnReason string

// The reasons for a return.
const (
	ReturnRetried     = ReturnReason(AttemptRetried)
	ReturnReleased    = ReturnReason(AttemptReleased)
	ReturnUnhandled   = ReturnReason(AttemptUnhandled)
	ReturnReaped      = ReturnReason(AttemptReaped)
	ReturnReprocessed = ReturnReason("reprocessed")
)
