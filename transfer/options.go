package transfer

import "cmp"

// Options configures a transfer. The zero value is valid.
type Options struct {
	// Restart makes Copy discard an unfinished copy instead of resuming it.
	Restart bool

	// Progress, if not nil, is called after each page with the number of messages
	// that the phase has handled. total is 0 if it is unknown.
	Progress func(phase Phase, done, total int64)

	pageSize int // records per page; tests lower it
}

func (o Options) withDefaults() Options {
	o.pageSize = cmp.Or(o.pageSize, 500)
	if o.Progress == nil {
		o.Progress = func(Phase, int64, int64) {}
	}
	return o
}

// Phase names a pass over the records.
type Phase string

// The phases, in order.
const (
	Checking   Phase = "checking"   // the source, before a copy
	Discarding Phase = "discarding" // what an interrupted transfer has left
	Copying    Phase = "copying"
	Verifying  Phase = "verifying" // the destination
)

// Report describes a finished transfer.
type Report struct {
	Totals
	Resumed       bool `json:"resumed"`        // Copy continued an interrupted run
	AlreadyCopied bool `json:"already_copied"` // an earlier run of Copy had finished
}

// Totals counts what a transfer carries.
type Totals struct {
	Queues       int64 `json:"queues"`
	Pending      int64 `json:"pending"`  // including Released
	Released     int64 `json:"released"` // processing in the source
	Failed       int64 `json:"failed"`
	Retained     int64 `json:"retained,omitempty"` // finished messages that are kept
	PayloadBytes int64 `json:"payload_bytes"`
}

func (t Totals) messages() int64 { return t.Pending + t.Failed + t.Retained }
