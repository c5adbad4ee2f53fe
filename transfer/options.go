package transfer

import (
	"cmp"
	"os"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Options configures a transfer. The zero value is valid.
type Options struct {
	// SkipDamaged leaves out each message whose payload or checkpoint is damaged,
	// and lists it in the report. Without it the first one ends the transfer with
	// queue.ErrDamaged.
	//
	// The new store treats a skipped unfinished message as failed and purged. Its
	// outcome is never "completed", later messages with its key go ahead, a waiting
	// parent that requires it fails, and its own children still run. A skipped
	// retained message keeps its outcome.
	SkipDamaged bool

	// Restart makes Copy discard an unfinished copy instead of resuming it.
	Restart bool

	// Progress, if not nil, is called after each page with the number of messages
	// that the phase has handled. total is 0 if it is unknown.
	Progress func(phase Phase, done, total int64)

	pageSize int // records per page; tests lower it

	sync func(*os.File) error // for the lost-and-found file; tests replace it
}

func (o Options) withDefaults() Options {
	o.pageSize = cmp.Or(o.pageSize, 500)
	if o.Progress == nil {
		o.Progress = func(Phase, int64, int64) {}
	}
	if o.sync == nil {
		o.sync = (*os.File).Sync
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
	Skipped []Skipped `json:"skipped,omitempty"`

	Resumed       bool `json:"resumed"`        // Copy continued an interrupted run
	AlreadyCopied bool `json:"already_copied"` // an earlier run of Copy had finished
}

// Totals counts what a transfer carries, without the skipped messages.
type Totals struct {
	Queues       int64 `json:"queues"`
	Pending      int64 `json:"pending"`  // including Released
	Released     int64 `json:"released"` // processing in the source
	Failed       int64 `json:"failed"`
	Retained     int64 `json:"retained,omitempty"` // finished messages that are kept
	PayloadBytes int64 `json:"payload_bytes"`
}

func (t Totals) messages() int64 { return t.Pending + t.Failed + t.Retained }

func (t *Totals) add(m core.Ref) {
	t.PayloadBytes += m.Payload.Size
	switch {
	case m.Retained():
		t.Retained++
	case m.State == queue.Failed:
		t.Failed++
	case m.State == queue.Processing:
		t.Released++
		t.Pending++
	default:
		t.Pending++
	}
}
