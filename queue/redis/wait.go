package redis

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// Each commit publishes the names of the queues that it changed, separated by
// spaces. Each name follows one of these marks.
const (
	hasWork = "+" // the queue has a ready or scheduled message
	noWork  = "="
)

// concerns returns a filter for the notifications about the named queues, or
// about any, that have one of the marks.
func concerns(names []string, marks string) func(string) bool {
	names = slices.Sorted(slices.Values(names))
	return func(message string) bool {
		for event := range strings.FieldsSeq(message) {
			if _, named := slices.BinarySearch(names, event[1:]); (named || len(names) == 0) && strings.Contains(marks, event[:1]) {
				return true
			}
		}
		return false
	}
}

// Wait implements queue.Store. It returns a snapshot only when the required
// replicas have it.
func (s *Store) Wait(ctx context.Context, o queue.WaitOptions) (queue.Status, error) {
	if err := cmp.Or(o.Check(), checkQueues(o.Queues)); err != nil {
		return queue.Status{}, err
	}
	marks := noWork
	if o.Message != "" || o.IgnoreScheduled {
		marks += hasWork
	}
	var last scanStep
	err := s.r.conn.Wait(ctx, concerns(o.Queues, marks), func() (done bool, _ time.Duration, err error) {
		// Read the other queues only when the one that was busy is complete.
		if last.Found != "" {
			one := o
			one.Queues = []string{last.Found}
			last, err = s.r.scan(ctx, "complete", one, false)
		}
		for err == nil && last.Found == "" && !done {
			last, err = s.r.scan(ctx, "complete", o, true)
			// An ignored message may have come due between two steps.
			done = last.Found == "" && (last.Next == 0 || last.Next > last.Now)
		}
		return done, 0, err
	})
	if err != nil {
		return queue.Status{}, err
	}
	return last.Status, nil
}

// WaitDue implements queue.Store.
func (s *Store) WaitDue(ctx context.Context, queues ...string) error {
	if err := checkQueues(queues); err != nil {
		return err
	}
	return s.r.conn.Wait(ctx, concerns(queues, hasWork), func() (done bool, again time.Duration, _ error) {
		all, err := s.r.scan(ctx, "due", queues, false)
		if all.Next != 0 {
			again = max(time.UnixMilli(all.Next).Sub(time.UnixMilli(all.Now)), time.Millisecond)
		}
		return all.Found != "", again, err
	})
}
