package wire

import (
	"time"

	"example.com/holdfast/internal/ops"
)

// A Group is the JSON form of ops.FailureGroup.
type Group struct {
	ID      string         `json:"id" doc:"pass as group to list or select these messages"`
	Pattern string         `json:"pattern" doc:"the error, with placeholders for the parts that vary"`
	Count   int            `json:"count"`
	Queues  map[string]int `json:"queues" doc:"the count for each queue"`
	Example Entry          `json:"example" doc:"the latest failure"`
	First   time.Time      `json:"first_failed_at"`
	Last    time.Time      `json:"last_failed_at"`
}

// GroupOf converts a group to its JSON form.
func GroupOf(g *ops.FailureGroup) Group {
	return Group{g.ID, g.Pattern, g.Count, g.Queues, EntryOf(g.Example), g.First.UTC(), g.Last.UTC()}
}
