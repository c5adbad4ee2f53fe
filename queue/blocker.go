package queue

import (
	"fmt"
	"time"

	"example.com/holdfast/internal/diag"
)

// A Blocker says why a pending message is not running.
type Blocker struct {
	// Reason is the first of these codes that applies:
	//
	//	expired            it is past its NotAfter; the next claim or reap ends it
	//	generation         Message is the older generation of its ID
	//	children           Message is its first live child
	//	unhandled_kind     the last worker had no handler for it
	//	backoff            it was retried or snoozed with a delay
	//	schedule           it was enqueued with a due time
	//	key                Message is first in its key
	//	import             an import into its queue is open
	//	paused             its queue is paused
	//	concurrency        Message is the oldest one in processing
	//	rate               its queue is at its rate limit
	//	group_paused       its group is paused
	//	group_concurrency  its group is at its concurrency limit
	//	group_rate         its group is at its rate limit
	//	priority           Message is ready and has a higher priority
	//	workers            it only needs a worker with a free slot
	Reason string

	Message Ref       // the message that it waits for; zero: none
	Until   time.Time // when the reason ends by itself; zero: unknown
}

// String returns a phrase that continues "waiting for", without the time Until.
// It is empty for the zero Blocker.
func (b Blocker) String() string {
	message := b.Message.Queue + "/" + b.Message.ID
	switch b.Reason {
	case diag.BlockedByExpiry:
		return "the next claim or reap, which ends it as expired"
	case diag.BlockedByGeneration:
		return "the older message with the same ID"
	case diag.BlockedByChildren:
		return fmt.Sprintf("its children, including %s", message)
	case diag.BlockedByKind:
		return "a worker that has a handler for its kind"
	case diag.BlockedByBackoff:
		return "the end of its retry or snooze delay"
	case diag.BlockedBySchedule:
		return "its due time"
	case diag.BlockedByKey:
		return fmt.Sprintf("%s, which has the same key", message)
	case diag.BlockedByImport:
		return "the import into its queue to finish"
	case diag.BlockedByPause:
		return "its queue to be resumed"
	case diag.BlockedByConcurrency:
		return fmt.Sprintf("a slot under the queue's concurrency limit; %s has one", message)
	case diag.BlockedByRate:
		return "the queue's rate limit"
	case diag.BlockedByGroupPause:
		return "its group to be resumed"
	case diag.BlockedByGroupConcurrency:
		return "a slot under its group's concurrency limit"
	case diag.BlockedByGroupRate:
		return "its group's rate limit"
	case diag.BlockedByPriority:
		return fmt.Sprintf("messages with a higher priority, starting with %s", message)
	case diag.BlockedByWorkers:
		return "a free worker"
	}
	return b.Reason
}
