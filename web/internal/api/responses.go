//go:build unix

package api

import (
	"encoding/json"
	"time"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// Response types that extend those of package wire or are not shared.

type nothing struct{}

// convert maps a slice. The result is never nil, so it encodes as an array.
func convert[T, F any](all []T, form func(T) F) []F {
	out := make([]F, len(all))
	for i, x := range all {
		out[i] = form(x)
	}
	return out
}

func enqueuedLines(all []queue.Enqueued) []wire.Enqueued {
	return convert(all, func(e queue.Enqueued) wire.Enqueued { return wire.Enqueued(e) })
}

type deliveryLine struct {
	wire.Delivery
	Payload json.RawMessage `json:"payload" doc:"the enqueued value, with white space between tokens removed"`
}

func deliveryOf(d queue.Delivery) deliveryLine { return deliveryLine{wire.DeliveryOf(d), d.Payload} }

type damagedLine struct {
	Queue      string `json:"queue"`
	ID         string `json:"id"`
	FailedName string `json:"failed_name"`
	Reason     string `json:"reason"`
}

type claimedLine struct {
	Deliveries []deliveryLine `json:"deliveries" doc:"empty if no message can be claimed"`
	Damaged    []damagedLine  `json:"damaged,omitempty" doc:"messages that were failed instead, because their payloads are damaged"`
}

func claimedOf(deliveries []queue.Delivery, damaged []*queue.DamagedError) claimedLine {
	l := claimedLine{Deliveries: []deliveryLine{}}
	for _, d := range deliveries {
		l.Deliveries = append(l.Deliveries, deliveryOf(d))
	}
	for _, d := range damaged {
		l.Damaged = append(l.Damaged, damagedLine{d.Queue, d.ID, d.FailedName, d.Reason})
	}
	return l
}

type queueLine struct {
	wire.Queue
	Oldest *time.Time `json:"oldest,omitempty" doc:"when its oldest live message was enqueued, if requested"`
}

type ownerLine filestore.Owner

type statusLine struct {
	Store     string               `json:"store" doc:"the store's ID"`
	Location  string               `json:"location,omitempty" doc:"the store's path or URL, without a password"`
	Now       time.Time            `json:"now" doc:"the server's time"`
	Revision  uint64               `json:"revision"`
	Confirmed bool                 `json:"confirmed" doc:"false if the data may not be durable, because a writer holds the lock or the store needs recovery"`
	Owner     *ownerLine           `json:"owner" doc:"the writer with an unfinished commit, if any"`
	ReadOnly  bool                 `json:"read_only" doc:"the caller may not change the store"`
	Queues    map[string]queueLine `json:"queues"`
}

type shownLine struct {
	wire.Entry
	Payload     json.RawMessage `json:"payload,omitempty" doc:"omitted if the payload is damaged"`
	PayloadText string          `json:"payload_text,omitempty" doc:"the payload's exact bytes, as a string"`
}

func entryOf(e queue.Entry) shownLine {
	return shownLine{wire.EntryOf(e), e.Payload, string(e.Payload)}
}
