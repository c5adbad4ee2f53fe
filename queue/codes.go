package queue

// A FindingCode says what a [Finding] is about. The values are stable.
type FindingCode string

// Findings about one queue.
const (
	FindingUnclaimed     FindingCode = "unclaimed"      // nobody has claimed ready messages for MaxWait
	FindingPaused        FindingCode = "paused"         // the same, because the queue or their group is paused
	FindingLimited       FindingCode = "limited"        // the same, because of its concurrency limit
	FindingUnreadable    FindingCode = "unreadable"     // the same, because the next one cannot be read
	FindingQueueFull     FindingCode = "queue_full"     // a queue refuses enqueues because of its MaxPending
	FindingImporting     FindingCode = "importing"      // an open import stops claims
	FindingOverdueLeases FindingCode = "overdue_leases" // nobody has reaped expired leases
	FindingOverdueTicks  FindingCode = "overdue_ticks"  // nobody has fired a due tick
	FindingUnhandledKind FindingCode = "unhandled_kind" // workers have no handler for some messages

	// FindingNoProgress means that a processing message has had no new checkpoint
	// or progress for MaxWait, while others wait for its key, its ID or a slot of
	// its group. A group counts only if that is true of all of its slots.
	FindingNoProgress FindingCode = "no_progress"

	// FindingLongPause means that timed pauses of a queue or group have held ready
	// messages for MaxWait: one that is longer than 25 hours, or several without
	// an ack in between.
	FindingLongPause FindingCode = "long_pause"

	// FindingDamagedPayload means that claims have failed messages for a damaged
	// payload or checkpoint, and that nobody has reprocessed or purged them.
	FindingDamagedPayload FindingCode = "damaged_payload"
)

// Findings about the whole store.
const (
	// FindingClock means that the clock is earlier than times in the store. It
	// names a queue if it is about a lease.
	FindingClock FindingCode = "suspect_clock"

	FindingLowSpace      FindingCode = "low_space"        // little disk space, inodes or server memory is left
	FindingStuckLock     FindingCode = "stuck_lock"       // a writer holds the lock and does not finish
	FindingLongReader    FindingCode = "long_reader"      // an open read makes SQLite's write-ahead log grow
	FindingNeedsRecovery FindingCode = "needs_recovery"   // a writer died inside a commit
	FindingDamagedIndex  FindingCode = "damaged_index"    // compaction has found a damaged index object
	FindingReplicas      FindingCode = "too_few_replicas" // writes cannot be confirmed
	FindingAsyncReplicas FindingCode = "async_replicas"   // the primary has replicas, but writes wait for none
	FindingNoSentinel    FindingCode = "no_sentinel"      // the primary works, but no Sentinel answers
	FindingWriteDenied   FindingCode = "write_denied"     // the server denies this user commands that changes need
	FindingUnavailable   FindingCode = "unavailable"      // the store cannot be read
)

// A BlockerReason says why a pending message is not running. The values are
// stable.
type BlockerReason string

// The reasons, in the order in which they apply. Message is the field of
// [Blocker].
const (
	BlockedByExpiry           BlockerReason = "expired"           // it is past its NotAfter; the next claim or reap ends it
	BlockedByGeneration       BlockerReason = "generation"        // Message is the older generation of its ID
	BlockedByChildren         BlockerReason = "children"          // Message is its first live child
	BlockedByKind             BlockerReason = "unhandled_kind"    // the last worker had no handler for it
	BlockedByBackoff          BlockerReason = "backoff"           // it was retried or snoozed with a delay
	BlockedBySchedule         BlockerReason = "schedule"          // it was enqueued with a due time
	BlockedByKey              BlockerReason = "key"               // Message is first in its key
	BlockedByImport           BlockerReason = "import"            // an import into its queue is open
	BlockedByPause            BlockerReason = "paused"            // its queue is paused
	BlockedByConcurrency      BlockerReason = "concurrency"       // Message is the oldest one in processing
	BlockedByRate             BlockerReason = "rate"              // its queue is at its rate limit
	BlockedByGroupPause       BlockerReason = "group_paused"      // its group is paused
	BlockedByGroupConcurrency BlockerReason = "group_concurrency" // its group is at its concurrency limit
	BlockedByGroupRate        BlockerReason = "group_rate"        // its group is at its rate limit
	BlockedByPriority         BlockerReason = "priority"          // Message is ready and has a higher priority
	BlockedByWorkers          BlockerReason = "workers"           // it only needs a worker with a free slot
)

// A ReapCause says why a reap ended a lease. The values are stable.
type ReapCause string

// The causes of a reap.
const (
	ReapedByDeadline    ReapCause = "deadline"    // the lease expired
	ReapedByWorkerDeath ReapCause = "worker_died" // the worker's process is known to be dead
	ReapedByOperator    ReapCause = "operator"    // the caller passed the receipt
)

// Describe returns the cause as a phrase for logs.
func (c ReapCause) Describe() string {
	switch c {
	case ReapedByWorkerDeath:
		return "the previous worker died"
	case ReapedByOperator:
		return "the lease was ended on request"
	}
	return "the lease expired"
}
