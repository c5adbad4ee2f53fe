package queue

import (
	"time"
)

// Settings apply to one queue in every process. Store.Status reports them, and
// Store.Configure changes them. The zero value is the default.
//
// Claim enforces the limits by returning fewer messages or none, and WaitDue
// sleeps while they allow none. Load ignores them but counts towards them.
type Settings struct {
	// Retention is how long a message is kept after it has ended, with its outcome,
	// payload and history; see Store.List. Zero: not at all.
	Retention time.Duration

	// MaxPending limits the pending messages. An enqueue that would exceed it
	// returns [ErrQueueFull], and a batch, flow or update is then refused as a
	// whole. Zero: no limit.
	//
	// Work that the store has already accepted is never refused, so the number
	// can be higher. That covers retries, releases, reaps, reprocessing, periodic
	// messages, imports, copies and restores, and the enqueues of an update that
	// also acks a message, such as a handler's follow-ups. An enqueue that keeps
	// or replaces a pending message adds none, and succeeds too.
	MaxPending int

	// Concurrency limits the messages in processing, including those with an
	// expired lease that is not reaped yet. Zero: no limit.
	Concurrency int

	// Rate limits the claimed messages, including retries. Zero: no limit.
	Rate Rate

	// These are like Concurrency and Rate, for each group separately. They do
	// not apply to messages without a group. Zero: no limit.
	GroupConcurrency int
	GroupRate        Rate
}

// A Rate allows Count claims in any period of length Per. A claim may count for
// up to Per/16 longer than that. Set both fields, or neither for no limit.
type Rate struct {
	Count int
	Per   time.Duration
}

// ConfigureOptions name the [Settings] that Store.Configure changes. A nil field
// leaves its setting as it is, and a pointer to zero restores the default:
//
//	queue.ConfigureOptions{
//		Concurrency: new(4),
//		Rate:        &queue.Rate{Count: 30, Per: time.Second},
//		MaxPending:  new(0), // remove the cap
//	}
//
// Durations are rounded up to milliseconds.
type ConfigureOptions struct {
	Retention        *time.Duration
	MaxPending       *int
	Concurrency      *int
	Rate             *Rate
	GroupConcurrency *int
	GroupRate        *Rate

	// FailedNamespace is the namespace for the queue's messages that fail from
	// now on. Every queue starts with the default namespace, "".
	FailedNamespace *string
}
