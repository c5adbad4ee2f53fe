package queue

import "time"

// An Attempt is one claim of a message, as listed in [Entry.History].
//
// A history holds at most 16 ended attempts and 2 KiB of workers and errors. To
// stay within that, the store drops the oldest attempt that was released,
// snoozed or unhandled or, if only the newest is one, the oldest of all. Gaps in
// the numbers show what is missing. A file store on a full disk records no
// attempts.
type Attempt struct {
	Number    uint64 // as in Receipt.Attempt
	StartedAt time.Time

	// Duration is zero while the attempt runs, and if a copy of the store has
	// released it. That of a reaped attempt ends with its lease.
	Duration time.Duration

	Worker string // the Label of the claim

	// Ended is completed, retried, failed, cancelled, reaped, released, snoozed
	// (released with a delay) or unhandled. It is empty while the attempt runs.
	Ended string

	// Error is the cause of a retry, failure or reap, truncated to 256 bytes.
	Error string
}
