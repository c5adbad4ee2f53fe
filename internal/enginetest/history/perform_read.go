package history

import (
	"cmp"
	"context"
	"fmt"

	"example.com/holdfast/internal/rules"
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
		a.Revision = status.Revision
		a.Gauges = status.Queues
		a.Complete = status.Complete()
	case Cursor:
		a.Cursor, err = s.Cursor(ctx, st.Queue)
	case List:
		var page queue.Page
		page, err = s.List(ctx, st.Queue, queue.ListOptions{State: cmp.Or(st.State, queue.Live), Key: st.Key, Limit: rules.MaxClaim})
		a.Revision = page.Revision
		entries = page.Entries
	case ListFailed:
		var page queue.Page
		page, err = s.List(ctx, st.Queue, queue.ListOptions{Namespace: new(st.Space), Limit: rules.MaxClaim})
		a.Revision = page.Revision
		entries = page.Entries
	case ListFinished:
		var page queue.Page
		page, err = s.List(ctx, st.Queue, queue.ListOptions{State: cmp.Or(st.State, queue.Finished), Limit: rules.MaxClaim})
		a.Revision = page.Revision
		entries = page.Entries
	case Show:
		var e queue.Entry
		e, err = s.Show(ctx, refOf(st))
		if err == nil {
			entries = append(entries, e)
		}
	case Peek:
		entries, err = s.Peek(ctx, st.Queue, st.N)
	case Outcome:
		var o queue.Outcome
		o, err = s.Outcome(ctx, refOf(st))
		a.Outcomes = fates(o)
	case Children:
		var children []queue.Outcome
		children, err = s.Children(ctx, refOf(st))
		a.Outcomes = fates(children...)
	case ListGroups:
		var page queue.GroupPage
		page, err = s.ListGroups(ctx, st.Queue, queue.ListGroupsOptions{})
		for _, g := range page.Groups {
			if g.Pending+g.Processing > 0 || g.Paused {
				a.Groups = append(a.Groups, Group{g.Name, g.Pending, g.Ready, g.Processing, g.Paused, g.Limited})
			}
		}
	case ListPeriodic:
		a.Periodic, err = listPeriodic(ctx, s, st.Queue)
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
		Queue: e.Queue, ID: e.ID, Gen: e.Generation, State: e.State, Key: e.Key, Group: e.Group,
		EnqueuedAt: millis(e.EnqueuedAt), NotBefore: millis(e.NotBefore), NotAfter: millis(e.NotAfter),
		Attempts: e.Attempts, Uncounted: e.Uncounted, Expiries: e.Expiries, Error: errorText(e.Error),
		Returned: string(e.Returned), Fence: e.Fence, Deadline: millis(e.Deadline), Overdue: e.Overdue,
		Failed: e.FailedName, Space: e.Namespace, EndedAt: millis(e.EndedAt),
		Priority: e.Priority, Cancelling: e.Cancelling,
		Children: e.Children, LiveChildren: e.LiveChildren, LostChild: e.LostChild,
	}
	for _, a := range e.History {
		s.History = append(s.History, Attempt{a.Number, millis(a.StartedAt), a.Duration.Milliseconds(), string(a.Ended), a.Delayed, a.Error})
	}
	if e.Parent.ID != "" {
		s.Parent = e.Parent.Queue + " " + e.Parent.ID
	}
	if e.State == queue.Processing {
		s.Receipt = e.Receipt.String()
	}
	var err error
	if e.Payload != nil {
		s.Content, err = contentOf(e.ID, e.Payload, e.Checkpoint)
	}
	return s, err
}

func fates(outcomes ...queue.Outcome) (out []Fate) {
	for _, o := range outcomes {
		out = append(out, Fate{
			Ref: o.Ref, State: o.State, Result: string(o.Result), Error: errorText(o.Error),
			Failed: o.FailedName, Space: o.Namespace, EndedAt: millis(o.EndedAt),
		})
	}
	return out
}

func listPeriodic(ctx context.Context, s queue.Store, name string) (out []Periodic, _ error) {
	list, err := s.ListPeriodic(ctx, name)
	for _, p := range list {
		listed := Schedule{
			Name: p.Name, Every: p.Every, SkipMissed: p.SkipMissed, KeepAll: p.KeepAll,
			ID: p.Message.ID, Key: p.Message.Key, Priority: p.Message.Priority, TTL: p.Message.TTL,
		}
		if p.Cron != "" {
			if _, err := fmt.Sscanf(p.Cron, cronFormat, &listed.Minutes); err != nil {
				return nil, fmt.Errorf("cron expression %q: %w", p.Cron, err)
			}
		}
		out = append(out, Periodic{listed, millis(p.Next), p.Skipped, millis(p.LastRun), p.LastOutcome.Ref.ID, p.LastOutcome.State})
	}
	return out, err
}
