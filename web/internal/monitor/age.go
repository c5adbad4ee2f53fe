package monitor

import (
	"context"
	"time"

	"example.com/holdfast/queue"
)

var readyAgeDesc = NewDesc("holdfast_queue_oldest_ready_age_seconds",
	"How long the longest-waiting ready message has been due; 0 if none is ready.", "queue")

// maxAgeScan limits the ready messages that a scrape examines in one queue.
const maxAgeScan = 1000

// readyAges returns a sample for each queue that can be read. An unreadable
// queue has none, because 0 would claim that nothing waits.
func (m *Monitor) readyAges(ctx context.Context, st queue.Status) []Sample {
	var all []Sample
	for _, name := range reportedQueues(st) {
		var age time.Duration
		if st.Queues[name].Ready > 0 {
			var err error
			age, err = m.readyAge(ctx, name)
			if err != nil {
				continue
			}
		}
		all = append(all, Sample{Desc: readyAgeDesc, Labels: []string{name}, Value: age.Seconds()})
	}
	return all
}

// readyAge measures from the time at which a message was enqueued or, if later,
// came due. Listings are in enqueue order, so the first message that was never
// delayed ends the search. That is usually the first of all.
func (m *Monitor) readyAge(ctx context.Context, name string) (time.Duration, error) {
	var longest time.Duration
	o := queue.ListOptions{State: queue.Ready, Limit: 1}
	for seen := 0; seen < maxAgeScan; {
		page, err := m.reader.List(ctx, name, o)
		if err != nil {
			return 0, err
		}
		for _, e := range page.Entries {
			if !e.NotBefore.After(e.EnqueuedAt) {
				return max(longest, time.Since(e.EnqueuedAt)), nil
			}
			longest = max(longest, time.Since(e.NotBefore))
		}
		if page.Next == "" {
			break
		}
		seen += len(page.Entries)
		o.After = page.Next
		o.Limit = maxAgeScan - seen
	}
	return longest, nil
}
