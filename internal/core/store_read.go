package core

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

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

const defaultPage = 100

func checkFilter(o queue.ListOptions) error {
	return cmp.Or(rules.CheckText("key", o.Key), validate.Group(o.Group), validate.Kind(o.Kind))
}

func checkNoTimeRange(o queue.ListOptions) error {
	const reason = "applies only to a listing of finished messages"
	switch {
	case !o.Since.IsZero():
		return invalidField("Since", reason)
	case !o.Until.IsZero():
		return invalidField("Until", reason)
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
func (s *Client) Show(ctx context.Context, name, id string) ([]queue.Entry, error) {
	err := cmp.Or(rules.CheckQueue(name), rules.CheckID(id))
	return read(ctx, s, err, call("show", name, id), func(tx *Tx) ([]queue.Entry, error) {
		return tx.show(name, id)
	})
}

// List implements queue.Store.
func (s *Client) List(ctx context.Context, name string, o queue.ListOptions) (queue.Page, error) {
	if o.State != "" && stateIndexes[o.State] == nil {
		return queue.Page{}, fmt.Errorf("state %q must be ready, scheduled, blocked or processing (finished messages are listed separately): %w", o.State, queue.ErrInvalid)
	}
	var from uint64
	if o.After != "" {
		last, err := strconv.ParseUint(o.After, 10, 53)
		if err != nil {
			return queue.Page{}, invalidCursor(o.After)
		}
		from = last + 1
	}
	o.Limit = cmp.Or(o.Limit, defaultPage)
	err := cmp.Or(rules.CheckQueue(name), checkLimit(o.Limit), checkFilter(o), checkNoTimeRange(o))
	return read(ctx, s, err, call("list", name, from, o), func(tx *Tx) (queue.Page, error) {
		return tx.list(name, from, o), nil
	})
}

// ListFailed implements queue.Store.
func (s *Client) ListFailed(ctx context.Context, f queue.FailedFilter, o queue.ListOptions) (queue.Page, error) {
	if o.State != "" && o.State != queue.Failed {
		return queue.Page{}, fmt.Errorf("state %q does not apply to failed messages: %w", o.State, queue.ErrInvalid)
	}
	o.Limit = cmp.Or(o.Limit, defaultPage)
	err := cmp.Or(checkLimit(o.Limit), rules.CheckNamespace(f.Namespace), checkFilter(o), checkNoTimeRange(o), checkFailedCursor(f, o.After))
	if f.Queue != "" {
		err = cmp.Or(err, rules.CheckQueue(f.Queue))
	}
	return read(ctx, s, err, call("listFailed", f, o), func(tx *Tx) (queue.Page, error) {
		return tx.listFailed(f, o), nil
	})
}

// checkFailedCursor accepts a failed name. In a listing of all namespaces, the
// namespace and a space come first.
func checkFailedCursor(f queue.FailedFilter, cursor string) error {
	namespace := ""
	name := cursor
	if f.AllNamespaces {
		namespace, name, _ = strings.Cut(cursor, " ")
	}
	if cursor != "" && checkFailed(namespace, name) != nil {
		return invalidCursor(cursor)
	}
	return nil
}

func invalidCursor(cursor string) error {
	return fmt.Errorf("the cursor %.200q is not from an earlier page: %w", cursor, queue.ErrInvalid)
}

// LookupFailed implements queue.Store.
func (s *Client) LookupFailed(ctx context.Context, name string, f queue.FailedFilter) (queue.Entry, error) {
	return read(ctx, s, checkFailed(f.Namespace, name), call("showFailed", f.Namespace, name), func(tx *Tx) (queue.Entry, error) {
		return tx.showFailed(f.Namespace, name)
	})
}

// Status implements queue.Store.
func (s *Client) Status(ctx context.Context, o queue.StatusOptions) (queue.Status, error) {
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
func (s *Store) NextDue(ctx context.Context, names ...string) (next time.Time, ready bool, err error) {
	var millis int64
	ready, err = read(ctx, s.Client, CheckQueues(names), call("due", names), func(tx *Tx) (due bool, _ error) {
		due, millis = tx.due(names)
		return due, nil
	})
	if err != nil || millis == 0 {
		return time.Time{}, ready, err
	}
	return time.UnixMilli(millis), false, nil
}
