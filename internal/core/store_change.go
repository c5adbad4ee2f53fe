package core

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// prepare validates a change, fills in its defaults, copies its payload and
// records its needs in op. It runs before the store is locked.
func (s *Client) prepare(op *Op, change queue.Change) (_ queue.Change, err error) {
	kind := Settle
	change = validate.Dereference(change)
	switch c := change.(type) {
	case queue.EnqueueChange:
		c.Message, err = s.prepareMessage(op, c.Message)
		change = c
		kind = Enqueue
		err = cmp.Or(rules.CheckQueue(c.Queue), err)
	case queue.ClaimChange:
		c.Options, err = validate.ClaimOptions(c.Options)
		change = c
		kind = Grow
		err = cmp.Or(rules.CheckQueue(c.Queue), err)
	case queue.LoadChange:
		c.Options, err = validate.LoadOptions(c.Options)
		change = c
		kind = Grow
		err = cmp.Or(rules.CheckQueue(c.Queue), rules.CheckID(c.ID), err)
	case queue.AckChange:
		op.Acks = true
		err = cmp.Or(rules.CheckReceipt(c.Receipt), validate.Result(c.Result), op.addInline(len(c.Result)))
	case queue.Flow:
		c, err = s.prepareFlow(op, c, 1, len(op.Payloads))
		change = c
		kind = Enqueue
	case queue.CancelChange:
		err = validate.Ref(c.Ref)
	case queue.ForgetChange:
		err = validate.Ref(c.Ref)
	case queue.FreeUniqueChange:
		if c.Unique == "" {
			err = invalidField("Unique", "must not be empty")
		}
		c.Unique = digest(c.Unique)
		change = c
		err = cmp.Or(rules.CheckQueue(c.Queue), err)
	case queue.RunNowChange:
		kind = Grow
		err = validate.Ref(c.Ref)
	case queue.ReleaseChange:
		c.Options, err = validate.ReleaseOptions(c.Options)
		change = c
		err = cmp.Or(rules.CheckReceipt(c.Receipt), err)
	case queue.RetryChange:
		c.Options, err = validate.RetryOptions(c.Options)
		change = c
		err = cmp.Or(rules.CheckReceipt(c.Receipt), err)
	case queue.ExtendChange:
		c.Lease, err = validate.Lease(c.Lease)
		change = c
		err = cmp.Or(rules.CheckReceipt(c.Receipt), err, validate.Progress(c.Progress))
	case queue.FailChange:
		c.Options, err = validate.FailOptions(c.Options)
		change = c
		err = cmp.Or(rules.CheckReceipt(c.Receipt), err)
	case queue.CheckpointChange:
		err = cmp.Or(rules.CheckReceipt(c.Receipt), validate.Checkpoint(c.Checkpoint))
		op.Payloads = append(op.Payloads, len(c.Checkpoint))
		c.Checkpoint = bytes.Clone(c.Checkpoint)
		change = c
		kind = Grow
	case queue.ReapChange:
		c.MaxExpiries = cmp.Or(c.MaxExpiries, rules.DefaultMaxExpiries)
		change = c
		op.Reaps = true
		err = rules.CheckReceipt(c.Receipt)
	case queue.ReprocessChange:
		c.Options.Only.At = c.Options.Only.At.Truncate(time.Millisecond)
		change = c
		kind = Grow
		err = validate.Ref(c.Ref)
	case queue.PurgeChange:
		c.Options.Only.At = c.Options.Only.At.Truncate(time.Millisecond)
		change = c
		err = validate.Ref(c.Ref)
	case queue.PauseChange:
		kind = Grow
		err = cmp.Or(rules.CheckQueue(c.Queue), validate.PauseOptions(c.Options))
	case queue.CursorChange:
		kind = Grow
		err = cmp.Or(rules.CheckQueue(c.Queue), rules.CheckCursor(c.Cursor))
	default:
		err = fmt.Errorf("unsupported change of type %T: %w", c, queue.ErrInvalid)
	}
	op.Kind = max(op.Kind, kind)
	return change, err
}

