package history

import (
	"encoding/json"

	"example.com/holdfast/queue"
)

// A Result holds what a step returned. Fields that do not apply are zero.
type Result struct {
	// Unknown is set if the caller died before the call returned.
	Unknown bool `json:"unknown,omitempty"`

	Refused string `json:"refused,omitempty"` // the sentinel's text
	At      []int  `json:"at,omitempty"`      // refused indexes of a batch or update
	Current uint64 `json:"current,omitempty"` // LostError.Current

	Refs     []queue.Ref   `json:"refs,omitempty"`     // enqueue
	Kept     []bool        `json:"kept,omitempty"`     // enqueue
	Ended    []queue.State `json:"ended,omitempty"`    // enqueue: the states of the kept messages that are not live
	Revision uint64        `json:"revision,omitempty"` // enqueue, unless Kept; status

	Deliveries []Delivered `json:"deliveries,omitempty"` // claim, load
	Until      int64       `json:"until,omitempty"`      // extend: the deadline; retry, set periodic: the next due time
	Failed     string      `json:"failed,omitempty"`     // fail, retry: the failed name
	Reaped     []Reaped    `json:"reaped,omitempty"`
	Count      uint64      `json:"count,omitempty"`  // clear, delete queue
	Cursor     string      `json:"cursor,omitempty"` // cursor
	Entries    []Entry     `json:"seen,omitempty"`   // list, list failed, peek, show

	// Replaced is the payload that the function of a migration was given.
	Replaced Content `json:"replaced,omitzero"`

	// Cancelled is set if a cancel left the message processing, or a retry
	// ended it as cancelled.
	Cancelled bool `json:"cancelled,omitempty"`

	// Expired is set if a retry ended the message as expired.
	Expired bool `json:"expired,omitempty"`

	Outcomes []Fate     `json:"outcomes,omitempty"` // outcome, children; enqueue: the failed root
	Periodic []Periodic `json:"periodic,omitempty"` // list periodic
	Groups   []Group    `json:"groups,omitempty"`   // list groups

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
	Receipt    string  `json:"receipt"`
	Content    Content `json:"content,omitzero"`
	Children   int     `json:"children,omitempty"`
	Key        string  `json:"key,omitempty"`
	Group      string  `json:"group,omitempty"`
	Fence      uint64  `json:"fence"`
	Deadline   int64   `json:"deadline,omitempty"`
	EnqueuedAt int64   `json:"enqueued_at"`
	Error      string  `json:"error,omitempty"`
	Failures   uint64  `json:"failures,omitempty"`
	Expiries   uint64  `json:"expiries,omitempty"`

	UncountedExpiries uint64 `json:"uncounted_expiries,omitempty"`
	EarlierFailures   uint64 `json:"earlier_failures,omitempty"`
	Snoozes           uint64 `json:"snoozes,omitempty"`
}

// A Reaped is a queue.Returned from Reap.
type Reaped struct {
	Queue     string          `json:"queue"`
	ID        string          `json:"id"`
	Attempt   uint64          `json:"attempt"`
	Cause     queue.ReapCause `json:"cause"`
	Expiries  uint64          `json:"expiries"`
	Failed    string          `json:"failed,omitempty"`
	Cancelled bool            `json:"cancelled,omitempty"`
}

// An Entry holds the engine-independent fields of a queue.Entry.
type Entry struct {
	Queue      string      `json:"queue"`
	ID         string      `json:"id"`
	Gen        string      `json:"gen"`
	State      queue.State `json:"state"`
	Key        string      `json:"key,omitempty"`
	Group      string      `json:"group,omitempty"`
	EnqueuedAt int64       `json:"enqueued_at"`
	NotBefore  int64       `json:"not_before,omitempty"`
	NotAfter   int64       `json:"not_after,omitempty"`
	Attempts   uint64      `json:"attempts,omitempty"`
	Uncounted  uint64      `json:"uncounted,omitempty"`
	Expiries   uint64      `json:"expiries,omitempty"`
	Error      string      `json:"error,omitempty"`
	Returned   string      `json:"returned,omitempty"`
	Receipt    string      `json:"receipt,omitempty"`
	Fence      uint64      `json:"fence,omitempty"`
	Deadline   int64       `json:"deadline,omitempty"`
	Overdue    bool        `json:"overdue,omitempty"`
	Failed     string      `json:"failed,omitempty"`
	Space      string      `json:"space,omitempty"`
	EndedAt    int64       `json:"ended_at,omitempty"`
	History    []Attempt   `json:"history,omitempty"` // peek and show only
	Content    Content     `json:"content,omitzero"`  // peek and show only
	Priority   int         `json:"priority,omitempty"`
	Cancelling bool        `json:"cancelling,omitempty"`

	Parent       string `json:"parent,omitempty"` // its queue and ID
	Children     int    `json:"children,omitempty"`
	LiveChildren int    `json:"live_children,omitempty"`
	LostChild    bool   `json:"lost_child,omitempty"`
}

// A Fate is a queue.Outcome.
type Fate struct {
	Ref     queue.Ref   `json:"ref"`
	State   queue.State `json:"state"`
	Result  string      `json:"result,omitempty"`
	Error   string      `json:"error,omitempty"`
	Failed  string      `json:"failed,omitempty"`
	Space   string      `json:"space,omitempty"`
	EndedAt int64       `json:"ended_at,omitempty"`
}

// A Periodic is a queue.Periodic from ListPeriodic.
type Periodic struct {
	Schedule
	Next    int64  `json:"next"`
	Skipped uint64 `json:"skipped,omitempty"`

	LastRun   int64       `json:"last_run,omitempty"`
	LastID    string      `json:"last_id,omitempty"`
	LastState queue.State `json:"last_state,omitempty"`
}

// A Group is a queue.GroupStatus without its times.
type Group struct {
	Name       string `json:"name"`
	Pending    uint64 `json:"pending,omitempty"`
	Ready      uint64 `json:"ready,omitempty"`
	Processing uint64 `json:"processing,omitempty"`
	Paused     bool   `json:"paused,omitempty"`
	Limited    bool   `json:"limited,omitempty"`
}

// text formats a step or result as one line of JSON.
func text(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // plain data
	}
	return string(b)
}
