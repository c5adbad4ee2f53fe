package triage

import (
	"context"
	"errors"
	"slices"
	"sync"

	"example.com/holdfast/internal/uncertain"
	"example.com/holdfast/queue"
)

// A Store is a store that can resolve uncertain commits.
type Store interface {
	queue.Store
	queue.Resolver
}

// A Target is one failure of one message. An [Action] does not touch a message
// that has failed again since, so it is always safe to repeat.
type Target struct {
	Queue, ID, Namespace, FailedName string

	// Stage puts the children of a flow before their parents: finish the targets
	// of one stage before starting those of a higher one.
	Stage int

	failure queue.Failure
}

// Select returns targets for all the failed messages that match f.
func Select(ctx context.Context, s queue.Inspector, f Filter) ([]Target, error) {
	var entries []queue.Entry
	if _, err := eachFailed(ctx, s, f, func(e queue.Entry) { entries = append(entries, e) }); err != nil {
		return nil, err
	}
	return Targets(entries), nil
}

// Targets returns a target for each of the failed messages.
func Targets(entries []queue.Entry) []Target {
	parents := map[string]string{} // by generation
	for _, e := range entries {
		parents[e.Generation] = e.Parent.Generation
	}
	targets := make([]Target, len(entries))
	for i, e := range entries {
		stage := 0
		if e.Children > 0 {
			stage = queue.MaxFlowDepth
			for g := e.Parent.Generation; g != "" && stage > 1; g = parents[g] {
				stage--
			}
		}
		targets[i] = Target{e.Queue, e.ID, e.Namespace, e.FailedName, stage, e.Failure()}
	}
	return targets
}

// An Action is [Reprocess] or [Purge]. It resolves an uncertain commit if it can.
type Action func(context.Context, Store, Target) error

// Reprocess returns t to its queue.
func Reprocess(ctx context.Context, s Store, t Target) error {
	_, err := uncertain.Resolve(ctx, s, s.Reprocess(ctx, t.FailedName, queue.ReprocessOptions{Namespace: t.Namespace, Only: t.failure}))
	if t.Stage > 0 && errors.Is(err, queue.ErrNotFailed) {
		// A parent returns together with its last failed child.
		out, err := s.Outcome(ctx, queue.Ref{Queue: t.Queue, ID: t.ID, Generation: t.failure.Generation})
		if err != nil || out.State != queue.Failed {
			return err
		}
	}
	return err
}

// Purge deletes t.
func Purge(ctx context.Context, s Store, t Target) error {
	_, err := uncertain.Resolve(ctx, s, s.Purge(ctx, t.FailedName, queue.PurgeOptions{Namespace: t.Namespace, Only: t.failure}))
	return err
}

// refusals are the errors that concern one message and not the whole store.
var refusals = []error{queue.ErrNotFailed, queue.ErrInFlight, queue.ErrWaiting, queue.ErrDuplicate}

// Step applies a to as many as 1,000 targets of the lowest stage. The calls run
// concurrently, so they share commits. Step reports each target that is done (with
// nil) or refused, and returns the others, also if the store fails.
func (a Action) Step(ctx context.Context, s Store, targets []Target, report func(Target, error)) (rest []Target, err error) {
	slices.SortStableFunc(targets, func(a, b Target) int { return a.Stage - b.Stage })
	n := min(len(targets), batchSize)
	for n > 0 && targets[n-1].Stage > targets[0].Stage {
		n--
	}
	results := make([]error, n)
	var calls sync.WaitGroup
	for i := range results {
		calls.Go(func() { results[i] = a(ctx, s, targets[i]) })
	}
	calls.Wait()
	for i, result := range results {
		unknown := errors.Is(result, queue.ErrUncertain)
		if result == nil || !unknown && slices.ContainsFunc(refusals, func(e error) bool { return errors.Is(result, e) }) {
			report(targets[i], result)
		} else if rest = append(rest, targets[i]); err == nil || unknown {
			err = result
		}
	}
	return append(rest, targets[n:]...), err
}
