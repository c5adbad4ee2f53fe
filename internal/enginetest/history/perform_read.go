package history

import (
	"context"
	"fmt"

	"example.com/holdfast/queue"
)

// read performs a read-only step.
func read(ctx context.Context, s queue.Store, st Step) (a Result, err error) {
	var entries []queue.Entry
	switch st.Op {
	case Status:
		var status queue.Status
		status, err = s.Status(ctx, queue.StatusOptions{Queues: st.Queues})
		if err == nil && !status.Confirmed {
			err = fmt.Errorf("unconfirmed status: %+v", status)
		}
		a.Revision, a.Gauges, a.Complete = status.Revision, status.Queues, status.Complete()
	case Cursor:
		a.Cursor, err = s.Cursor(ctx, st.Queue)
	case List:
		var page queue.Page
		page, err = s.List(ctx, st.Queue, queue.ListOptions{State: st.State, Key: st.Key, Limit: queue.MaxClaim})
		a.Revision, entries = page.Revision, page.Entries
	case ListFailed:
		var page queue.Page
		page, err = s.ListFailed(ctx, queue.FailedFilter{Namespace: st.Space, Queue: st.Queue}, queue.ListOptions{Limit: queue.MaxClaim})
		a.Revision, entries = page.Revision, page.Entries
	case Peek:
		entries, err = s.Peek(ctx, st.Queue, st.N)
	case Show:
		entries, err = s.Show(ctx, st.Queue, st.IDs[0])
	default:
		err = fmt.Errorf("unknown step %q", st.Op)
	}
	for _, e := range entries {
		listed, invalid := entry(e)
		if invalid != nil {
			return a, invalid
		}
		a.Entries = append(a.Entries, listed)
	}
	return a, err
}

func entry(e queue.Entry) (Entry, error) {
	s := Entry{
		Queue: e.Queue, ID: e.ID, Gen: e.Generation, State: e.State, Key: e.Key,
		EnqueuedAt: millis(e.EnqueuedAt), NotBefore: millis(e.NotBefore),
		Attempts: e.Attempts, Uncounted: e.Uncounted, Expiries: e.Expiries, LastError: e.LastError,
		Returned: e.Returned, Fence: e.Fence, Deadline: millis(e.Deadline), Overdue: e.Overdue,
		Failed: e.FailedName, Space: e.Namespace, FailedAt: millis(e.FailedAt),
	}
	if e.State == queue.Processing {
		s.Receipt = e.Receipt.String()
	}
	var err error
	if e.Payload != nil {
		s.Version, err = versionOf(e.ID, e.Payload)
	}
	return s, err
}
