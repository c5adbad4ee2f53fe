package inject

import (
	"context"
	"errors"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Faults in the optional features of a store.
const (
	// IgnoreLostChild makes Reprocess run a parent whose required child is lost.
	IgnoreLostChild StoreFault = "lost child ignored"
	// SpareDescendants makes Cancel leave a parent's descendants to the next Reap.
	SpareDescendants StoreFault = "descendants not cancelled"
	// IgnoreUniqueKey makes Enqueue accept a message whose unique key is held.
	IgnoreUniqueKey StoreFault = "unique key ignored"
	// IgnorePriority makes Claim take an older message with a lower priority.
	IgnorePriority StoreFault = "priority ignored"
	// ExceedConcurrency makes Claim go beyond a queue's concurrency limit.
	ExceedConcurrency StoreFault = "concurrency limit exceeded"
	// ExceedRate makes Claim go beyond a queue's rate limit.
	ExceedRate StoreFault = "rate limit exceeded"
	// RestartSchedule makes SetPeriodic move the next tick of an unchanged timing.
	RestartSchedule StoreFault = "schedule restarted"
	// DropResult makes an ack store no result.
	DropResult StoreFault = "result dropped"
)

// FeatureFaults lists the faults in optional features.
var FeatureFaults = []StoreFault{
	IgnoreLostChild, SpareDescendants, IgnoreUniqueKey, IgnorePriority,
	ExceedConcurrency, ExceedRate, RestartSchedule, DropResult,
}

// featureStore injects the faults of FeatureFaults.
type featureStore struct {
	queue.Store
	fault StoreFault
}

func (s featureStore) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	if len(changes) == 1 && s.fault == IgnoreLostChild {
		if c, ok := changes[0].(queue.ReprocessChange); ok {
			c.Options.WithoutChildren = true
			changes = []queue.Change{c}
		}
	}
	if len(changes) == 1 && s.fault == DropResult {
		if c, ok := changes[0].(queue.AckChange); ok {
			changes = []queue.Change{queue.AckChange{Receipt: c.Receipt}}
		}
	}
	return s.Store.Update(ctx, changes...)
}

func (s featureStore) Cancel(ctx context.Context, ref queue.Ref) (bool, error) {
	if s.fault != SpareDescendants {
		return s.Store.Cancel(ctx, ref)
	}
	out, err := s.Update(ctx, queue.CancelChange{Ref: ref})
	if err != nil {
		return false, errors.Unwrap(err)
	}
	return out[0].Cancelling, nil
}

func (s featureStore) Enqueue(ctx context.Context, name string, m queue.Message) (queue.Enqueued, error) {
	out, err := s.Store.Enqueue(ctx, name, m)
	if s.fault == IgnoreUniqueKey && errors.Is(err, queue.ErrDuplicate) {
		m.Unique = ""
		m.UniqueFor = 0
		return s.Store.Enqueue(ctx, name, m)
	}
	return out, err
}

func (s featureStore) SetPeriodic(ctx context.Context, p queue.Periodic) (time.Time, error) {
	if s.fault == RestartSchedule {
		_ = s.DeletePeriodic(ctx, p.Queue, p.Name) // it may not exist
	}
	return s.Store.SetPeriodic(ctx, p)
}

func (s featureStore) Claim(ctx context.Context, name string, o queue.ClaimOptions) (queue.Claimed, error) {
	if id := s.wrongClaim(ctx, name); id != "" && o.Max <= 1 {
		d, err := s.Load(ctx, name, id, queue.LoadOptions{Lease: o.Lease, WithoutHolder: o.WithoutHolder})
		if err == nil { // a concurrent call may have taken it
			return queue.Claimed{Deliveries: []queue.Delivery{d}}, nil
		}
	}
	return s.Store.Claim(ctx, name, o)
}

// wrongClaim returns the ID of the message that the fault makes Claim take, or ""
// if the fault does not apply to the queue as it is.
func (s featureStore) wrongClaim(ctx context.Context, name string) string {
	ready, _ := s.Peek(ctx, name, rules.MaxClaim) // Claim reports the errors
	status, _ := s.Status(ctx, queue.StatusOptions{Queues: []string{name}})
	switch limits := status.Queues[name].Settings; {
	case len(ready) == 0:
	case s.fault == ExceedConcurrency && limits.Concurrency > 0 && limits.Rate.Count == 0,
		s.fault == ExceedRate && limits.Rate.Count > 0 && limits.Concurrency == 0:
		return ready[0].ID
	case s.fault == IgnorePriority && limits.Concurrency == 0 && limits.Rate.Count == 0:
		for _, e := range ready {
			if e.Seq < ready[0].Seq {
				return e.ID
			}
		}
	}
	return ""
}
