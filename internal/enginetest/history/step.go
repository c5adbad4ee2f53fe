package history

import (
	"encoding/json"
	"time"

	"example.com/holdfast/queue"
)

// Values of Step.Op. Unless noted, each calls the [queue.Store] method of the
// same name.
const (
	Enqueue        = "enqueue" // EnqueueBatch, if there are several IDs
	Claim          = "claim"
	Load           = "load"
	Ack            = "ack"
	Release        = "release"
	Retry          = "retry"
	Extend         = "extend"
	Fail           = "fail"
	ReplacePayload = "replace payload"
	Reap           = "reap" // of one claim, if there is a receipt
	Reprocess      = "reprocess"
	Clear          = "clear"
	DeleteQueue    = "delete queue"
	Purge          = "purge"
	Pause          = "pause"
	Resume         = "resume"
	Namespace      = "namespace" // SetFailedNamespace
	Update         = "update"

	// Reads.
	Status     = "status"
	List       = "list"
	ListFailed = "list failed"
	Peek       = "peek"
	Show       = "show"
	Cursor     = "cursor" // inside an update it sets the cursor

	// Events outside the store. Perform does not accept them.
	Advance = "advance" // the clock is moved
	Die     = "die"     // the process Holder exits
)

// A Step describes one call. Times are Unix milliseconds, and 0 means none.
type Step struct {
	Op      string   `json:"op"`
	Queue   string   `json:"queue,omitempty"`
	IDs     []string `json:"ids,omitempty"` // message IDs; purge, reprocess: the failed name
	Receipt string   `json:"receipt,omitempty"`

	Keys      []string       `json:"keys,omitempty"`
	NotBefore int64          `json:"not_before,omitempty"`
	IfExists  queue.IfExists `json:"if_exists,omitempty"`

	N      int           `json:"n,omitempty"`      // limit for claim, peek and reap
	Fair   bool          `json:"fair,omitempty"`   // claim
	Lease  time.Duration `json:"lease,omitempty"`  // claim, load, extend; 0: no deadline
	Holder string        `json:"holder,omitempty"` // claim, load: the calling process; empty: WithoutHolder

	Delay   time.Duration `json:"delay,omitempty"`  // enqueue, release, retry, advance
	Most    uint64        `json:"most,omitempty"`   // MaxFailures or MaxExpiries
	Cause   string        `json:"cause,omitempty"`  // retry, fail
	As      string        `json:"as,omitempty"`     // fail
	Leased  bool          `json:"leased,omitempty"` // clear
	Version int           `json:"version,omitempty"`

	State queue.State `json:"state,omitempty"` // list filter
	Key   string      `json:"key,omitempty"`   // list filter

	Space   string   `json:"space,omitempty"`  // failed namespace
	Cursor  string   `json:"cursor,omitempty"` // cursor, inside an update
	Queues  []string `json:"queues,omitempty"` // status, reap
	Changes []Step   `json:"changes,omitempty"`
}

// With returns the step with receipt filled in wherever one is required.
func (st Step) With(receipt string) Step {
	switch st.Op {
	case Ack, Release, Retry, Extend, Fail, ReplacePayload:
		st.Receipt = receipt
	}
	changes := st.Changes
	st.Changes = nil
	for _, c := range changes {
		st.Changes = append(st.Changes, c.With(receipt))
	}
	return st
}

// A Result holds what a step returned. Fields that do not apply are zero.
type Result struct {
	// Unknown is set if the caller died before the call returned.
	Unknown bool `json:"unknown,omitempty"`

	Refused string `json:"refused,omitempty"` // the sentinel's text
	At      []int  `json:"at,omitempty"`      // refused indexes of a batch or update
	Current uint64 `json:"current,omitempty"` // LostError.Current

	Gens     []string `json:"gens,omitempty"`     // enqueue
	Kept     []bool   `json:"kept,omitempty"`     // enqueue
	Revision uint64   `json:"revision,omitempty"` // enqueue, unless Kept; status

	Deliveries []Delivered `json:"deliveries,omitempty"` // claim, load
	Until      int64       `json:"until,omitempty"`      // extend: the deadline; retry: when it is due again
	Failed     string      `json:"failed,omitempty"`     // fail, retry: the failed name
	Reaped     []Reaped    `json:"reaped,omitempty"`
	Count      uint64      `json:"count,omitempty"`  // clear, delete queue
	Cursor     string      `json:"cursor,omitempty"` // cursor
	Entries    []Entry     `json:"seen,omitempty"`   // list, list failed, peek, show

	Gauges   map[string]queue.QueueStatus `json:"gauges,omitempty"` // status
	Complete bool                         `json:"complete,omitempty"`

	Applied []Result `json:"applied,omitempty"` // update
}

// Receipts returns the receipts of all deliveries, including those of an update.
func (a Result) Receipts() []string {
	var out []string
	for _, d := range a.Deliveries {
		out = append(out, d.Receipt)
	}
	for _, o := range a.Applied {
		out = append(out, o.Receipts()...)
	}
	return out
}

// A Delivered is a queue.Delivery.
type Delivered struct {
	Receipt    string `json:"receipt"`
	Version    int    `json:"version,omitempty"` // of the payload
	Key        string `json:"key,omitempty"`
	Fence      uint64 `json:"fence"`
	Deadline   int64  `json:"deadline,omitempty"`
	EnqueuedAt int64  `json:"enqueued_at"`
	LastError  string `json:"last_error,omitempty"`
	Failures   uint64 `json:"failures,omitempty"`
	Expiries   uint64 `json:"expiries,omitempty"`
}

// A Reaped is a queue.Returned from Reap.
type Reaped struct {
	Queue    string          `json:"queue"`
	ID       string          `json:"id"`
	Attempt  uint64          `json:"attempt"`
	Cause    queue.ReapCause `json:"cause"`
	Expiries uint64          `json:"expiries"`
	Failed   string          `json:"failed,omitempty"`
}

// An Entry holds the engine-independent fields of a queue.Entry.
type Entry struct {
	Queue      string      `json:"queue"`
	ID         string      `json:"id"`
	Gen        string      `json:"gen"`
	State      queue.State `json:"state"`
	Key        string      `json:"key,omitempty"`
	EnqueuedAt int64       `json:"enqueued_at"`
	NotBefore  int64       `json:"not_before,omitempty"`
	Attempts   uint64      `json:"attempts,omitempty"`
	Uncounted  uint64      `json:"uncounted,omitempty"`
	Expiries   uint64      `json:"expiries,omitempty"`
	LastError  string      `json:"last_error,omitempty"`
	Returned   string      `json:"returned,omitempty"`
	Receipt    string      `json:"receipt,omitempty"`
	Fence      uint64      `json:"fence,omitempty"`
	Deadline   int64       `json:"deadline,omitempty"`
	Overdue    bool        `json:"overdue,omitempty"`
	Failed     string      `json:"failed,omitempty"`
	Space      string      `json:"space,omitempty"`
	FailedAt   int64       `json:"failed_at,omitempty"`
	Version    int         `json:"version,omitempty"` // of the payload; peek and show only
}

// text formats a step or result as one line of JSON.
func text(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // plain data
	}
	return string(b)
}
