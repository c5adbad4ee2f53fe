package wire

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A Template is the part of a [Message] that a [Periodic] can set.
type Template struct {
	ID          string            `json:"id,omitempty" doc:"default: a generated ID. Set it, with if_exists keep, to make an enqueue safe to repeat while the message is live"`
	Payload     json.RawMessage   `json:"payload" required:"true" doc:"any JSON value"`
	Key         string            `json:"key,omitempty" empty:"true" doc:"messages with the same key are delivered in order, one at a time"`
	Group       string            `json:"group,omitempty" empty:"true" doc:"such as a tenant; groups take turns, and each can be paused and limited"`
	Priority    int               `json:"priority,omitempty" doc:"0 to 1,000; higher is claimed first"`
	RetentionMS int64             `json:"retention_ms,omitempty" doc:"how long to keep the outcome; default: the queue's setting"`
	TTLMS       int64             `json:"ttl_ms,omitempty" doc:"no attempt starts later than this long after the enqueue; the message then ends as expired"`
	Kind        string            `json:"kind,omitempty" empty:"true" doc:"selects a handler"`
	Headers     map[string]string `json:"headers,omitempty" doc:"at most 32, with 4 KiB in total"`
}

// A Message is the JSON form of queue.Message.
type Message struct {
	Template
	NotBefore   *time.Time `json:"not_before" doc:"the earliest time to deliver it"`
	DelayMS     int64      `json:"delay_ms" doc:"instead of not_before: the delay before delivery"`
	NotAfter    *time.Time `json:"not_after" doc:"instead of ttl_ms: the time from which no attempt starts"`
	IfExists    string     `json:"if_exists" enum:"IfExists" doc:"what to do when the ID is live or the unique key is held: refuse (the default), keep or replace"`
	Unique      string     `json:"unique" doc:"any text that identifies the work; held while the message is live and for unique_for_ms after its ack"`
	UniqueForMS *int64     `json:"unique_for_ms" doc:"0 frees the key at the ack; default: 24 hours"`

	UniqueForever bool `json:"unique_forever" doc:"instead of unique_for_ms: hold the key for 100 years after the ack, and also while the message is failed"`
}

// Value converts m. The store validates the result.
func (m Message) Value() (queue.Message, error) {
	out := queue.Message{
		ID: m.ID, Payload: m.Payload, Key: m.Key, Group: m.Group, Priority: m.Priority, Kind: m.Kind, Headers: m.Headers, Unique: m.Unique,
	}
	var err error
	out.IfExists, err = queue.ParseIfExists(cmp.Or(m.IfExists, "refuse"))
	if err != nil {
		return out, fmt.Errorf("if_exists: %w", err)
	}
	if m.NotBefore != nil {
		if m.DelayMS != 0 {
			return out, Error("give not_before or delay_ms, not both")
		}
		out.NotBefore = *m.NotBefore
	}
	if m.NotAfter != nil {
		out.NotAfter = *m.NotAfter
	}
	if m.UniqueForever {
		if m.Unique == "" {
			return out, Error("unique_forever requires unique")
		}
		if m.UniqueForMS != nil {
			return out, Error("give unique_for_ms or unique_forever, not both")
		}
		out.UniqueFor = queue.UniqueForever
	}
	if m.UniqueForMS != nil {
		if err := SetDuration(&out.UniqueFor, "unique_for_ms", *m.UniqueForMS); err != nil {
			return out, err
		}
		out.UniqueFor = cmp.Or(out.UniqueFor, queue.UniqueWhileLive)
	}
	err = cmp.Or(
		SetDuration(&out.Delay, "delay_ms", m.DelayMS),
		SetDuration(&out.TTL, "ttl_ms", m.TTLMS),
		SetDuration(&out.Retention, "retention_ms", m.RetentionMS),
	)
	return out, err
}

// SetDuration converts the milliseconds of the named field, or returns an [Error].
func SetDuration(d *time.Duration, field string, ms int64) error {
	if ms < 0 || ms > rules.MaxLease.Milliseconds() {
		return errorf("%s is %d, must be from 0 to %d", field, ms, rules.MaxLease.Milliseconds())
	}
	*d = time.Duration(ms) * time.Millisecond
	return nil
}

