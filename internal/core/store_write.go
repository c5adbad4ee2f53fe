package core

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// Enqueue implements queue.Store.
func (s *Client) Enqueue(ctx context.Context, name string, m queue.Message) (queue.Enqueued, error) {
	c := queue.EnqueueChange{Queue: name, Message: m}
	return changeResult(ctx, s, c, func(out queue.Applied) queue.Enqueued { return out.Enqueued })
}

// Ack implements queue.Store.
func (s *Client) Ack(ctx context.Context, r queue.Receipt) error {
	_, err := s.change(ctx, queue.AckChange{Receipt: r})
	return err
}

// Release implements queue.Store.
func (s *Client) Release(ctx context.Context, r queue.Receipt, o queue.ReleaseOptions) error {
	_, err := s.change(ctx, queue.ReleaseChange{Receipt: r, Options: o})
	return err
}

// Retry implements queue.Store.
func (s *Client) Retry(ctx context.Context, r queue.Receipt, o queue.RetryOptions) (queue.Returned, error) {
	c := queue.RetryChange{Receipt: r, Options: o}
	return changeResult(ctx, s, c, func(out queue.Applied) queue.Returned { return out.Returned })
}

// Extend implements queue.Store.
func (s *Client) Extend(ctx context.Context, r queue.Receipt, lease time.Duration) (time.Time, error) {
	c := queue.ExtendChange{Receipt: r, Lease: lease}
	return changeResult(ctx, s, c, func(out queue.Applied) time.Time { return out.Deadline })
}

// Fail implements queue.Store.
func (s *Client) Fail(ctx context.Context, r queue.Receipt, o queue.FailOptions) (string, error) {
	c := queue.FailChange{Receipt: r, Options: o}
	return changeResult(ctx, s, c, func(out queue.Applied) string { return out.Failed })
}

// SaveCheckpoint implements queue.Store.
func (s *Client) SaveCheckpoint(ctx context.Context, r queue.Receipt, checkpoint []byte) error {
	_, err := s.change(ctx, queue.CheckpointChange{Receipt: r, Checkpoint: checkpoint})
	return err
}

