// Package diag names the codes that explain what a store is doing: health
// findings, blockers and the causes of a reap. The codes are stable, and package
// queue documents them for users.
package diag

// Findings about one queue.
const (
	FindingUnclaimed     = "unclaimed"      // nobody has claimed ready messages for MaxWait
	FindingPaused        = "paused"         // the same, because the queue is paused
	FindingLimited       = "limited"        // the same, because of its concurrency limit
	FindingUnreadable    = "unreadable"     // the same, because the next one cannot be read
	FindingQueueFull     = "queue_full"     // a queue refuses enqueues because of its MaxPending
	FindingImporting     = "importing"      // an open import stops claims
	FindingOverdueLeases = "overdue_leases" // nobody has reaped expired leases
	FindingOverdueTicks  = "overdue_ticks"  // nobody has fired a due tick
	FindingUnhandledKind = "unhandled_kind" // workers have no handler for some messages
)

// Findings about the whole store.
const (
	// FindingClock means that the clock is earlier than times in the store. It
	// names a queue if it is about a lease.
	FindingClock = "suspect_clock"

	FindingLowSpace      = "low_space"        // of disk space, inodes or server memory
	FindingStuckLock     = "stuck_lock"       // a writer holds the lock and does not finish
	FindingNeedsRecovery = "needs_recovery"   // a writer died inside a commit
	FindingDamagedIndex  = "damaged_index"    // compaction has found a damaged index object
	FindingReplicas      = "too_few_replicas" // writes cannot be confirmed
	FindingAsyncReplicas = "async_replicas"   // the primary has replicas, but writes wait for none
	FindingNoSentinel    = "no_sentinel"      // the primary works, but no Sentinel answers
	FindingUnavailable   = "unavailable"      // the store cannot be read
)

// Values of queue.Blocker.Reason, in the order in which they apply.
const (
	BlockedByExpiry           = "expired"           // it is past its NotAfter
	BlockedByGeneration       = "generation"        // Message is the older generation of its ID
	BlockedByChildren         = "children"          // Message is its first live child
	BlockedByKind             = "unhandled_kind"    // the last worker had no handler for it
	BlockedByBackoff          = "backoff"           // it was retried or snoozed with a delay
	BlockedBySchedule         = "schedule"          // it was enqueued with a due time
	BlockedByKey              = "key"               // Message is first in its key
	BlockedByImport           = "import"            // an import into its queue is open
	BlockedByPause            = "paused"            // its queue is paused
	BlockedByConcurrency      = "concurrency"       // Message is the oldest one in processing
	BlockedByRate             = "rate"              // its queue is at its rate limit
	BlockedByGroupPause       = "group_paused"      // its group is paused
	BlockedByGroupConcurrency = "group_concurrency" // its group is at its concurrency limit
	BlockedByGroupRate        = "group_rate"        // its group is at its rate limit
	BlockedByPriority         = "priority"          // Message is ready and has a higher priority
	BlockedByWorkers          = "workers"           // it only needs a worker with a free slot
)

// Values of queue.Returned.Cause.
const (
	ByDeadline    = "deadline"    // the lease expired
	ByWorkerDeath = "worker_died" // the worker's process is known to be dead
	ByOperator    = "operator"    // the caller passed the receipt
)

// DescribeReap returns a cause as a phrase for logs.
func DescribeReap(cause string) string {
	switch cause {
	case ByWorkerDeath:
		return "the previous worker died"
	case ByOperator:
		return "the lease was ended on request"
	}
	return "the lease expired"
}
