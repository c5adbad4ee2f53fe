package rules

import "time"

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

// TotalExpiriesFactor times MaxExpiries limits all expiries of a message, however
// often its checkpoint changes.
const TotalExpiriesFactor = 100

// TooManyExpiries reports whether a message must fail. Of its expiries, uncounted
// were before its checkpoint last changed.
func TooManyExpiries(expiries, uncounted, maxExpiries uint64) bool {
	return expiries-uncounted >= maxExpiries || expiries/TotalExpiriesFactor >= maxExpiries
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