// EnqueueBatch implements queue.Store.
func (s *Client) EnqueueBatch(ctx context.Context, name string, messages []queue.Message) ([]queue.Enqueued, error) {
	if err := rules.CheckQueue(name); err != nil || len(messages) == 0 {
		return nil, err
	}
	op := &Op{Kind: Enqueue}
	prepared := make([]queue.Message, len(messages))
	err := eachOfBatch(len(messages), func(i int) (err error) {
		prepared[i], err = s.prepareMessage(op, messages[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	op.Call = call("enqueueBatch", name, prepared)
	return run(ctx, s, op, func(tx *Tx) ([]queue.Enqueued, error) {
		out := make([]queue.Enqueued, len(prepared))
		return out, eachOfBatch(len(prepared), func(i int) (err error) {
			out[i], err = tx.enqueue(name, prepared[i], Meta{})
			return err
		})
	}, sameResult)
}

// Claim implements queue.Store.
func (s *Client) Claim(ctx context.Context, name string, o queue.ClaimOptions) (queue.Claimed, error) {
	o, err := validate.ClaimOptions(o)
	if err := cmp.Or(rules.CheckQueue(name), err); err != nil {
		return queue.Claimed{}, err
	}
	// Keep going if a transaction reached its work limit before a deliverable
	// message: an empty result must mean that nothing is due.
	type step struct {
		Claimed queue.Claimed
		More    bool
	}
	var all queue.Claimed
	for more := true; more && len(all.Deliveries) == 0; {
		out, err := run(ctx, s, &Op{Kind: Grow, Call: call("claim", name, o)}, func(tx *Tx) (out step, _ error) {
			out.Claimed, out.More = tx.claim(name, o)
			out.More = out.More || tx.moreLate // one of them may block a key
			return out, nil
		}, func(u *queue.UncertainError, out step) {
			damaged := slices.Concat(all.Damaged, out.Claimed.Damaged)
			u.Result = queue.Claimed{Deliveries: out.Claimed.Deliveries, Damaged: damaged}
		})
		switch {
		case err == nil:
			all.Deliveries = out.Claimed.Deliveries
			all.Damaged = append(all.Damaged, out.Claimed.Damaged...)
			more = out.More
		case len(all.Damaged) > 0 && !errors.Is(err, queue.ErrUncertain):
			return all, nil // those are committed; the next claim returns the error
		default:
			return queue.Claimed{}, err
		}
	}
	return all, nil
}

// Load implements queue.Store.
func (s *Client) Load(ctx context.Context, name, id string, o queue.LoadOptions) (queue.Delivery, error) {
	c := queue.LoadChange{Queue: name, ID: id, Options: o}
	out, err := s.runChange(ctx, c, func(u *queue.UncertainError, out queue.Applied) {
		d, refused := loaded(out.Claimed)
		u.Refused = refused
		if refused == nil {
			u.Result = d
		}
	})
	if err != nil {
		return queue.Delivery{}, err
	}
	return loaded(out.Claimed)
}

// loaded returns the one message of a load, or the error for its damage.
func loaded(c queue.Claimed) (queue.Delivery, error) {
	if len(c.Damaged) > 0 {
		return queue.Delivery{}, c.Damaged[0]
	}
	return c.Deliveries[0], nil
}

// Reap implements queue.Store.
func (s *Client) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	o, err := validate.ReapOptions(o)
	if err != nil {
		return nil, err
	}
	out, err := run(ctx, s, &Op{Kind: Settle, Reaps: true, Call: call("reap", o)}, func(tx *Tx) ([]queue.Returned, error) {
		if o.Receipt == nil {
			return tx.reap(o, !Passed(o.StartBy))
		}
		out, err := tx.reapOne(*o.Receipt, o.MaxExpiries)
		return []queue.Returned{out}, err
	}, sameResult)
	if err != nil || o.Receipt != nil {
		return out, err
	}
	err = Maintain(ctx, s.runner)
	if len(out) > 0 {
		return out, incomplete("firing schedules and deleting expired records", err)
	}
	if u, ok := errors.AsType[*queue.UncertainError](err); ok && u.Refused == nil {
		u.Result = out
	}
	return nil, err
}

// Passed reports whether t, a reading of this process's clock, is set and in the
// past. It also asks the wall clock, because the monotonic one stops during a
// suspend.
func Passed(t time.Time) bool {
	now := time.Now()
	return !t.IsZero() && (now.After(t) || now.Round(0).After(t))
}

// Clear implements queue.Store.
func (s *Client) Clear(ctx context.Context, name string, o queue.ClearOptions) (uint64, error) {
	if o.Leased {
		return s.remove(ctx, name, clearAll)
	}
	return s.remove(ctx, name, clearPending)
}

// DeleteQueue implements queue.Store.
func (s *Client) DeleteQueue(ctx context.Context, name string) (uint64, error) {
	return s.remove(ctx, name, deleteQueue)
}

func (s *Client) remove(ctx context.Context, name string, removal Removal) (uint64, error) {
	if err := rules.CheckQueue(name); err != nil {
		return 0, err
	}
	type step struct {
		Removed uint64
		Done    bool
	}
	out, err := run(ctx, s, &Op{Kind: Settle, Call: call("remove", name, removal)}, func(tx *Tx) (step, error) {
		q := tx.writable(name)
		q.Removal = removal
		_, removed := q.visible()
		return step{removed, q.continueRemoval()}, nil
	}, func(u *queue.UncertainError, out step) { u.Result = out.Removed })
	if err == nil && !out.Done {
		// The marker is durable. The next change to the queue repeats a failed step.
		err = incomplete("deleting the removed messages", FinishRemoval(ctx, s.runner, name))
	}
	return out.Removed, err
}

// Configure implements queue.Store.
func (s *Client) Configure(ctx context.Context, name string, o queue.ConfigureOptions) error {
	if err := cmp.Or(validate.ConfigureOptions(o), rules.CheckQueue(name)); err != nil {
		return err
	}
	edit := settingsEditOf(o)
	done, err := run(ctx, s, &Op{Kind: Grow, Call: call("setSettings", name, edit, o.FailedNamespace)}, func(tx *Tx) (bool, error) {
		return tx.writable(name).setSettings(edit, o.FailedNamespace), nil
	}, nil)
	if err == nil && !done {
		// The settings are durable. If a step fails, claims continue the review.
		err = incomplete("applying the limits to every group", s.finishReview(ctx, name))
	}
	return err
}
