package ops

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A Target is one failure of one message. An [Action] does not touch a message
// that has failed again since, so it is always safe to repeat.
type Target struct {
	Queue, ID, Namespace, FailedName string

	// These accept a parent that has lost a child, and a doubtful message. Set them
	// only for a message that the user has named.
	WithoutChildren, AcceptDoubtful bool

	FromStart bool // passed to Reprocess

	doubtful bool
	failure  queue.Failure
	stage    int // higher for a parent than for its children
	seq      uint64
	parent   string // its generation
	follows  bool   // it was still failed when a descendant was about to be reprocessed
}

// Ref returns the generation that failed.
func (t Target) Ref() queue.Ref {
	return queue.Ref{Queue: t.Queue, ID: t.ID, Generation: t.failure.Generation}
}

// Protected reports whether [Action.Step] leaves t alone because it is doubtful:
// reprocessing it may repeat finished work, and purging it may lose unfinished work.
func (t Target) Protected() bool { return t.doubtful && !t.AcceptDoubtful }

// Select returns targets for all the failed messages that match f.
func Select(ctx context.Context, s queue.Store, f Filter) ([]Target, error) {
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
			stage = rules.MaxFlowDepth
			for g := e.Parent.Generation; g != "" && stage > 1; g = parents[g] {
				stage--
			}
		}
		targets[i] = Target{
			Queue: e.Queue, ID: e.ID, Namespace: e.Namespace, FailedName: e.FailedName,
			failure: e.Failure(), stage: stage, seq: e.Seq, parent: e.Parent.Generation, doubtful: e.Doubtful,
		}
	}
	return targets
}

// An Action is what to do with failed messages.
type Action int

// The actions, which match the store's methods.
const (
	Reprocess Action = iota
	Purge
)

// Change returns the change that applies a to t.
func (a Action) Change(t Target) queue.Change {
	if a == Purge {
		return queue.PurgeChange{Ref: t.Ref(), Options: queue.PurgeOptions{Only: t.failure}}
	}
	o := queue.ReprocessOptions{Only: t.failure, WithoutChildren: t.WithoutChildren, FromStart: t.FromStart, Doubtful: t.AcceptDoubtful}
	return queue.ReprocessChange{Ref: t.Ref(), Options: o}
}

// refusals are the errors that concern one message and not the whole store.
var refusals = []error{queue.ErrNotFailed, queue.ErrInFlight, queue.ErrWaiting, queue.ErrChildLost, queue.ErrDuplicate}

// Step applies a to as many as 1,000 targets, in one commit unless some are refused.
// Children go before their parents, and older messages before newer ones, so that a
// running worker gets the messages of a key in order. Step reports each target that
// is done (with nil) or refused. It returns the others, also with an error.
func (a Action) Step(ctx context.Context, s queue.Store, targets []Target, report func(Target, error)) ([]Target, error) {
	targets = slices.DeleteFunc(targets, func(t Target) bool {
		if t.Protected() {
			report(t, queue.ErrDoubtful)
		}
		return t.Protected()
	})
	slices.SortStableFunc(targets, func(a, b Target) int { return cmp.Or(a.stage-b.stage, cmp.Compare(a.seq, b.seq)) })
	later := max(0, len(targets)-batchSize)
	if a == Reprocess {
		if err := markParents(ctx, s, targets, len(targets)-later); err != nil {
			return targets, err
		}
	}
	for n := batchSize; len(targets) > later; {
		n = min(n, len(targets)-later)
		changes := make([]queue.Change, n)
		for i := range changes {
			changes[i] = a.Change(targets[i])
		}
		_, err := s.Update(ctx, changes...)
		_, err = Resolve(ctx, s, err)
		refused, ok := errors.AsType[*queue.UpdateError](err)
		switch {
		case err == nil:
			for _, t := range targets[:n] {
				report(t, nil)
			}
			targets = targets[n:]
			n = 2 * n
		case errors.Is(err, queue.ErrUncertain):
			return targets, err
		case ok && refused.Index > 0: // commit the changes before it
			n = refused.Index
		case n > 1 && (errors.Is(err, queue.ErrTooLarge) || errors.Is(err, queue.ErrFull)):
			n /= 2
		case !ok:
			return targets, err
		case slices.ContainsFunc(refusals, func(e error) bool { return errors.Is(err, e) }):
			report(targets[0], a.refusal(ctx, s, targets[0], refused.Err))
			targets = targets[1:]
			n = n/2 + 1
		default:
			return targets, refused.Err
		}
	}
	return targets, nil
}

// markParents sets follows on the ancestors of the first n targets. Afterwards, a
// parent that came back and was completed would look the same as a purged one.
func markParents(ctx context.Context, s queue.Store, targets []Target, n int) error {
	parents := map[string]*Target{}
	for i, t := range targets {
		if t.stage > 0 && !t.follows {
			parents[t.failure.Generation] = &targets[i]
		}
	}
	for _, t := range targets[:n] {
		for p := parents[t.parent]; p != nil; p = parents[p.parent] {
			delete(parents, p.failure.Generation)
			out, err := s.Outcome(ctx, p.Ref())
			if err != nil {
				return err
			}
			p.follows = out.FailedName != ""
		}
	}
	return nil
}

// refusal returns err, or nil for a parent that came back with its last failed child.
func (a Action) refusal(ctx context.Context, s queue.Store, t Target, err error) error {
	if a == Reprocess && t.stage > 0 && errors.Is(err, queue.ErrNotFailed) {
		out, err := s.Outcome(ctx, t.Ref())
		if err != nil || out.State.Live() || t.follows && out.State != queue.Failed {
			return err
		}
	}
	return err
}