// CheckChange validates a change as a store with the default limits would,
// without applying it.
func CheckChange(change queue.Change) error {
	s := NewClient(nil, rules.DefaultMaxPayloadBytes, rules.DefaultMaxPayloadDepth)
	_, err := s.prepare(&Op{}, change)
	return err
}

func (s *Client) prepareMessage(op *Op, m queue.Message) (_ queue.Message, err error) {
	if err := validate.Message(m); err != nil {
		return m, err
	}
	if m.ID == "" {
		id, err := uuid.NewV7()
		if err != nil {
			return m, fmt.Errorf("generating an ID: %w", err)
		}
		m.ID = id.String()
	}
	if m.Unique != "" {
		m.Unique, m.UniqueFor = digest(m.Unique), cmp.Or(m.UniqueFor, rules.DefaultUniqueFor)
	}
	for name, value := range m.Headers {
		if err := op.addInline(len(name) + len(value)); err != nil {
			return m, err
		}
	}
	m.Payload, err = s.preparePayload(op, m.Payload)
	return m, err
}

// prepareFlow returns a prepared copy of f. first is the position of the root
// in op.Payloads.
func (s *Client) prepareFlow(op *Op, f queue.Flow, depth, first int) (_ queue.Flow, err error) {
	if depth > rules.MaxFlowDepth || len(op.Payloads)-first == rules.MaxFlowMessages {
		reason := fmt.Sprintf("must not make a flow of more than %d messages or %d levels", rules.MaxFlowMessages, rules.MaxFlowDepth)
		return f, &queue.FieldError{Field: "Children", Reason: reason, Err: queue.ErrTooLarge}
	}
	if x := f.Message.IfExists; x == queue.Replace || x == queue.Keep && depth > 1 {
		return f, invalidField("IfExists", "must be refuse in a flow, or keep for its root")
	}
	f.Message, err = s.prepareMessage(op, f.Message)
	if err := cmp.Or(rules.CheckQueue(f.Queue), err); err != nil {
		return f, err
	}
	f.Children = slices.Clone(f.Children)
	for i, child := range f.Children {
		child.Queue = cmp.Or(child.Queue, f.Queue)
		f.Children[i], err = s.prepareFlow(op, child, depth+1, first)
		if err != nil {
			return f, fmt.Errorf("child %d: %w", i, err)
		}
	}
	return f, nil
}

// maxInline limits the bytes that one operation adds to the records.
const maxInline = 64 << 20

func (op *Op) addInline(n int) error {
	op.Inline += n
	if op.Inline > maxInline {
		return fmt.Errorf("more than %d bytes of results and headers in one call; split it: %w", maxInline, queue.ErrTooLarge)
	}
	return nil
}

func (s *Client) preparePayload(op *Op, payload []byte) ([]byte, error) {
	if err := rules.CheckPayload(payload, s.maxBytes, s.maxDepth); err != nil {
		return nil, err
	}
	op.Payloads = append(op.Payloads, len(payload))
	if _, ok := s.runner.(Borrower); ok {
		return payload, nil
	}
	return bytes.Clone(payload), nil
}

