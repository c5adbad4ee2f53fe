package core

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/google/uuid"

	"example.com/holdfast/queue"
)

// prepare validates a change, fills in its defaults, copies its payload and
// records its needs in op. It runs before the store is locked.
func (s *Client) prepare(op *Op, change queue.Change) (_ queue.Change, err error) {
	kind := Settle
	switch c := change.(type) {
	case queue.EnqueueChange:
		c.Message, err = s.prepareMessage(op, c.Message)
		change, kind, err = c, Enqueue, cmp.Or(queue.CheckQueue(c.Queue), err)
	case queue.ClaimChange:
		c.Options, err = c.Options.Checked()
		change, kind, err = c, Grow, cmp.Or(queue.CheckQueue(c.Queue), err)
	case queue.LoadChange:
		c.Options, err = c.Options.Checked()
		change, kind, err = c, Grow, cmp.Or(queue.CheckQueue(c.Queue), queue.CheckID(c.ID), err)
	case queue.AckChange:
		op.Acks = true
	case queue.ReleaseChange:
		_, err = c.Options.Checked()
	case queue.RetryChange:
		c.Options, err = c.Options.Checked()
		change = c
	case queue.ExtendChange:
		c.Lease, err = queue.CheckLease(c.Lease)
		change = c
	case queue.FailChange:
		c.Options, err = c.Options.Checked()
		change = c
	case queue.ReplacePayloadChange:
		c.Payload, err = s.preparePayload(op, c.Payload)
		change, kind = c, Grow
	case queue.ReapChange:
		c.MaxExpiries = cmp.Or(c.MaxExpiries, queue.DefaultMaxExpiries)
		change, op.Reaps = c, true
	case queue.ReprocessChange:
		kind, err = Grow, checkFailed(c.Options.Namespace, c.FailedName)
	case queue.PurgeChange:
		err = checkFailed(c.Options.Namespace, c.FailedName)
	case queue.CursorChange:
		kind, err = Grow, cmp.Or(queue.CheckQueue(c.Queue), queue.CheckCursor(c.Cursor))
	default:
		err = fmt.Errorf("unsupported change of type %T: %w", c, queue.ErrInvalid)
	}
	op.Kind = max(op.Kind, kind)
	return change, err
}

func (s *Client) prepareMessage(op *Op, m queue.Message) (_ queue.Message, err error) {
	if err := m.Check(); err != nil {
		return m, err
	}
	if m.ID == "" {
		id, err := uuid.NewV7()
		if err != nil {
			return m, fmt.Errorf("generating an ID: %w", err)
		}
		m.ID = id.String()
	}
	m.Payload, err = s.preparePayload(op, m.Payload)
	return m, err
}

func (s *Client) preparePayload(op *Op, payload []byte) ([]byte, error) {
	if err := queue.CheckPayload(payload, s.maxBytes, s.maxDepth); err != nil {
		return nil, err
	}
	op.Payloads = append(op.Payloads, len(payload))
	return bytes.Clone(payload), nil
}

func checkFailed(namespace, name string) error {
	return cmp.Or(queue.CheckNamespace(namespace), queue.CheckFailedName(name))
}

// apply runs the transition for a prepared change.
func (tx *Tx) apply(change queue.Change) (out queue.Applied, err error) {
	switch c := change.(type) {
	case queue.EnqueueChange:
		out.Enqueued, err = tx.enqueue(c.Queue, c.Message)
	case queue.ClaimChange:
		out.Claimed, _ = tx.claim(c.Queue, c.Options)
	case queue.LoadChange:
		out.Claimed, err = tx.load(c.Queue, c.ID, c.Options)
	case queue.AckChange:
		err = tx.ack(c.Receipt)
	case queue.ReleaseChange:
		err = tx.release(c.Receipt, c.Options)
	case queue.RetryChange:
		out.Returned, err = tx.retry(c.Receipt, c.Options)
	case queue.ExtendChange:
		out.Deadline, err = tx.extend(c.Receipt, c.Lease)
	case queue.FailChange:
		out.Failed, err = tx.fail(c.Receipt, c.Options)
	case queue.ReplacePayloadChange:
		err = tx.replacePayload(c.Receipt, c.Payload)
	case queue.ReapChange:
		out.Returned, err = tx.reapOne(c.Receipt, c.MaxExpiries)
	case queue.ReprocessChange:
		err = tx.reprocess(c.Options.Namespace, c.FailedName)
	case queue.PurgeChange:
		err = tx.purge(c.Options.Namespace, c.FailedName)
	case queue.CursorChange:
		tx.writable(c.Queue).Cursor = c.Cursor
	default:
		panic(fmt.Sprintf("prepare accepted a change of type %T", c))
	}
	return out, err
}

// Update implements queue.Store.
func (s *Client) Update(ctx context.Context, changes ...queue.Change) (_ []queue.Applied, err error) {
	if len(changes) > queue.MaxUpdate {
		return nil, fmt.Errorf("an update has %d changes, the limit is %d: %w", len(changes), queue.MaxUpdate, queue.ErrTooLarge)
	}
	op, prepared := &Op{}, make([]queue.Change, len(changes))
	for i, c := range changes {
		if prepared[i], err = s.prepare(op, c); err != nil {
			return nil, updateRefused(i, err)
		}
	}
	op.Call = call("update", prepared)
	return run(ctx, s, op, func(tx *Tx) ([]queue.Applied, error) {
		out := make([]queue.Applied, len(prepared))
		for i, c := range prepared {
			err := catchAbort(func() (err error) {
				out[i], err = tx.apply(c)
				return err
			})
			if err != nil {
				return nil, updateRefused(i, err)
			}
		}
		return out, nil
	}, func(u *queue.UncertainError, out []queue.Applied) { u.Applied = out })
}

// change runs a single change as an operation.
func (s *Client) change(ctx context.Context, c queue.Change) (queue.Applied, error) {
	op := &Op{}
	c, err := s.prepare(op, c)
	if err != nil {
		return queue.Applied{}, err
	}
	op.Call = call("apply", &c)
	return run(ctx, s, op, func(tx *Tx) (queue.Applied, error) { return tx.apply(c) }, addApplied)
}

func addApplied(u *queue.UncertainError, out queue.Applied) {
	u.Deliveries, u.Damaged, u.Deadline, u.Failed = out.Claimed.Deliveries, out.Claimed.Damaged, out.Deadline, out.Failed
	if out.Enqueued.ID != "" {
		u.Enqueued = []queue.Enqueued{out.Enqueued}
	}
	if out.Returned.ID != "" {
		u.Returned = []queue.Returned{out.Returned}
	}
}
