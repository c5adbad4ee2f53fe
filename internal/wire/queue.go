package wire

import (
	"time"

	"example.com/holdfast/queue"
)

// A Queue is the gauges and counters of one queue.
type Queue struct {
	Pending     uint64         `json:"pending" doc:"ready, scheduled and blocked"`
	Processing  uint64         `json:"processing" doc:"leased"`
	Unacked     uint64         `json:"unacked" doc:"pending and processing"`
	Complete    bool           `json:"complete" doc:"no message is pending or processing"`
	Ready       uint64         `json:"ready"`
	Scheduled   uint64         `json:"scheduled"`
	Blocked     uint64         `json:"blocked"`
	Waiting     uint64         `json:"waiting,omitempty" doc:"blocked parents with live children"`
	Overdue     uint64         `json:"overdue" doc:"processing with an expired lease"`
	Failed      uint64         `json:"failed"`
	Paused      bool           `json:"paused"`
	PausedUntil *time.Time     `json:"paused_until,omitempty" doc:"when the pause ends by itself"`
	Importing   bool           `json:"importing,omitempty"`
	Space       string         `json:"failed_namespace" doc:"empty for the default namespace"`
	Settings    Settings       `json:"settings,omitzero" doc:"omitted if all are defaults"`
	Periodic    uint64         `json:"periodic,omitempty" doc:"the number of periodic messages"`
	Counters    queue.Counters `json:"counters"`
}

// QueueOf converts a queue's status to its JSON form. An unconfirmed status is
// never complete.
func QueueOf(q queue.QueueStatus, confirmed bool) Queue {
	return Queue{
		Pending: q.Pending, Processing: q.Processing, Unacked: q.Unacked(), Complete: confirmed && q.Complete(), Ready: q.Ready,
		Scheduled: q.Scheduled, Blocked: q.Blocked, Overdue: q.Overdue, Failed: q.Failed, Paused: q.Paused,
		PausedUntil: OrNull(q.PausedUntil), Importing: q.Importing, Space: q.FailedNamespace, Counters: q.Counters,
		Waiting: q.Waiting, Settings: SettingsOf(q.Settings), Periodic: q.Periodic,
	}
}

// Settings is the JSON form of queue.Settings.
type Settings struct {
	RetentionMS int64 `json:"retention_ms"`
	MaxPending  int   `json:"max_pending"`
	Concurrency int   `json:"concurrency"`
	Rate        int   `json:"rate"`
	PerMS       int64 `json:"per_ms"`

	GroupConcurrency int   `json:"group_concurrency"`
	GroupRate        int   `json:"group_rate"`
	GroupPerMS       int64 `json:"group_per_ms"`
}

// SettingsOf converts settings to their JSON form.
func SettingsOf(s queue.Settings) Settings {
	return Settings{s.Retention.Milliseconds(), s.MaxPending, s.Concurrency, s.Rate.Count, s.Rate.Per.Milliseconds(), s.GroupConcurrency, s.GroupRate.Count, s.GroupRate.Per.Milliseconds()}
}

// A SettingsUpdate changes the settings that are not nil.
type SettingsUpdate struct {
	RetentionMS *int64 `json:"retention_ms" doc:"how long outcomes are kept. 0: not at all"`
	MaxPending  *int   `json:"max_pending" doc:"the number of pending messages at which enqueues are refused; 0: no limit"`
	Concurrency *int   `json:"concurrency" doc:"the maximum number of messages processing at once; 0: no limit"`
	Rate        *int   `json:"rate" doc:"the most messages claimed in any period of per_ms. 0: no limit"`
	PerMS       *int64 `json:"per_ms" doc:"required with a rate above 0"`

	GroupConcurrency *int   `json:"group_concurrency" doc:"like concurrency, for each group"`
	GroupRate        *int   `json:"group_rate" doc:"like rate, for each group"`
	GroupPerMS       *int64 `json:"group_per_ms" doc:"required with a group_rate above 0"`
}

// Value converts u. The store validates the result.
func (u SettingsUpdate) Value() (o queue.ConfigureOptions, err error) {
	o = queue.ConfigureOptions{MaxPending: u.MaxPending, Concurrency: u.Concurrency, GroupConcurrency: u.GroupConcurrency}
	if u.RetentionMS != nil {
		o.Retention = new(time.Duration)
		if err := SetDuration(o.Retention, "retention_ms", *u.RetentionMS); err != nil {
			return o, err
		}
	}
	o.Rate, err = rateOf("", u.Rate, u.PerMS)
	if err != nil {
		return o, err
	}
	o.GroupRate, err = rateOf("group_", u.GroupRate, u.GroupPerMS)
	return o, err
}

// rateOf converts the fields rate and per_ms, whose names start with prefix. It
// returns nil if both are absent.
func rateOf(prefix string, count *int, perMS *int64) (*queue.Rate, error) {
	switch {
	case count == nil && perMS == nil:
		return nil, nil
	case count == nil:
		return nil, errorf("%srate and %sper_ms must be set together", prefix, prefix)
	case perMS == nil:
		return &queue.Rate{Count: *count}, nil
	}
	rate := &queue.Rate{Count: *count}
	return rate, SetDuration(&rate.Per, prefix+"per_ms", *perMS)
}

// A GroupStatus is the JSON form of queue.GroupStatus.
type GroupStatus struct {
	Name         string     `json:"name"`
	Pending      uint64     `json:"pending" doc:"ready, scheduled and blocked"`
	Ready        uint64     `json:"ready" doc:"pending and due, even if the group is paused or limited"`
	Processing   uint64     `json:"processing"`
	Paused       bool       `json:"paused"`
	PausedUntil  *time.Time `json:"paused_until,omitempty" doc:"when the pause ends by itself"`
	Limited      bool       `json:"limited" doc:"it is at its concurrency or rate limit"`
	LimitedUntil *time.Time `json:"limited_until,omitempty" doc:"when the rate allows a claim; absent at the concurrency limit"`
}

// GroupStatusOf converts a group's status to its JSON form.
func GroupStatusOf(g queue.GroupStatus) GroupStatus {
	return GroupStatus{g.Name, g.Pending, g.Ready, g.Processing, g.Paused, OrNull(g.PausedUntil), g.Limited, OrNull(g.LimitedUntil)}
}
