package wire

import (
	"time"

	"example.com/holdfast/queue"
)

// Enqueued is the JSON form of queue.Enqueued.
type Enqueued struct {
	Queue      string `json:"queue"`
	ID         string `json:"id"`
	Generation string `json:"generation" doc:"distinguishes this message from others that reuse its ID"`
	Revision   uint64 `json:"revision" doc:"the store revision that made it durable"`
	Kept       bool   `json:"kept,omitempty" doc:"nothing was added because if_exists is keep; this is the existing message"`

	State queue.State `json:"state,omitempty" enum:"State" doc:"of the kept message; the holder of a unique key may be completed or, with unique_forever, failed"`
}

// OrNull returns nil for the zero time, so that it encodes as null.
func OrNull(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}
