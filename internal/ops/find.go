package ops

import (
	"context"
	"errors"
	"maps"
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Find looks up an exact ID or failed name in the queues of st, without a scan.
// For each queue it returns the live generations, or else the one that ended
// last. It adds the messages that failed under that name, or a name generated
// from it, in the namespaces that the queues use now.
func Find(ctx context.Context, s queue.Store, st queue.Status, id string) (found []queue.Outcome, err error) {
	add := func(entries ...queue.Entry) {
		for _, e := range entries {
			_, wanted := st.Queues[e.Queue]
			if wanted && !slices.ContainsFunc(found, func(o queue.Outcome) bool { return o.Ref == e.Ref() }) {
				found = append(found, outcomeOf(e))
			}
		}
	}
	validID := rules.CheckID(id) == nil // a failed name need not be a valid ID
	namespaces := map[string]bool{"": true}
	for _, name := range slices.Sorted(maps.Keys(st.Queues)) {
		namespaces[st.Queues[name].FailedNamespace] = true
		if !validID {
			continue
		}
		out, err := s.Outcome(ctx, queue.Ref{Queue: name, ID: id})
		if err != nil {
			return nil, err
		}
		if out.State != queue.Unknown {
			found = append(found, out)
		}
		if out.State.Live() {
			live, err := s.Show(ctx, name, id)
			if err != nil && !errors.Is(err, queue.ErrNotFound) {
				return nil, err
			}
			add(live...)
		}
	}
	if rules.CheckFailedName(id) != nil {
		return found, nil
	}
	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		in := queue.FailedFilter{Namespace: namespace}
		if e, err := s.LookupFailed(ctx, id, in); err == nil {
			add(e)
		} else if !errors.Is(err, queue.ErrNotFailed) {
			return nil, err
		}
		if !validID {
			continue
		}
		// Within a namespace the cursor is a failed name. This is the first valid one
		// of the form ID~generation.
		p, err := s.ListFailed(ctx, in, queue.ListOptions{After: id + "~-"})
		if err != nil {
			return nil, err
		}
		add(slices.DeleteFunc(p.Entries, func(e queue.Entry) bool { return e.ID != id })...)
	}
	return found, nil
}

func outcomeOf(e queue.Entry) queue.Outcome {
	out := queue.Outcome{Ref: e.Ref(), State: e.State, Progress: e.Progress, FailedName: e.FailedName, Namespace: e.Namespace, EndedAt: e.EndedAt}
	if e.State == queue.Failed {
		out.Error = e.Error
	}
	return out
}

// Show returns the outcome of a generation and, if it is live, failed or retained,
// its entry with the payload.
func Show(ctx context.Context, s queue.Store, ref queue.Ref) (queue.Outcome, *queue.Entry, error) {
	for { // until the message stays in place between the two reads
		out, err := s.Outcome(ctx, ref)
		entries := make([]queue.Entry, 1)
		switch {
		case err == nil && out.State.Live():
			entries, err = s.Show(ctx, ref.Queue, ref.ID)
		case err == nil && out.FailedName != "":
			entries[0], err = s.LookupFailed(ctx, out.FailedName, queue.FailedFilter{Namespace: out.Namespace})
		case err == nil && out.State != queue.Unknown && out.State != queue.Failed:
			e, err := s.ShowFinished(ctx, out.Ref)
			if errors.Is(err, queue.ErrNotFound) { // its retention is over, or a removal has not reached it
				return out, nil, nil
			}
			return out, &e, err
		default:
			return out, nil, err
		}
		if err != nil && !errors.Is(err, queue.ErrNotFound) && !errors.Is(err, queue.ErrNotFailed) {
			return out, nil, err
		}
		for _, e := range entries {
			if e.Ref() == out.Ref {
				return outcomeOf(e), &e, nil
			}
		}
	}
}
