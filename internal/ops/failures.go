package ops

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// An ErrorPattern describes the failed messages whose errors have the same [Pattern].
type ErrorPattern struct {
	ID          string // derived from the pattern, so it is the same in every process
	Pattern     string
	Count       int
	Queues      map[string]int // Count by queue
	Example     queue.Entry    // the latest failure
	First, Last time.Time
}

// ErrorPatterns reads all the failed messages that match f and returns their
// patterns, most frequent first. confirmed is as in queue.Status.
func ErrorPatterns(ctx context.Context, s queue.Store, f Filter) (patterns []*ErrorPattern, confirmed bool, err error) {
	byID := map[string]*ErrorPattern{}
	confirmed, err = eachFailed(ctx, s, f, func(e queue.Entry) {
		pattern := Pattern(e)
		id := patternID(pattern)
		p := byID[id]
		if p == nil {
			p = &ErrorPattern{ID: id, Pattern: pattern, Queues: map[string]int{}, First: e.FailedAt}
			byID[id] = p
		}
		p.Count++
		p.Queues[e.Queue]++
		if e.FailedAt.Before(p.First) {
			p.First = e.FailedAt
		}
		if !e.FailedAt.Before(p.Last) {
			p.Last = e.FailedAt
			p.Example = e
		}
	})
	if err != nil {
		return nil, false, err
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *ErrorPattern) int {
		return cmp.Or(b.Count-a.Count, cmp.Compare(a.Pattern, b.Pattern))
	}), confirmed, nil
}
