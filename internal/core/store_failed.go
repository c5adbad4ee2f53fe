package core

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/queue"
)

// The failed index is keyed by name. These methods first find the name of a
// message from its queue and ID.

// ShowFailed implements queue.Store.
func (s *Client) ShowFailed(ctx context.Context, ref queue.Ref) (queue.Entry, error) {
	out, err := s.Outcome(ctx, ref)
	if err != nil {
		return queue.Entry{}, err
	}
	found := queue.Entry{Generation: out.Ref.Generation, FailedName: out.FailedName, Namespace: out.Namespace}
	if found.FailedName == "" {
		found, err = s.scanFailed(ctx, ref)
		if err != nil {
			return queue.Entry{}, err
		}
	}
	e, err := s.LookupFailed(ctx, found.FailedName, queue.FailedFilter{Namespace: found.Namespace})
	if errors.Is(err, queue.ErrNotFailed) || err == nil && e.Generation != found.Generation {
		return queue.Entry{}, refNotFailed(ref) // it was reprocessed or purged meanwhile
	}
	return e, err
}

// scanFailed returns the latest failure that matches ref, without its payload.
func (s *Client) scanFailed(ctx context.Context, ref queue.Ref) (queue.Entry, error) {
	o := queue.ListOptions{State: queue.Failed, Limit: 1000}
	for {
		page, err := s.ListFinished(ctx, ref.Queue, o)
		if err != nil {
			return queue.Entry{}, err
		}
		for _, e := range page.Entries {
			if e.ID == ref.ID && (ref.Generation == "" || e.Generation == ref.Generation) {
				return e, nil
			}
		}
		if page.Next == "" {
			return queue.Entry{}, refNotFailed(ref)
		}
		o.After = page.Next
	}
}

func refNotFailed(ref queue.Ref) error {
	return fmt.Errorf("%s/%s: %w", ref.Queue, ref.ID, queue.ErrNotFailed)
}

// Reprocess implements queue.Store.
func (s *Client) Reprocess(ctx context.Context, ref queue.Ref) error {
	e, err := s.ShowFailed(ctx, ref)
	if err != nil {
		return err
	}
	o := queue.ReprocessOptions{Namespace: e.Namespace, Only: e.Failure(), Doubtful: true}
	_, err = s.change(ctx, queue.ReprocessChange{FailedName: e.FailedName, Options: o})
	return err
}

// Purge implements queue.Store.
func (s *Client) Purge(ctx context.Context, ref queue.Ref) error {
	e, err := s.ShowFailed(ctx, ref)
	if err != nil {
		return err
	}
	o := queue.PurgeOptions{Namespace: e.Namespace, Only: e.Failure()}
	_, err = s.change(ctx, queue.PurgeChange{FailedName: e.FailedName, Options: o})
	return err
}