// A Flow is the JSON form of queue.Flow.
type Flow struct {
	Queue string `json:"queue" doc:"required for the root; a child defaults to its parent's queue"`
	Message
	Optional bool   `json:"optional" doc:"run the parent even if this child fails or is cancelled"`
	Children []Flow `json:"children" doc:"messages to run before this one; a flow has at most 5,000 messages and 16 levels"`
}

// Value converts f. The store validates the result.
func (f Flow) Value() (queue.Flow, error) {
	if f.Queue == "" {
		return queue.Flow{}, Error("the field queue is missing")
	}
	return f.tree()
}

// FollowUp returns the change that enqueues f. Without children, that is a plain
// enqueue, which may also replace a message.
func FollowUp(f queue.Flow) queue.Change {
	if len(f.Children) == 0 {
		return queue.EnqueueChange{Queue: f.Queue, Message: f.Message}
	}
	return f
}

func (f Flow) tree() (out queue.Flow, err error) {
	out = queue.Flow{Queue: f.Queue, Optional: f.Optional, Children: make([]queue.Flow, len(f.Children))}
	for i, child := range f.Children {
		out.Children[i], err = child.tree()
		if err != nil {
			return out, fmt.Errorf("children[%d]: %w", i, err)
		}
	}
	out.Message, err = f.Message.Value()
	return out, err
}

// A Periodic is the JSON form of queue.Periodic. Output is valid as input.
type Periodic struct {
	Queue      string     `json:"queue" required:"true"`
	Name       string     `json:"name" required:"true" doc:"unique in the queue"`
	Cron       string     `json:"cron,omitempty" example:"0 8 * * *" doc:"five fields, or a name such as @daily"`
	Zone       string     `json:"zone,omitempty" example:"UTC" doc:"IANA time zone; required with cron"`
	EveryMS    int64      `json:"every_ms,omitempty" doc:"instead of cron: the interval, at least 1,000"`
	SkipMissed bool       `json:"skip_missed" doc:"drop missed ticks instead of running once for all of them"`
	KeepAll    bool       `json:"keep_all" doc:"enqueue every tick; by default a tick is skipped while the previous message is unclaimed or released, other than for a sleep"`
	Message    Template   `json:"message" required:"true" doc:"the payload is limited to 16 KiB. If id is set, ticks are skipped while the previous message is live"`
	Next       *time.Time `json:"next" output:"true" doc:"the next tick; ignored in a request"`
	Skipped    uint64     `json:"skipped" output:"true" doc:"the ticks skipped because of the previous message; ignored in a request"`

	LastRun     *time.Time `json:"last_run,omitempty" output:"true" doc:"when the latest message was enqueued; ignored in a request"`
	LastOutcome *Outcome   `json:"last_outcome,omitempty" output:"true" doc:"of that message, without its result; unknown if it has ended and is not retained; ignored in a request"`
}

// Value converts p. The store validates the result.
func (p Periodic) Value() (queue.Periodic, error) {
	m, err := Message{Template: p.Message}.Value()
	out := queue.Periodic{Queue: p.Queue, Name: p.Name, Cron: p.Cron, Zone: p.Zone, SkipMissed: p.SkipMissed, KeepAll: p.KeepAll, Message: m}
	err = cmp.Or(err, SetDuration(&out.Every, "every_ms", p.EveryMS))
	return out, err
}

// PeriodicOf converts a periodic message to its JSON form.
func PeriodicOf(p queue.Periodic) Periodic {
	m := p.Message
	template := Template{m.ID, m.Payload, m.Key, m.Group, m.Priority, m.Retention.Milliseconds(), m.TTL.Milliseconds(), m.Kind, m.Headers}
	out := Periodic{
		Queue: p.Queue, Name: p.Name, Cron: p.Cron, Zone: p.Zone, EveryMS: p.Every.Milliseconds(),
		SkipMissed: p.SkipMissed, KeepAll: p.KeepAll, Message: template, Next: OrNull(p.Next), Skipped: p.Skipped,
	}
	if p.LastOutcome.Ref.ID != "" {
		out.LastRun = OrNull(p.LastRun)
		out.LastOutcome = new(OutcomeOf(p.LastOutcome))
	}
	return out
}
