package ops

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// A FailureGroup is the failed messages whose errors have the same [Pattern].
type FailureGroup struct {
	ID          string // derived from the pattern, so it is the same in every process
	Pattern     string
	Count       int
	Queues      map[string]int // Count by queue
	Example     queue.Entry    // the latest failure
	First, Last time.Time
}

// FailureGroups reads all the failed messages that match f and returns their
// groups, largest first. confirmed is as in queue.Status.
func FailureGroups(ctx context.Context, s queue.Store, f Filter) (groups []*FailureGroup, confirmed bool, err error) {
	byID := map[string]*FailureGroup{}
	confirmed, err = eachFailed(ctx, s, f, func(e queue.Entry) {
		pattern := Pattern(e)
		id := groupID(pattern)
		g := byID[id]
		if g == nil {
			g = &FailureGroup{ID: id, Pattern: pattern, Queues: map[string]int{}, First: e.FailedAt}
			byID[id] = g
		}
		g.Count++
		g.Queues[e.Queue]++
		if e.FailedAt.Before(g.First) {
			g.First = e.FailedAt
		}
		if !e.FailedAt.Before(g.Last) {
			g.Last = e.FailedAt
			g.Example = e
		}
	})
	if err != nil {
		return nil, false, err
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *FailureGroup) int {
		return cmp.Or(b.Count-a.Count, cmp.Compare(a.Pattern, b.Pattern))
	}), confirmed, nil
}
