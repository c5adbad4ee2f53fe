package core

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// Outcome implements queue.Store.
func (s *Client) Outcome(ctx context.Context, ref queue.Ref) (queue.Outcome, error) {
	return read(ctx, s, validate.Ref(ref), call("outcome", ref), func(tx *Tx) (queue.Outcome, error) {
		tx.queue(ref.Queue).catchUp(0)
		return tx.outcome(ref), nil
	})
}

// PrepareWait is the first half of WaitOutcome: it selects the generation and
// has its outcome retained. It returns the present outcome.
func PrepareWait(ctx context.Context, s *Client, ref queue.Ref) (queue.Outcome, error) {
	if err := validate.Ref(ref); err != nil {
		return queue.Outcome{}, err
	}
	out, err := run(ctx, s, &Op{Kind: Settle, Call: call("await", ref)}, func(tx *Tx) (queue.Outcome, error) { return tx.await(ref), nil }, nil)
	if errors.Is(err, queue.ErrReadOnly) || errors.Is(err, queue.ErrFull) {
		return s.Outcome(ctx, ref)
	}
	return out, err
}

// sweepRetry is how many milliseconds WaitOutcome waits for another process to
// sweep, before it looks again.
const sweepRetry = 10000

// WaitOutcome implements queue.Store.
func (s *Store) WaitOutcome(ctx context.Context, ref queue.Ref) (queue.Outcome, error) {
	out, err := PrepareWait(ctx, s.Client, ref)
	if err != nil || out.State == queue.Unknown {
		return out, err
	}
	// Also for a message that has ended: only Await proves that this is durable.
	ref = out.Ref
	var now, retryAt int64
	for {
		err = s.backend.Await(ctx, func(tx *Tx) (_ bool, next int64) {
			out = tx.outcome(ref)
			now = tx.Now.Millis()
			next = tx.nextExpiry()
			if next != 0 {
				next = max(next, retryAt)
			}
			return !out.State.Live() || next != 0 && next <= now, next
		})
		if err != nil {
			return queue.Outcome{}, err
		}
		if !out.State.Live() {
			return out, nil
		}
		// There may be no worker to end the message, or one of its descendants.
		swept, err := ExpireLate(ctx, s.runner)
		if err != nil {
			return queue.Outcome{}, err
		}
		if !swept {
			retryAt = now + sweepRetry
		}
	}
}

// ExpireLate ends the late messages for WaitOutcome. On a read-only store it
// returns false and no error: the caller waits for another process to end them.
func ExpireLate(ctx context.Context, r Runner) (swept bool, _ error) {
	err := sweep(ctx, r)
	if errors.Is(err, queue.ErrReadOnly) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("ending late messages: %w", err)
	}
	return true, nil
}

// CheckReceipts validates the argument of WaitCancelled.
func CheckReceipts(receipts []queue.Receipt) error {
	if n := len(receipts); n < 1 || n > rules.MaxClaim {
		return fmt.Errorf("got %d receipts, want 1 to %d: %w", n, rules.MaxClaim, queue.ErrInvalid)
	}
	for _, r := range receipts {
		if err := rules.CheckReceipt(r); err != nil {
			return err
		}
	}
	return nil
}

// WaitCancelled implements queue.Store.
func (s *Store) WaitCancelled(ctx context.Context, receipts ...queue.Receipt) (out []queue.Receipt, err error) {
	// Reading many receipts after every commit would slow the store down, so the
	// commits during a pause share one check.
	pause := min(time.Duration(len(receipts)/8)*10*time.Millisecond, 250*time.Millisecond)
	if err := CheckReceipts(receipts); err != nil {
		return nil, err
	}
	for {
		checked := false
		err = s.backend.Await(ctx, func(tx *Tx) (bool, int64) {
			out = nil
			if checked && pause > 0 {
				return true, 0
			}
			out = tx.interrupted(receipts)
			checked = true
			return out != nil, 0
		})
		if err != nil {
			return nil, err
		}
		if out != nil {
			return out, nil
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Children implements queue.Store.
func (s *Client) Children(ctx context.Context, ref queue.Ref) (out []queue.Outcome, _ error) {
	for {
		page, err := read(ctx, s, validate.Ref(ref), call("children", ref, len(out)), func(tx *Tx) (childrenPage, error) {
			return tx.children(ref, len(out))
		})
		if err != nil {
			return nil, err
		}
		out = append(out, page.Outcomes...)
		ref.Generation = page.Generation
		if len(out) >= page.Total {
			return out, nil
		}
	}
}

// Cancel implements queue.Store.
func (s *Client) Cancel(ctx context.Context, ref queue.Ref) (running bool, err error) {
	running, err = changeResult(ctx, s, queue.CancelChange{Ref: ref}, func(out queue.Applied) bool { return out.Cancelling })
	if err != nil {
		return false, err
	}
	// The marker for a parent's descendants is durable. If cancelling them fails
	// here, the next Reap repeats it.
	return running, incomplete("cancelling descendants and deleting expired records", sweep(ctx, s.runner))
}

// Reprocess implements queue.Store.
func (s *Client) Reprocess(ctx context.Context, ref queue.Ref) error {
	_, err := s.change(ctx, queue.ReprocessChange{Ref: ref, Options: queue.ReprocessOptions{Doubtful: true}})
	return err
}

// Purge implements queue.Store.
func (s *Client) Purge(ctx context.Context, ref queue.Ref) error {
	_, err := s.change(ctx, queue.PurgeChange{Ref: ref})
	return err
}
