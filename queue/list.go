package queue

import "time"

// State is the state of a message.
type State string

const (
	Ready      State = "ready"      // pending and due: the next claim may take it
	Scheduled  State = "scheduled"  // pending until NotBefore
	Blocked    State = "blocked"    // pending behind an older generation, its key or its children
	Processing State = "processing" // leased until it is settled or reaped
	Failed     State = "failed"     // kept until it is reprocessed or purged
)

// Values of ListOptions.State that select several states. No message has them.
const (
	Pending  State = "pending"  // ready, scheduled or blocked
	Live     State = "live"     // pending or processing
	Finished State = "finished" // completed, failed, cancelled or expired
)

// An Entry describes one stored message.
type Entry struct {
	Queue, ID, Generation string
	State                 State
	Seq                   uint64 // position in enqueue order; see ReleaseOptions.Snooze
	EnqueuedAt            time.Time
	NotBefore             time.Time // zero: none
	NotAfter              time.Time // zero: none
	Key                   string
	Group                 string
	Attempts              uint64
	Uncounted             uint64 // attempts that were released or unhandled, or came before a reprocess
	Expiries              uint64 // attempts that were reaped
	UncountedExpiries     uint64 // as in Delivery
	EarlierFailures       uint64 // as in Delivery
	Snoozes               uint64 // as in Delivery
	Error                 string // the last error; empty: none
	PayloadBytes          int64
	Location              string // where the engine keeps the payload, for debugging; may be empty

	Kind     string
	Headers  map[string]string
	Priority int

	// Set in a [Flow].
	Parent                 Ref
	Children, LiveChildren int
	LostChild              bool // a required child expired, or was cancelled or purged

	// Blocker is set by Show on a pending message.
	Blocker Blocker

	// Set while processing.
	Progress   []byte
	Cancelling bool // Cancel was called
	Receipt    Receipt
	Deadline   time.Time // zero: none
	Overdue    bool
	Label      string
	Fence      uint64

	// Returned is set on a message that is pending again.
	Returned ReturnReason

	// Set on a failed message.
	FailedName string
	Namespace  string
	FailedAt   time.Time
	Doubtful   bool // a salvage failed it: it may have been finished or replaced
	Damaged    bool // a claim failed it: its payload or checkpoint was damaged

	// EndedAt is set on a finished message: one that is no longer live.
	EndedAt time.Time

	// These are set by Peek and Show.
	Payload []byte
	History []Attempt // oldest first, including the running attempt

	// Checkpoint is set with Payload, if the message has one.
	Checkpoint []byte
}

// A Failure identifies one occasion on which a message failed.
type Failure struct {
	Generation string
	Attempts   uint64
	At         time.Time
}

// Failure returns the failure of a failed message, for [ReprocessOptions] and
// [PurgeOptions].
func (e Entry) Failure() Failure { return Failure{e.Generation, e.Attempts, e.FailedAt} }

// Ref returns the generation that e describes.
func (e Entry) Ref() Ref { return Ref{e.Queue, e.ID, e.Generation} }

// ListOptions selects the messages that List returns. A message must match every
// field that is set.
//
// A page examines at most 10,000 messages of a queue that do not match. It may
// therefore be short or empty although more follow, so continue until Page.Next
// is empty.
type ListOptions struct {
	After string // Next of the previous page. Empty: the first page
	Limit int    // entries per page, at most 10,000. Zero: 100

	// State is the state of a message, or [Pending], [Live] or [Finished]. Empty:
	// live and failed messages, or those to which the fields below apply.
	State State

	ID    string // an ID can have several generations
	Key   string
	Group string
	Kind  string

	// Since and Until select the finished messages with Since ≤ EndedAt < Until,
	// from an index. Zero: no bound.
	Since, Until time.Time

	// FailedName and Namespace select failed messages, from an index; see
	// Consumer.Fail. Without a time range, the result is sorted by failed name.
	FailedName string
	Namespace  *string // nil: all namespaces. new(""): the default one
}

// A Page is a part of a listing. A message that moves while a listing is read
// may be seen twice or not at all. A page is one snapshot, unless it spans the
// live messages of several queues, or both live and failed messages.
type Page struct {
	Entries   []Entry
	Next      string // pass as After for the next page. Empty: this was the last
	Revision  uint64
	Confirmed bool // as in Status

	// Hint is set if a listing of finished messages is empty and the queue has no
	// retention. It says so, with the remedy.
	Hint string
}
