package redis

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// Each commit publishes its events, separated by spaces. An event is one of these
// marks and a name. Every queue that the commit changed has one of the first three.
const (
	hasWork     = "+" // the queue has a ready or scheduled message, or a new tick
	limited     = "-" // it has such a message, but a limit holds it back as before
	noWork      = "="
	interrupted = "!" // a claim in the queue was cancelled, or ended without its receipt
	ended       = "#" // the name is a generation that someone may wait for
)

// notificationFilter returns a filter for the notifications about the named queues, or
// about any, that have one of the marks.
func notificationFilter(names []string, marks string) func(string) bool {
	names = slices.Sorted(slices.Values(names))
	return func(message string) bool {
		for event := range strings.FieldsSeq(message) {
			if _, named := slices.BinarySearch(names, event[1:]); (named || len(names) == 0) && strings.Contains(marks, event[:1]) {
				return true
			}
		}
		return false
	}
}

// Wait implements queue.Store. It returns a snapshot only when the required
// replicas have it.
func (s *Store) Wait(ctx context.Context, o queue.WaitOptions) (queue.Status, error) {
	if err := cmp.Or(validate.WaitOptions(o), checkQueues(o.Queues)); err != nil {
		return queue.Status{}, err
	}
	marks := noWork
	if o.Message != "" || o.IgnoreScheduled {
		marks += hasWork + limited
	}
	var last scanStep
	err := s.r.conn.Wait(ctx, notificationFilter(o.Queues, marks), func() (done bool, _ time.Duration, err error) {
		// Read the other queues only when the one that was busy is complete.
		if last.Found != "" {
			one := o
			one.Queues = []string{last.Found}
			last, err = s.r.scan(ctx, "complete", one, false)
		}
		for err == nil && last.Found == "" && !done {
			last, err = s.r.scan(ctx, "complete", o, true)
			// An ignored message may have come due between two steps.
			done = last.Found == "" && (last.Next == 0 || last.Next > last.Now)
		}
		return done, 0, err
	})
	if err != nil {
		return queue.Status{}, err
	}
	return last.Status, nil
}

// WaitDue implements queue.Store.
func (s *Store) WaitDue(ctx context.Context, queues ...string) error {
	if err := checkQueues(queues); err != nil {
		return err
	}
	return s.r.conn.Wait(ctx, notificationFilter(queues, hasWork), func() (done bool, again time.Duration, _ error) {
		all, err := s.r.scan(ctx, "due", queues, false)
		if all.Next != 0 {
			again = max(time.UnixMilli(all.Next).Sub(time.UnixMilli(all.Now)), time.Millisecond)
		}
		return all.Found != "", again, err
	})
}

// NextDue implements queue.Store.
func (s *Store) NextDue(ctx context.Context, queues ...string) (next time.Time, ready bool, err error) {
	if err := checkQueues(queues); err != nil {
		return time.Time{}, false, err
	}
	all, err := s.r.scan(ctx, "due", queues, false)
	if err != nil || all.Next == 0 {
		return time.Time{}, all.Found != "", err
	}
	return time.UnixMilli(all.Next), false, nil
}

// WaitOutcome implements queue.Store. It returns an outcome only when the
// required replicas have it.
func (s *Store) WaitOutcome(ctx context.Context, ref queue.Ref) (queue.Outcome, error) {
	out, err := core.PrepareWait(ctx, s.operations, ref)
	if err != nil || out.State == queue.Unknown {
		return out, err
	}
	ref = out.Ref
	err = s.r.conn.Wait(ctx, notificationFilter([]string{ref.Generation}, ended), func() (done bool, again time.Duration, err error) {
		call := core.Call{Name: "outcome", Args: []any{ref}, Result: &out}
		if out.State.Live() {
			// If this client cannot end late messages, it waits for one that can.
			if next, err := core.ExpireLate(ctx, s.r); err == nil {
				again = next
			}
			err = s.r.read(ctx, call, false) // a confirmed read may write
		}
		if err == nil && !out.State.Live() {
			err = s.r.read(ctx, call, true)
		}
		return !out.State.Live(), again, err
	})
	if err != nil {
		return queue.Outcome{}, err
	}
	return out, nil
}

// WaitCancelled implements queue.Store. It takes up to a second to notice a claim
// that was settled with its own receipt.
func (s *Store) WaitCancelled(ctx context.Context, receipts ...queue.Receipt) (out []queue.Receipt, err error) {
	if err := core.CheckReceipts(receipts); err != nil {
		return nil, err
	}
	names := make([]string, len(receipts))
	for i, r := range receipts {
		names[i] = r.Queue
	}
	err = s.r.conn.Wait(ctx, notificationFilter(names, interrupted), func() (done bool, _ time.Duration, err error) {
		out, err = query[[]queue.Receipt](ctx, s.r, "interrupted", receipts)
		return out != nil, 0, err
	})
	return out, err
}
