package queue

import (
	"fmt"
	"time"
)

// HealthOptions configures Health.
type HealthOptions struct {
	// Queues selects the queues. Findings about the whole store are always
	// reported. None: every queue.
	Queues []string

	// MaxWait is how long due work may wait for a worker. Ready messages are a
	// warning after this time, and an expired lease, a due tick or a kind without
	// a handler is a problem. Raise it if workers run only now and then. At most
	// 100 years. Zero: 5 minutes.
	MaxWait time.Duration
}

// Health lists what keeps a store's messages from running.
type Health struct {
	// Findings has the most severe first. It is empty if the store is healthy.
	Findings []Finding
}

// Severity returns the highest severity of the findings, or [Healthy].
func (h Health) Severity() Severity {
	highest := Healthy
	for _, f := range h.Findings {
		highest = max(highest, f.Severity)
	}
	return highest
}

// Severity ranks findings. A higher value is worse.
type Severity int

const (
	Healthy Severity = iota // there is no finding
	Warning                 // work waits, which may be intended or end by itself
	Problem                 // some work does not run until somebody acts
	Outage                  // the store cannot serve calls
)

// String returns "healthy", "warning", "problem" or "outage".
func (s Severity) String() string {
	switch s {
	case Healthy:
		return "healthy"
	case Warning:
		return "warning"
	case Problem:
		return "problem"
	case Outage:
		return "outage"
	}
	return fmt.Sprintf("Severity(%d)", int(s))
}

// A Finding is one thing that keeps messages from running. A report has at most
// one for each Code and Queue.
type Finding struct {
	// Code is stable. These concern one queue:
	//
	//	unclaimed        nobody has claimed ready messages for MaxWait
	//	paused           the same, because the queue is paused
	//	limited          the same, because of its concurrency limit
	//	unreadable       the same, because the next one cannot be read
	//	queue_full       a queue refuses enqueues because of its MaxPending
	//	importing        an open import stops claims
	//	overdue_leases   nobody has reaped expired leases
	//	overdue_ticks    nobody has fired a due tick
	//	unhandled_kind   workers have no handler for some messages
	//
	// These concern the whole store:
	//
	//	suspect_clock    the clock is earlier than times in the store
	//	low_space        little disk space, inodes or server memory
	//	stuck_lock       a writer holds the lock and does not finish
	//	needs_recovery   a writer died inside a commit
	//	damaged_index    a commit has found a damaged part of the index
	//	too_few_replicas writes cannot be confirmed
	//	async_replicas   the primary has replicas, but writes wait for none
	//	no_sentinel      the primary works, but no Sentinel answers
	//	unavailable      the store cannot be read
	Code string

	Severity Severity
	Queue    string    // empty: it concerns the whole store
	Since    time.Time // when it began; zero: unknown
	Detail   string    // what was found; the wording may change
	Remedy   string    // what to do about it; never empty
}
