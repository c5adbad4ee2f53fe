package queue

import (
	"time"
)

// Settings apply to one queue in every process. The zero value is the default.
// Durations are rounded up to milliseconds.
//
// Claim enforces the limits by returning fewer messages or none, and WaitDue
// sleeps while they allow none. Load ignores them but counts towards them.
type Settings struct {
	// Retention is how long a message is kept after it has ended, with its outcome,
	// payload and history; see Store.ListFinished. Zero: not at all.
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

	// Rate limits the claimed messages in any period of length Per, including
	// retries. A claim may count for up to Per/16 longer than that. Set both or
	// neither. Zero: no limit.
	Rate int
	Per  time.Duration

	// These are like Concurrency, Rate and Per, for each group separately. They
	// do not apply to messages without a group. Zero: no limit.
	GroupConcurrency int
	GroupRate        int
	GroupPer         time.Duration
}

// A Setting selects a part of [Settings] for [Store.Configure].
type Setting string

// The settings that can be changed separately.
const (
	RetentionSetting   Setting = "retention"
	MaxPendingSetting  Setting = "max_pending"
	ConcurrencySetting Setting = "concurrency"
	RateSetting        Setting = "rate" // Rate and Per

	GroupConcurrencySetting Setting = "group_concurrency"
	GroupRateSetting        Setting = "group_rate" // GroupRate and GroupPer
)
