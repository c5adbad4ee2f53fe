package queue

import (
	"fmt"
	"time"
)

// A Blocker says why a pending message is not running.
type Blocker struct {
	Reason  BlockerReason // the first reason that applies
	Message Ref           // the message that it waits for; zero: none
	Until   time.Time     // when the reason ends by itself; zero: unknown
}

// String returns a phrase that continues "waiting for", without the time Until.
// It is empty for the zero Blocker.
func (b Blocker) String() string {
	message := b.Message.Queue + "/" + b.Message.ID
	switch b.Reason {
	case BlockedByExpiry:
		return "the next claim or reap, which ends it as expired"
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
	case BlockedByGroupPause:
		return "its group to be resumed"
	case BlockedByGroupConcurrency:
		return "a slot under its group's concurrency limit"
	case BlockedByGroupRate:
		return "its group's rate limit"
	case BlockedByPriority:
		return fmt.Sprintf("messages with a higher priority, starting with %s", message)
	case BlockedByWorkers:
		return "a free worker"
	}
	return string(b.Reason)
}