// apply runs the transition for a prepared change.
func (tx *Tx) apply(change queue.Change) (out queue.Applied, err error) {
	switch c := change.(type) {
	case queue.EnqueueChange:
		out.Enqueued, err = tx.enqueue(c.Queue, c.Message, Meta{})
	case queue.Flow:
		tx.expireBeforeFlow(c)
		out.Flow, err = tx.enqueueFlow(c, queue.Ref{}, 0, nil)
	case queue.CancelChange:
		out.Cancelling, err = tx.cancel(c.Ref)
	case queue.ForgetChange:
		err = tx.forget(c.Ref)
	case queue.FreeUniqueChange:
		err = tx.freeUnique(c.Queue, c.Unique)
	case queue.RunNowChange:
		err = tx.runNow(c.Ref)
	case queue.ClaimChange:
		out.Claimed, _ = tx.claim(c.Queue, c.Options)
	case queue.LoadChange:
		out.Claimed, err = tx.load(c.Queue, c.ID, c.Options)
	case queue.AckChange:
		err = tx.ack(c.Receipt, c.Result)
	case queue.ReleaseChange:
		out.Returned, err = tx.release(c.Receipt, c.Options)
	case queue.RetryChange:
		out.Returned, err = tx.retry(c.Receipt, c.Options)
	case queue.ExtendChange:
		out, err = tx.extend(c.Receipt, c.Lease, c.Progress)
	case queue.FailChange:
		out.Failed, err = tx.fail(c.Receipt, c.Options)
	case queue.CheckpointChange:
		err = tx.saveCheckpoint(c.Receipt, c.Checkpoint)
	case queue.ReapChange:
		out.Returned, err = tx.reapOne(c.Receipt, c.MaxExpiries)
	case queue.ReprocessChange:
		err = tx.reprocess(c.Ref, c.Options)
	case queue.PurgeChange:
		err = tx.purge(c.Ref, c.Options.Only)
	case queue.PauseChange:
		tx.pause(c.Queue, c.Options)
	case queue.CursorChange:
		tx.writable(c.Queue).Cursor = c.Cursor
	default:
		panic(fmt.Sprintf("prepare accepted a change of type %T", c))
	}
	return out, err
}

// Update implements queue.Store.
func (s *Client) Update(ctx context.Context, changes ...queue.Change) (_ []queue.Applied, err error) {
	if limit := updateLimit(changes); len(changes) > limit {
		return nil, fmt.Errorf("an update has %d changes, the limit is %d: %w", len(changes), limit, queue.ErrTooLarge)
	}
	op := &Op{}
	prepared := make([]queue.Change, len(changes))
	for i, c := range changes {
		prepared[i], err = s.prepare(op, c)
		if err != nil {
			return nil, updateRefused(i, err)
		}
	}
	op.Call = call("update", prepared)
	return run(ctx, s, op, func(tx *Tx) ([]queue.Applied, error) {
		tx.uncapped = op.Acks // refusing a follow-up would repeat finished work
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
	}, sameResult)
}

// updateLimit returns how many changes an update may have. An ack that comes
// first is not counted, so that it can have as many follow-ups as a batch has
// messages.
func updateLimit(changes []queue.Change) int {
	if len(changes) > 0 {
		if _, acks := validate.Dereference(changes[0]).(queue.AckChange); acks {
			return rules.MaxUpdate + 1
		}
	}
	return rules.MaxUpdate
}

// change runs a single change, for a method that returns only an error.
func (s *Client) change(ctx context.Context, c queue.Change) (queue.Applied, error) {
	return s.runChange(ctx, c, nil)
}

// changeResult runs a single change, for a method that returns the part of its
// result that pick selects.
func changeResult[T any](ctx context.Context, s *Client, c queue.Change, pick func(queue.Applied) T) (T, error) {
	out, err := s.runChange(ctx, c, func(u *queue.UncertainError, out queue.Applied) { u.Result = pick(out) })
	return pick(out), err
}

// runChange runs a single change as an operation. uncertain is passed to run.
func (s *Client) runChange(ctx context.Context, c queue.Change, uncertain func(*queue.UncertainError, queue.Applied)) (queue.Applied, error) {
	op := &Op{}
	c, err := s.prepare(op, c)
	if err != nil {
		return queue.Applied{}, err
	}
	op.Call = call("apply", &c)
	return run(ctx, s, op, func(tx *Tx) (queue.Applied, error) { return tx.apply(c) }, uncertain)
}
