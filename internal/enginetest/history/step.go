package history

import (
	"time"

	"example.com/holdfast/queue"
)

// Values of Step.Op. Unless noted, each calls the [queue.Store] method of the
// same name.
const (
	Enqueue        = "enqueue" // EnqueueBatch, if there are several IDs
	EnqueueFlow    = "enqueue flow"
	Claim          = "claim"
	Load           = "load"
	Ack            = "ack"
	Release        = "release"
	Retry          = "retry"
	Extend         = "extend"
	Fail           = "fail"
	Migrate        = "migrate"
	SaveCheckpoint = "save checkpoint"
	Reap           = "reap" // of one claim, if there is a receipt
	Reprocess      = "reprocess"
	Clear          = "clear"
	DeleteQueue    = "delete queue"
	Purge          = "purge"
	Pause          = "pause"
	Resume         = "resume"
	Namespace      = "namespace" // Configure with only FailedNamespace
	Update         = "update"
	Cancel         = "cancel"
	RunNow         = "run now"
	FreeUnique     = "free unique"
	Configure      = "configure"
	SetPeriodic    = "set periodic"
	RunPeriodic    = "run periodic"
	DeletePeriodic = "delete periodic"
	FirePeriodic   = "fire periodic" // its result is not compared

	// Reads.
	Status       = "status"
	List         = "list"
	ListFailed   = "list failed"
	ListFinished = "list finished"
	Peek         = "peek"
	Show         = "show"
	Outcome      = "outcome"
	Children     = "children"
	ListPeriodic = "list periodic"
	ListGroups   = "list groups" // only those with a live message or a pause
	Cursor       = "cursor"      // inside an update it sets the cursor

	// Events outside the store. Perform does not accept them.
	Advance = "advance" // the clock is moved
	Die     = "die"     // the process Holder exits
)

// A Step describes one call. Times are Unix milliseconds, and 0 means none.
type Step struct {
	Op      string   `json:"op"`
	Queue   string   `json:"queue,omitempty"`
	IDs     []string `json:"ids,omitempty"` // message IDs
	Receipt string   `json:"receipt,omitempty"`
	Gen     string   `json:"gen,omitempty"` // cancel, run now, outcome, children

	Group     string         `json:"group,omitempty"` // enqueue, pause, resume
	Keys      []string       `json:"keys,omitempty"`
	NotBefore int64          `json:"not_before,omitempty"`
	TTL       time.Duration  `json:"ttl,omitempty"`
	IfExists  queue.IfExists `json:"if_exists,omitempty"`
	Uniques   []string       `json:"uniques,omitempty"`
	UniqueFor time.Duration  `json:"unique_for,omitempty"`
	Priority  int            `json:"priority,omitempty"`
	Retention time.Duration  `json:"retention,omitempty"`

	// A flow is a tree of steps with one ID each.
	Children []Step `json:"children,omitempty"`
	Optional bool   `json:"optional,omitempty"`

	Schedule Schedule               `json:"schedule,omitzero"` // set, run and delete periodic
	Settings queue.ConfigureOptions `json:"settings,omitzero"` // configure

	N      int           `json:"n,omitempty"`      // limit for claim, peek and reap
	Lease  time.Duration `json:"lease,omitempty"`  // claim, load, extend; 0: no deadline
	Holder string        `json:"holder,omitempty"` // claim, load: the calling process; empty: WithoutHolder

	Delay   time.Duration `json:"delay,omitempty"`   // enqueue, release, retry, pause, advance
	Most    uint64        `json:"most,omitempty"`    // MaxFailures or MaxExpiries
	Error   string        `json:"error,omitempty"`   // release, retry, fail
	As      string        `json:"as,omitempty"`      // fail
	Leased  bool          `json:"leased,omitempty"`  // clear
	Version int           `json:"version,omitempty"` // migrate, save checkpoint; ack: the result

	Unhandled       bool `json:"unhandled,omitempty"`        // release
	Snooze          bool `json:"snooze,omitempty"`           // release
	Sleep           bool `json:"sleep,omitempty"`            // release
	WithoutChildren bool `json:"without_children,omitempty"` // reprocess
	FromStart       bool `json:"from_start,omitempty"`       // reprocess

	State queue.State `json:"state,omitempty"` // list filter
	Key   string      `json:"key,omitempty"`   // list filter

	Space   string   `json:"space,omitempty"`  // failed namespace
	Cursor  string   `json:"cursor,omitempty"` // cursor, inside an update
	Queues  []string `json:"queues,omitempty"` // status, reap
	Changes []Step   `json:"changes,omitempty"`
}

// A Schedule is the part of a queue.Periodic that the caller chooses.
type Schedule struct {
	Name       string        `json:"name"`
	Every      time.Duration `json:"every,omitempty"`
	Minutes    int           `json:"minutes,omitempty"` // the cron expression "*/Minutes * * * *"; it divides 60
	SkipMissed bool          `json:"skip_missed,omitempty"`
	KeepAll    bool          `json:"keep_all,omitempty"`
	ID         string        `json:"id,omitempty"`
	Key        string        `json:"key,omitempty"`
	Priority   int           `json:"priority,omitempty"`
	TTL        time.Duration `json:"ttl,omitempty"`
}

// With returns the step with receipt filled in wherever one is required.
func (st Step) With(receipt string) Step {
	switch st.Op {
	case Ack, Release, Retry, Extend, Fail, Migrate, SaveCheckpoint:
		st.Receipt = receipt
	}
	changes := st.Changes
	st.Changes = nil
	for _, c := range changes {
		st.Changes = append(st.Changes, c.With(receipt))
	}
	return st
}
