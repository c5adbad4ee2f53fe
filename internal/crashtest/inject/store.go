package inject

import (
	"context"
	"errors"
	"slices"

	"example.com/holdfast/queue"
)

// A StoreFault is one way in which a store misbehaves. The zero value injects
// nothing.
type StoreFault string

const (
	// AcceptStaleReceipt makes Ack report success for a stale receipt.
	AcceptStaleReceipt StoreFault = "stale receipt accepted"
	// LoseMessage makes Enqueue discard the queue's pending messages.
	LoseMessage StoreFault = "accepted message lost"
	// DeliverTwice makes Claim leave its messages available to the next Claim.
	DeliverTwice StoreFault = "message delivered twice"
	// SplitUpdate makes Update commit each change separately.
	SplitUpdate StoreFault = "update not atomic"
)

// Wrap returns inner with the fault injected.
func (f StoreFault) Wrap(inner queue.Store) queue.Store {
	if slices.Contains(FeatureFaults, f) {
		return featureStore{inner, f}
	}
	return store{inner, f}
}

type store struct {
	queue.Store
	fault StoreFault
}

func (s store) Ack(ctx context.Context, r queue.Receipt) error {
	err := s.Store.Ack(ctx, r)
	if s.fault == AcceptStaleReceipt && errors.Is(err, queue.ErrStale) {
		return nil
	}
	return err
}

func (s store) Enqueue(ctx context.Context, name string, m queue.Message) (queue.Enqueued, error) {
	out, err := s.Store.Enqueue(ctx, name, m)
	if s.fault == LoseMessage && err == nil {
		_, err = s.Clear(ctx, name, queue.ClearOptions{})
	}
	return out, err
}

func (s store) Claim(ctx context.Context, name string, o queue.ClaimOptions) (queue.Claimed, error) {
	out, err := s.Store.Claim(ctx, name, o)
	if s.fault == DeliverTwice {
		for _, d := range out.Deliveries {
			// A concurrent call may have ended the claim already.
			_ = s.Release(ctx, d.Receipt, queue.ReleaseOptions{})
		}
	}
	return out, err
}

func (s store) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	if s.fault != SplitUpdate {
		return s.Store.Update(ctx, changes...)
	}
	var all []queue.Applied
	for i, c := range changes {
		out, err := s.Store.Update(ctx, c)
		if err != nil {
			return nil, &queue.UpdateError{Index: i, Err: errors.Unwrap(err)}
		}
		all = append(all, out...)
	}
	return all, nil
}
