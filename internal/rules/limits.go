package rules

import (
	"fmt"
	"time"
)

// Limits and defaults of a store.
const (
	DefaultMaxPayloadBytes = 16 << 20
	DefaultMaxPayloadDepth = 512

	MaxClaim  = 10000 // messages per claim
	MaxUpdate = 10000 // changes per Update, besides an ack that comes first

	MaxErrorBytes  = 1024 // a longer last error is truncated
	MaxCursorBytes = 1024 // a longer cursor is refused

	MaxHistory           = 16      // ended attempts of a message
	MaxHistoryBytes      = 2 << 10 // their workers and errors
	MaxAttemptErrorBytes = 256

	MaxInlineBytes     = 16 << 10 // a result, or the payload of a Periodic
	MaxProgressBytes   = 1024
	MaxCheckpointBytes = 64 << 10
	MaxHeaders         = 32
	MaxHeaderBytes     = 4096 // all names and values of a message
	MaxFlowMessages    = 5000
	MaxFlowDepth       = 16   // levels, including the root
	MaxPeriodic        = 1000 // periodic messages of one queue
	MaxPriority        = 1000

	DefaultUniqueFor   = 24 * time.Hour
	DefaultMaxFailures = 20
	DefaultMaxExpiries = 10
	DefaultReapLimit   = 100
)

// TotalFactor times MaxFailures or MaxExpiries limits the failures or expiries of
// a message since its last reprocess, however often its checkpoint changes.
const TotalFactor = 100

// TooMany reports whether a message must fail for its total number of failures
// or of expiries. Of those, earlier were before its checkpoint last changed.
func TooMany(total, earlier, limit uint64) bool {
	return total-earlier >= limit || total/TotalFactor >= limit // a product could overflow
}

// TotalFailuresError returns the error of a message that only its total number of
// failures has failed. last is the error of its last attempt, if any.
func TotalFailuresError(total uint64, last string) string {
	return withLastError(fmt.Sprintf("failed %d times"+totalLimitText, total, TotalFactor, "MaxFailures"), last)
}

// ExpiriesError returns the error of a message that has [TooMany] expiries. last
// is its previous error, if any.
func ExpiriesError(total, earlier, limit uint64, last string) string {
	reason := fmt.Sprintf("lease expired %d times", total)
	switch {
	case total-earlier < limit:
		reason += fmt.Sprintf(totalLimitText, TotalFactor, "MaxExpiries")
	case earlier > 0:
		reason += fmt.Sprintf(", %d of them since the checkpoint last changed", total-earlier)
	}
	return withLastError(reason, last)
}

const totalLimitText = " in total; even with progress, the limit is %d times %s"

func withLastError(reason, last string) string {
	if last != "" {
		reason += "; last error: " + last
	}
	return CutError(reason)
}

// MaxLease is the longest lease or delay.
const MaxLease = 100 * 365 * 24 * time.Hour

// WaitRetention is the least retention of a message that WaitOutcome finds live.
const WaitRetention = time.Minute

// ExpiredRetention is the least retention of a message that has expired.
const ExpiredRetention = time.Hour

// DefaultMaxWait is used when HealthOptions.MaxWait is zero.
const DefaultMaxWait = 5 * time.Minute

// Limits and defaults of a worker.
const (
	DefaultGrace         = 10 * time.Second
	DefaultDrain         = 20 * time.Second
	DefaultReapEvery     = 15 * time.Second
	DefaultBase          = 2 * time.Second
	DefaultMaxDelay      = time.Hour
	DefaultStoreFailures = 20

	MaxConcurrency = 1000
	MinLease       = 100 * time.Millisecond

	// MaxFollowUps is the most changes a handler may attach to one delivery.
	MaxFollowUps = MaxUpdate
)

// MaxReapDelays limits consecutive postponements of reaping. Without it, a store
// that is always slow, or a phone that suspends more than once per lease, would
// never be reaped.
const MaxReapDelays = 3
