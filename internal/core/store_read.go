package core

import (
	"cmp"
	"context"
	"fmt"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// read runs apply as a read, unless the arguments were invalid.
func read[T any](ctx context.Context, s *Client, invalid error, c Call, apply func(*Tx) (T, error)) (zero T, _ error) {
	if invalid != nil {
		return zero, invalid
	}
	return run(ctx, s, &Op{Kind: Read, Call: c}, apply, nil)
}

// CheckQueues returns the error for the first invalid queue name.
func CheckQueues(names []string) error {
	for _, name := range names {
		if err := rules.CheckQueue(name); err != nil {
			return err
		}
	}
	return nil
}

func checkLimit(limit int) error {
	if limit < 1 || limit > rules.MaxClaim {
		return fmt.Errorf("the limit is %d, want 1 to %d: %w", limit, rules.MaxClaim, queue.ErrInvalid)
	}
	return nil
}

// Cursor implements queue.Store.
func (s *Client) Cursor(ctx context.Context, name string) (string, error) {
	return read(ctx, s, rules.CheckQueue(name), call("cursor", name), func(tx *Tx) (string, error) {
		q, _ := tx.queue(name).visible()
		return q.Cursor, nil
	})
}

// Peek implements queue.Store.
func (s *Client) Peek(ctx context.Context, name string, n int) ([]queue.Entry, error) {
	err := cmp.Or(rules.CheckQueue(name), checkLimit(n))
	return read(ctx, s, err, call("peek", name, n), func(tx *Tx) ([]queue.Entry, error) {
		return tx.peek(name, n), nil
	})
}

// Show implements queue.Store.
func (s *Client) Show(ctx context.Context, ref queue.Ref) (queue.Entry, error) {
	return read(ctx, s, validate.Ref(ref), call("show", ref), func(tx *Tx) (queue.Entry, error) {
		return tx.show(ref)
	})
}

// Status implements queue.Store.
func (s *Client) Status(ctx context.Context, o queue.StatusOptions) (queue.Status, error) {
	if r, ok := s.runner.(StatusScanner); ok {
		return r.ScanStatus(ctx, o)
	}
	return read(ctx, s, CheckQueues(o.Queues), call("status", o.Queues), func(tx *Tx) (queue.Status, error) {
		return tx.Status(o.Queues), nil
	})
}

// Wait implements queue.Store.
func (s *Store) Wait(ctx context.Context, o queue.WaitOptions) (queue.Status, error) {
	if err := validate.WaitOptions(o); err != nil {
		return queue.Status{}, err
	}
	var out queue.Status
	var busy string
	err := s.backend.Await(ctx, func(tx *Tx) (done bool, _ int64) {
		// This runs after every commit. Read the other queues only when the one
		// that was busy is complete.
		if busy != "" {
			one := o
			one.Queues = []string{busy}
			_, busy = tx.complete(one)
		}
		if busy == "" {
			out, busy = tx.complete(o)
		}
		return busy == "", 0 // time alone completes nothing
	})
	if err != nil {
		return queue.Status{}, err
	}
	return out, nil
}

// WaitDue implements queue.Store.
func (s *Store) WaitDue(ctx context.Context, names ...string) error {
	if err := CheckQueues(names); err != nil {
		return err
	}
	return s.backend.Await(ctx, func(tx *Tx) (bool, int64) { return tx.due(names) })
}

// NextDue implements queue.Store.
func (s *Store) NextDue(ctx context.Context, names ...string) (queue.Due, error) {
	return read(ctx, s.Client, CheckQueues(names), call("due", names), func(tx *Tx) (queue.Due, error) {
		return tx.describeDue(names), nil
	})
}
