package ops

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Find looks up an exact ID or failed name in the queues of st, without a scan.
// For each queue it returns the live generations, or else the one that ended
// last. It adds the messages that failed under that name, and those with a name
// generated from it in the namespaces that the queues use now.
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
			live, err := s.List(ctx, name, queue.ListOptions{State: queue.Live, ID: id})
			if err != nil {
				return nil, err
			}
			add(live.Entries...)
		}
	}
	if rules.CheckFailedName(id) != nil {
		return found, nil
	}
	named, err := s.List(ctx, "", queue.ListOptions{FailedName: id})
	if err != nil {
		return nil, err
	}
	add(named.Entries...)
	if !validID {
		return found, nil
	}
	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		// Within a namespace the cursor is a failed name. This is the first valid one
		// of the form ID~generation.
		p, err := s.List(ctx, "", queue.ListOptions{Namespace: &namespace, After: id + "~-"})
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

// Failure returns the failed message that ref selects, or queue.ErrNotFailed. A ref
// without a generation selects the latest failure.
func Failure(ctx context.Context, s queue.Store, ref queue.Ref) (queue.Entry, error) {
	e, err := s.Show(ctx, ref)
	switch {
	case err == nil && e.State == queue.Failed:
		return e, nil
	case err != nil && !errors.Is(err, queue.ErrNotFound):
		return e, err
	}
	// A newer generation can hide the failure from Show.
	o := queue.ListOptions{State: queue.Failed, ID: ref.ID, Limit: 1}
	for more := ref.Generation == ""; more; more = o.After != "" {
		p, err := s.List(ctx, ref.Queue, o)
		if err != nil {
			return queue.Entry{}, err
		}
		if len(p.Entries) > 0 {
			return p.Entries[0], nil
		}
		o.After = p.Next
	}
	return queue.Entry{}, fmt.Errorf("%s/%s: %w", ref.Queue, ref.ID, queue.ErrNotFailed)
}

// recentFailures is how many of a queue's newest failures Failures always reads.
const recentFailures = 100

// Failures returns the failed generations of an ID, newest first and without their
// payloads.
//
// No index has the failures of an ID, so it reads the newest failures of the queue
// and those that [Find] returns. It stops there if they have one failure of the ID,
// named after it, or if they have none and scanIfNone is false. It can then miss an
// older failure that was given another name. Otherwise it scans the queue's failures.
func Failures(ctx context.Context, s queue.Store, name, id string, scanIfNone bool) ([]queue.Entry, error) {
	if err := rules.CheckID(id); err != nil {
		return nil, err
	}
	p, err := s.List(ctx, name, queue.ListOptions{State: queue.Failed, Limit: recentFailures})
	if err != nil {
		return nil, err
	}
	failures := slices.DeleteFunc(p.Entries, func(e queue.Entry) bool { return e.ID != id })
	if p.Next == "" {
		return failures, nil
	}
	st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{name}})
	if err != nil {
		return nil, err
	}
	found, err := Find(ctx, s, st, id)
	if err != nil {
		return nil, err
	}
	known := map[string]queue.Outcome{} // by generation
	for _, e := range failures {
		known[e.Generation] = outcomeOf(e)
	}
	for _, out := range found {
		if out.Ref.ID == id && out.FailedName != "" {
			known[out.Ref.Generation] = out
		}
	}
	switch only := slices.Collect(maps.Values(known)); {
	case len(only) == 0 && !scanIfNone:
		return nil, nil
	case len(only) == 1 && only[0].FailedName == id:
		p, err := s.List(ctx, name, queue.ListOptions{ID: id, FailedName: id, Namespace: &only[0].Namespace})
		return p.Entries, err
	}
	return scanFailures(ctx, s, name, id)
}

func scanFailures(ctx context.Context, s queue.Store, name, id string) (failures []queue.Entry, err error) {
	o := queue.ListOptions{State: queue.Failed, ID: id}
	for {
		p, err := s.List(ctx, name, o)
		if err != nil {
			return nil, err
		}
		failures = append(failures, p.Entries...)
		if p.Next == "" {
			return failures, nil
		}
		o.After = p.Next
	}
}

// Named returns the message that has a failed name, without its payload, or
// queue.ErrNotFailed.
func Named(ctx context.Context, s queue.Store, namespace, name string) (queue.Entry, error) {
	if err := rules.CheckFailedName(name); err != nil {
		return queue.Entry{}, err
	}
	p, err := s.List(ctx, "", queue.ListOptions{FailedName: name, Namespace: &namespace})
	if err != nil {
		return queue.Entry{}, err
	}
	if len(p.Entries) == 0 {
		return queue.Entry{}, fmt.Errorf("%q: %w", name, queue.ErrNotFailed)
	}
	return p.Entries[0], nil
}

// Show returns the outcome of a generation and, if it is live, failed or retained,
// its entry with the payload. If the store knows neither, the outcome has the
// state Unknown and the error wraps queue.ErrNotFound.
func Show(ctx context.Context, s queue.Store, ref queue.Ref) (queue.Outcome, *queue.Entry, error) {
	e, err := s.Show(ctx, ref)
	if errors.Is(err, queue.ErrNotFound) {
		missing := err
		out, err := s.Outcome(ctx, ref)
		if err == nil && out.State == queue.Unknown {
			err = missing
		}
		return out, nil, err
	}
	if err != nil || e.State.Live() || e.State == queue.Failed {
		return outcomeOf(e), &e, err
	}
	out, err := s.Outcome(ctx, e.Ref()) // for the result or the reason
	if out.State == queue.Unknown {     // the retention has just ended
		out = outcomeOf(e)
	}
	return out, &e, err
}
