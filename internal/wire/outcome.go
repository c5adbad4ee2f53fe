package wire

import (
	"encoding/json"
	"time"

	"example.com/holdfast/queue"
)

// An Outcome is the JSON form of queue.Outcome.
type Outcome struct {
	queue.Ref
	State      string          `json:"state" enum:"State" doc:"completed, failed, cancelled, expired or unknown; while it is live: ready, scheduled, blocked or processing"`
	Progress   json.RawMessage `json:"progress,omitempty" doc:"last reported by the running attempt"`
	Result     json.RawMessage `json:"result,omitempty" doc:"the result from the ack, with white space between tokens removed"`
	Error      string          `json:"error,omitempty" doc:"why it failed, expired or was cancelled"`
	FailedName string          `json:"failed_name,omitempty"`
	Namespace  string          `json:"namespace,omitempty"`
	EndedAt    *time.Time      `json:"ended_at,omitempty"`
}

// OutcomeOf converts an outcome to its JSON form.
func OutcomeOf(o queue.Outcome) Outcome {
	return Outcome{o.Ref, string(o.State), o.Progress, o.Result, o.Error, o.FailedName, o.Namespace, OrNull(o.EndedAt)}
}

// Returned is the JSON form of queue.Returned.
type Returned struct {
	Queue      string     `json:"queue"`
	ID         string     `json:"id"`
	Result     string     `json:"result" enum:"ReturnResult" doc:"retried or reaped if it is pending again; failed if it reached its limit; cancelled; or expired"`
	Cause      string     `json:"cause,omitempty" enum:"ReapCause" doc:"why it was reaped: deadline (the lease expired), worker_died or operator (by receipt)"`
	Attempt    uint64     `json:"attempt" doc:"the attempt that ended"`
	Expiries   uint64     `json:"expiries,omitempty"`
	NotBefore  *time.Time `json:"not_before,omitempty" doc:"when it is due again; omitted if it is due now"`
	FailedName string     `json:"failed_name,omitempty"`
}

// ReturnedOf converts the result of a retry or reap to its JSON form.
func ReturnedOf(r queue.Returned) Returned {
	l := Returned{r.Queue, r.ID, "retried", string(r.Cause), r.Attempt, r.Expiries, OrNull(r.NotBefore), r.FailedName}
	switch {
	case r.Cancelled:
		l.Result = "cancelled"
	case r.Expired:
		l.Result = "expired"
	case r.FailedName != "":
		l.Result = "failed"
	case r.Cause != "":
		l.Result = "reaped"
	}
	return l
}
