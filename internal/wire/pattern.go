package wire

import (
	"time"

	"example.com/holdfast/internal/ops"
)

// An ErrorPattern is the JSON form of ops.ErrorPattern.
type ErrorPattern struct {
	ID      string         `json:"id" doc:"pass as pattern to list or select these messages"`
	Pattern string         `json:"pattern" doc:"the error, with placeholders for the parts that vary"`
	Count   int            `json:"count"`
	Queues  map[string]int `json:"queues" doc:"the count for each queue"`
	Example Entry          `json:"example" doc:"the latest failure"`
	First   time.Time      `json:"first_failed_at"`
	Last    time.Time      `json:"last_failed_at"`
}

// ErrorPatternOf converts a pattern to its JSON form.
func ErrorPatternOf(p *ops.ErrorPattern) ErrorPattern {
	return ErrorPattern{p.ID, p.Pattern, p.Count, p.Queues, EntryOf(p.Example), p.First.UTC(), p.Last.UTC()}
}
