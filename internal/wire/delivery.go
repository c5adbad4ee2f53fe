package wire

import (
	"encoding/json"
	"time"

	"example.com/holdfast/queue"
)

// A Delivery is a claimed message without its payload.
type Delivery struct {
	Receipt    string     `json:"receipt" doc:"identifies this claim in ack, retry, release, fail and extend"`
	Queue      string     `json:"queue"`
	ID         string     `json:"id"`
	Generation string     `json:"generation"`
	Attempt    uint64     `json:"attempt"`
	Fence      uint64     `json:"fence" doc:"a fencing token that increases with every claim in the store"`
	Deadline   *time.Time `json:"deadline"`
	Key        string     `json:"key,omitempty"`
	Group      string     `json:"group,omitempty"`
	EnqueuedAt time.Time  `json:"enqueued_at"`
	NotAfter   *time.Time `json:"not_after,omitempty" doc:"the time from which the attempt must not start"`
	Error      string     `json:"error,omitempty"`
	Failures   uint64     `json:"failures" doc:"failed attempts since the checkpoint last changed; the retry delay doubles with each"`
	Expiries   uint64     `json:"expiries" doc:"earlier attempts whose lease expired"`

	Checkpoint        json.RawMessage `json:"checkpoint,omitempty" doc:"the value that an earlier attempt last saved, with white space between tokens removed"`
	UncountedExpiries uint64          `json:"uncounted_expiries,omitempty" doc:"expiries before the checkpoint last changed"`
	EarlierFailures   uint64          `json:"earlier_failures,omitempty" doc:"failed attempts before the checkpoint last changed, which failures does not include"`
	Snoozes           uint64          `json:"snoozes,omitempty" doc:"snoozes since the checkpoint last changed"`

	Kind     string            `json:"kind,omitempty"`
	Headers  map[string]string `json:"headers,omitempty"`
	Children int               `json:"children,omitempty" doc:"the number of its children in a flow"`
}

// DeliveryOf converts a delivery to its JSON form.
func DeliveryOf(d queue.Delivery) Delivery {
	r := d.Receipt
	return Delivery{
		r.String(), r.Queue, r.ID, r.Generation, r.Attempt, d.Fence, OrNull(d.Deadline), d.Key, d.Group,
		d.EnqueuedAt.UTC(), OrNull(d.NotAfter), d.Error, d.Failures, d.Expiries,
		d.Checkpoint, d.UncountedExpiries, d.EarlierFailures, d.Snoozes, d.Kind, d.Headers, d.Children,
	}
}
