package wire

import (
	"encoding/json"
	"time"

	"example.com/holdfast/queue"
)

// An Entry is one message of a listing, without its payload.
type Entry struct {
	Queue        string     `json:"queue"`
	ID           string     `json:"id"`
	Generation   string     `json:"generation"`
	State        string     `json:"state" enum:"State" doc:"ready, scheduled, blocked, processing, failed, completed, cancelled or expired"`
	Seq          uint64     `json:"seq" doc:"its position in enqueue order"`
	EnqueuedAt   *time.Time `json:"enqueued_at"`
	NotBefore    *time.Time `json:"not_before"`
	NotAfter     *time.Time `json:"not_after,omitempty" doc:"the time from which no attempt starts"`
	Key          string     `json:"key,omitempty"`
	Group        string     `json:"group,omitempty"`
	Attempts     uint64     `json:"attempts"`
	Uncounted    uint64     `json:"uncounted" doc:"attempts that were released or unhandled, or came before a reprocess"`
	Expiries     uint64     `json:"expiries"`
	Error        string     `json:"error,omitempty"`
	PayloadBytes int64      `json:"payload_bytes"`
	Object       string     `json:"object,omitempty"`

	Kind         string            `json:"kind,omitempty"`
	Headers      map[string]string `json:"headers,omitempty"`
	Priority     int               `json:"priority,omitempty"`
	Parent       queue.Ref         `json:"parent,omitzero"`
	Children     int               `json:"children,omitempty" doc:"the number of its children in a flow"`
	LiveChildren int               `json:"live_children,omitempty"`
	LostChild    bool              `json:"lost_child,omitempty" doc:"a required child expired, or was cancelled or purged"`
	Doubtful     bool              `json:"doubtful,omitempty" doc:"a salvage failed it: it may have been finished or replaced"`
	Damaged      bool              `json:"damaged,omitempty" doc:"a claim failed it: its payload or checkpoint was damaged"`
	Blocker      *Blocker          `json:"blocker,omitempty" doc:"why a pending message waits; not set in listings"`
	Progress     json.RawMessage   `json:"progress,omitempty" doc:"last reported by the running attempt"`
	Cancelling   bool              `json:"cancelling,omitempty" doc:"cancelled, but still processing"`

	Checkpoint        json.RawMessage `json:"checkpoint,omitempty" doc:"last saved by any attempt; not set in listings"`
	Steps             []Step          `json:"steps,omitempty" doc:"the finished steps that the checkpoint records, in the order in which they finished"`
	UncountedExpiries uint64          `json:"uncounted_expiries,omitempty" doc:"expiries before the checkpoint last changed"`
	EarlierFailures   uint64          `json:"earlier_failures,omitempty" doc:"failed attempts before the checkpoint last changed"`
	Snoozes           uint64          `json:"snoozes,omitempty" doc:"snoozes since the checkpoint last changed"`

	Receipt  string     `json:"receipt,omitempty" doc:"set while the message is processing"`
	Deadline *time.Time `json:"deadline"`
	Overdue  bool       `json:"overdue"`
	Label    string     `json:"label,omitempty" doc:"the label that the worker gave in its claim"`
	Fence    uint64     `json:"fence,omitempty"`
	Returned string     `json:"returned,omitempty" enum:"ReturnReason" doc:"why it is pending again: reaped, retried, released, unhandled or reprocessed"`

	FailedName string     `json:"failed_name,omitempty"`
	Namespace  string     `json:"namespace,omitempty"`
	FailedAt   *time.Time `json:"failed_at,omitempty"`

	EndedAt *time.Time `json:"ended_at,omitempty" doc:"set on a finished message, including a failed one"`
	History []Attempt  `json:"history,omitempty" doc:"up to 16 ended attempts, oldest first, and the running one; not set in listings"`
}

// An Attempt is the JSON form of queue.Attempt.
type Attempt struct {
	Number     uint64    `json:"number" doc:"a gap shows that attempts were dropped"`
	StartedAt  time.Time `json:"started_at"`
	DurationMS int64     `json:"duration_ms" doc:"0 while it runs"`
	Worker     string    `json:"worker,omitempty" doc:"the label that the worker gave in its claim"`
	Ended      string    `json:"ended,omitempty" enum:"AttemptEnd" doc:"completed, retried, failed, cancelled, reaped, released or unhandled; omitted while it runs"`
	Delayed    bool      `json:"delayed,omitempty" doc:"it was released with a delay"`
	Error      string    `json:"error,omitempty" doc:"why it did not complete, truncated to 256 bytes"`
}

// A Blocker is the JSON form of queue.Blocker.
type Blocker struct {
	Reason     string     `json:"reason" enum:"BlockerReason" doc:"expired, generation, children, unhandled_kind, backoff, schedule, key, import, paused, concurrency, rate, group_paused, group_concurrency, group_rate, priority or workers"`
	WaitingFor string     `json:"waiting_for" doc:"the reason in words, which may change"`
	Message    queue.Ref  `json:"message,omitzero" doc:"the message that it waits for"`
	Until      *time.Time `json:"until,omitempty" doc:"when the reason ends by itself, if known"`
}

// EntryOf converts an entry to its JSON form.
func EntryOf(e queue.Entry) Entry {
	l := Entry{
		Queue: e.Queue, ID: e.ID, Generation: e.Generation, State: string(e.State), Seq: e.Seq,
		EnqueuedAt: OrNull(e.EnqueuedAt), NotBefore: OrNull(e.NotBefore), NotAfter: OrNull(e.NotAfter), Key: e.Key, Group: e.Group,
		Attempts: e.Attempts, Uncounted: e.Uncounted, Expiries: e.Expiries, Error: e.Error,
		PayloadBytes: e.PayloadBytes, Object: e.Location,
		Kind: e.Kind, Headers: e.Headers, Priority: e.Priority, Progress: e.Progress, Cancelling: e.Cancelling,
		Parent: e.Parent, Children: e.Children, LiveChildren: e.LiveChildren, LostChild: e.LostChild, Doubtful: e.Doubtful,
		Damaged:    e.Damaged,
		Checkpoint: e.Checkpoint, Steps: StepsOf(e.Checkpoint), UncountedExpiries: e.UncountedExpiries,
		EarlierFailures: e.EarlierFailures, Snoozes: e.Snoozes,
		Deadline: OrNull(e.Deadline), Overdue: e.Overdue, Label: e.Label, Fence: e.Fence, Returned: string(e.Returned),
		FailedName: e.FailedName, Namespace: e.Namespace, FailedAt: OrNull(e.FailedAt),
	}
	l.EndedAt = OrNull(e.EndedAt)
	for _, a := range e.History {
		l.History = append(l.History, Attempt{a.Number, a.StartedAt.UTC(), a.Duration.Milliseconds(), a.Worker, string(a.Ended), a.Delayed, a.Error})
	}
	if e.Receipt.Store != "" {
		l.Receipt = e.Receipt.String()
	}
	if b := e.Blocker; b.Reason != "" {
		l.Blocker = &Blocker{Reason: string(b.Reason), WaitingFor: b.String(), Message: b.Message, Until: OrNull(b.Until)}
	}
	return l
}
