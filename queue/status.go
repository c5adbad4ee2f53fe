package queue

import "time"

// A Status is a snapshot of a store at one revision. The output of `holdfast
// status --json` uses different field names.
type Status struct {
	Revision uint64

	// Confirmed is true if the snapshot is known to be durable. It is false
	// while the store needs recovery.
	Confirmed bool

	// Queues holds the requested queues, or all of them. An unknown queue is empty.
	Queues map[string]QueueStatus
}

// Complete reports whether the snapshot is confirmed and all its queues are
// complete. Messages may have failed, and more may be enqueued later.
func (s Status) Complete() bool {
	if !s.Confirmed {
		return false
	}
	for _, q := range s.Queues {
		if !q.Complete() {
			return false
		}
	}
	return true
}

// A QueueStatus holds the message counts, settings and counters of one queue.
type QueueStatus struct {
	Pending    uint64 // waiting to be claimed: Ready + Scheduled + Blocked
	Processing uint64 // leased

	Ready     uint64 // pending and due
	Scheduled uint64 // pending until a later time
	Blocked   uint64 // pending behind an older generation of its ID, its key or its children
	Waiting   uint64 // blocked parents with live children

	Overdue uint64 // processing past its deadline
	Failed  uint64 // failed messages that came from this queue

	Paused      bool
	PausedUntil time.Time // when the pause ends by itself; zero: not paused, or until Resume

	// Importing is true while an import into the queue is open. The import may
	// still add messages or be rolled back.
	Importing bool

	// FailedNamespace is the namespace for newly failed messages. Empty: the
	// default.
	FailedNamespace string

	Settings Settings
	Periodic uint64 // number of periodic messages
	Counters Counters
}

// Unacked returns Pending + Processing.
func (q QueueStatus) Unacked() uint64 { return q.Pending + q.Processing }

// Complete reports whether the queue has no live message and no open import.
func (q QueueStatus) Complete() bool { return q.Pending == 0 && q.Processing == 0 && !q.Importing }

// Counters are totals over the life of a queue, committed together with the
// changes that they count. They always satisfy:
//
//	Enqueued + Reprocessed - Superseded - Completed - Failed - Cleared - Cancelled - Expired = Pending + Processing
//	Failed - Reprocessed - Purged = failed messages
type Counters struct {
	Enqueued    uint64 `json:"enqueued"`
	Superseded  uint64 `json:"superseded"` // pending generations that a Replace removed
	Claimed     uint64 `json:"claimed"`    // including loads
	Completed   uint64 `json:"completed"`  // acks
	Retried     uint64 `json:"retried"`    // retries that returned the message
	Released    uint64 `json:"released"`   // including unhandled attempts
	Reaped      uint64 `json:"reaped"`     // leases that ended without settlement
	Failed      uint64 `json:"failed"`     // for any reason, including damage
	Reprocessed uint64 `json:"reprocessed"`
	Cleared     uint64 `json:"cleared"`
	Cancelled   uint64 `json:"cancelled"`
	Expired     uint64 `json:"expired"` // not started by their NotAfter
	Purged      uint64 `json:"purged"`
	Damaged     uint64 `json:"damaged"` // failed because of a damaged payload
}

// StatusOptions configures Status.
type StatusOptions struct {
	Queues []string // none: every queue
}

// WaitOptions configures Wait.
type WaitOptions struct {
	Queues          []string // none: every queue. An unknown queue is empty
	Message         string   // wait only for this ID; requires exactly one queue
	IgnoreScheduled bool     // ignore scheduled messages and those that they block, except parents
}
