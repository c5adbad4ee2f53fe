package worker

import (
	"context"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// watchAfter is how long a handler runs before the worker watches for its
// cancellation, and the least time between two WaitCancelled calls.
const watchAfter = 250 * time.Millisecond

// A cancelWatch learns from the store that running messages were cancelled.
type cancelWatch struct {
	*env

	stop    context.CancelFunc // ends the call in progress; nil: none
	next    time.Time          // earliest start of the next call
	backoff callBackoff
}

func (c *cancelWatch) needs(m *claim) bool {
	if !m.running && !m.held {
		return false
	}
	if !m.renewable() || m.cancelling || m.leased.IsZero() {
		return false
	}
	return c.clock.due(m.started.Add(watchAfter))
}

// watch keeps one WaitCancelled call running for the long handlers.
func (c *cancelWatch) watch() {
	var needed, added bool
	for _, m := range c.slots.claims {
		if c.needs(m) {
			needed = true
			added = added || !m.watched
		}
	}
	if c.stop != nil && (!needed || added && c.clock.due(c.next)) {
		c.stop() // restarted when the call has returned
	}
	if c.stop != nil || !needed || !c.clock.due(c.next) || !c.clock.due(c.backoff.after) {
		return
	}
	var receipts []queue.Receipt
	for _, m := range c.slots.claims {
		m.watched = c.needs(m)
		if m.watched {
			receipts = append(receipts, m.d.Receipt)
		}
	}
	ctx, stop := context.WithCancel(c.shutdown.settleCtx)
	c.stop = stop
	c.next = c.clock.now.Add(watchAfter)
	c.calls.beginWait(func() func() {
		defer stop()
		changed, err := c.store.WaitCancelled(ctx, receipts...)
		if ctx.Err() != nil {
			err = nil
		}
		return func() { c.seen(changed, err) }
	})
}

// seen forces a renewal, which tells a cancelled claim from a lost one.
func (c *cancelWatch) seen(changed []queue.Receipt, err error) {
	c.stop = nil
	if err != nil {
		c.failures.record(OpWatch, &c.backoff, err)
		return
	}
	c.backoff.reset()
	for _, m := range c.slots.claims {
		if c.needs(m) && slices.Contains(changed, m.d.Receipt) {
			m.leased = time.Time{}
		}
	}
}
