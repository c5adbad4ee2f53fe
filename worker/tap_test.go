package worker

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"example.com/holdfast/queue"
)

// A tap wraps a store to record calls and inject faults.
type tap struct {
	queue.Store

	mu    sync.Mutex
	calls []string

	watches  atomic.Int64 // WaitCancelled calls
	watchErr error        // fails them

	// before receives the text of each call. If it returns an error, the call fails.
	before func(call string) error
	// after may replace the result of an Update.
	after func(call string, outs []queue.Applied, err error) ([]queue.Applied, error)
}

// Resolve leaves an injected uncertain commit uncertain.
func (c *tap) Resolve(context.Context, *queue.UncertainError) (bool, error) {
	return false, queue.ErrUnresolved
}

func (c *tap) note(call string) error {
	c.mu.Lock()
	c.calls = append(c.calls, call)
	before := c.before
	c.mu.Unlock()
	if before == nil {
		return nil
	}
	return before(call)
}

// heal removes the faults.
func (c *tap) heal() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.before = nil
}

// takeCalls returns and clears the recorded calls.
func (c *tap) takeCalls() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	calls := c.calls
	c.calls = nil
	return calls
}

func (c *tap) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	call := changesText(changes)
	if err := c.note(call); err != nil {
		return nil, err
	}
	outs, err := c.Store.Update(ctx, changes...)
	if c.after != nil {
		return c.after(call, outs, err)
	}
	return outs, err
}

func (c *tap) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	if err := c.note("reap " + strings.Join(o.Queues, " ")); err != nil {
		return nil, err
	}
	return c.Store.Reap(ctx, o)
}

func (c *tap) WaitDue(ctx context.Context, queues ...string) error {
	if err := c.note("wait " + strings.Join(queues, " ")); err != nil {
		return err
	}
	return c.Store.WaitDue(ctx, queues...)
}

func (c *tap) WaitCancelled(ctx context.Context, receipts ...queue.Receipt) ([]queue.Receipt, error) {
	if c.watches.Add(1); c.watchErr != nil {
		return nil, c.watchErr
	}
	return c.Store.WaitCancelled(ctx, receipts...)
}

func changesText(changes []queue.Change) string {
	var texts []string
	for _, c := range changes {
		switch c := c.(type) {
		case queue.ClaimChange:
			texts = append(texts, fmt.Sprintf("claim %s %d", c.Queue, c.Options.Max))
		case queue.AckChange:
			texts = append(texts, "ack "+c.Receipt.ID)
		case queue.RetryChange:
			texts = append(texts, "retry "+c.Receipt.ID)
		case queue.ReleaseChange:
			texts = append(texts, "release "+c.Receipt.ID)
		case queue.ExtendChange:
			texts = append(texts, "extend "+c.Receipt.ID)
		default:
			texts = append(texts, fmt.Sprintf("%T", c))
		}
	}
	return strings.Join(texts, ", ")
}
