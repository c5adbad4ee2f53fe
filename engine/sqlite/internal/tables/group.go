package tables

import (
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
)

type groupRow struct {
	queue, name, window string
	priorityRank        int64 // makes the SQL indexes sort like core's
	core.Group
}

func newGroupRow(queueName, name string, g core.Group) *groupRow {
	return &groupRow{queueName, name, toJSON(g.Window), rules.MaxPriority - g.Priority, g}
}

func (r *groupRow) columns(list []column) []column {
	return append(list, []column{
		{"queue", &r.queue}, {"name", &r.name}, {"pending", &r.Pending}, {"ready", &r.Ready}, {"processing", &r.Processing},
		{"paused", &r.Paused}, {"paused_at", &r.Pause.At}, {"paused_until", &r.Pause.Until}, {"rate_window", &r.window},
		{"turn", &r.Turn}, {"priority_rank", &r.priorityRank}, {"held_until", &r.HeldUntil}, {"expires", &r.Expires},
		{"pauses_since", &r.Pauses.Since}, {"renewed_until", &r.Pauses.RenewedUntil},
	}...)
}

func (r *groupRow) key() string { return "group " + r.queue + " " + r.name }

func (r *groupRow) record(any) any {
	if !fromJSON(r.window, &r.Window) {
		return nil
	}
	r.Priority = rules.MaxPriority - r.priorityRank
	return r.Group
}
