package queue

import (
	"fmt"
	"time"
)

// A Blocker says why a pending message is not running. If there are several
// reasons, it is the first of the [BlockReason] constants that applies.
type Blocker struct {
	Reason  BlockReason
	Message Ref       // the message that it waits for; zero: none
	Until   time.Time // when the reason ends by itself; zero: unknown
}

// A BlockReason is the type of a [Blocker].
type BlockReason string

const (
	BlockedByGeneration  BlockReason = "generation"     // Message is the older generation of its ID
	BlockedByChildren    BlockReason = "children"       // Message is its first live child
	BlockedByKind        BlockReason = "unhandled_kind" // the last worker had no handler for it
	BlockedByBackoff     BlockReason = "backoff"        // it was retried or snoozed with a delay
	BlockedBySchedule    BlockReason = "schedule"       // it was enqueued with a due time
	BlockedByKey         BlockReason = "key"            // Message is first in its key
	BlockedByImport      BlockReason = "import"         // an import into its queue is open
	BlockedByPause       BlockReason = "paused"         // its queue is paused
	BlockedByConcurrency BlockReason = "concurrency"    // Message is the oldest one in processing
	BlockedByRate        BlockReason = "rate"           // its queue is at its rate limit
	BlockedByPriority    BlockReason = "priority"       // Message is ready and has a higher priority
	BlockedByWorkers     BlockReason = "workers"        // it only needs a worker with a free slot
)

// String returns a phrase that continues "waiting for", without the time Until.
// It is empty for the zero Blocker.
func (b Blocker) String() string {
	message := b.Message.Queue + "/" + b.Message.ID
	switch b.Reason {
	case BlockedByGeneration:
		return "the older message with the same ID"
	case BlockedByChildren:
		return fmt.Sprintf("its children, including %s", message)
	case BlockedByKind:
		return "a worker that has a handler for its kind"
	case BlockedByBackoff:
		return "the end of its retry or snooze delay"
	case BlockedBySchedule:
		return "its due time"
	case BlockedByKey:
		return fmt.Sprintf("%s, which has the same key", message)
	case BlockedByImport:
		return "the import into its queue to finish"
	case BlockedByPause:
		return "its queue to be resumed"
	case BlockedByConcurrency:
		return fmt.Sprintf("a slot under the queue's concurrency limit; %s has one", message)
	case BlockedByRate:
		return "the queue's rate limit"
	case BlockedByPriority:
		return fmt.Sprintf("messages with a higher priority, starting with %s", message)
	case BlockedByWorkers:
		return "a free worker"
	}
	return string(b.Reason)
}
