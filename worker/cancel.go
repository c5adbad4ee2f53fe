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

// A cancelWatch is the state of the WaitCancelled calls.
type cancelWatch struct {
	stop    context.CancelFunc // ends the call in progress; nil: none
	next    time.Time          // earliest start of the next call
	backoff callBackoff
}

func (w *worker) needsWatch(m *claim) bool {
	if !m.running && !m.held {
		return false
	}
	if !m.renewable() || m.cancelling || m.leased.IsZero() {
		return false
	}
	return w.due(m.started.Add(watchAfter))
}

// watchCancels keeps one WaitCancelled call running for the long handlers.
func (w *worker) watchCancels() {
	var needed, added bool
	for _, m := range w.jobs {
		if w.needsWatch(m) {
			needed = true
			added = added || !m.watched
		}
	}
	c := &w.cancels
	if c.stop != nil && (!needed || added && w.due(c.next)) {
		c.stop() // restarted when the call has returned
	}
	if c.stop != nil || !needed || !w.due(c.next) || !w.due(c.backoff.after) {
		return
	}
	var receipts []queue.Receipt
	for _, m := range w.jobs {
		m.watched = w.needsWatch(m)
		if m.watched {
			receipts = append(receipts, m.d.Receipt)
		}
	}
	ctx, stop := context.WithCancel(w.settleCtx)
	c.stop = stop
	c.next = w.now.Add(watchAfter)
	w.beginWait(func() func() {
		defer stop()
		changed, err := w.store.WaitCancelled(ctx, receipts...)
		if ctx.Err() != nil {
			err = nil
		}
		return func() { w.cancelsSeen(changed, err) }
	})
}

// cancelsSeen forces a renewal, which tells a cancelled claim from a lost one.
func (w *worker) cancelsSeen(changed []queue.Receipt, err error) {
	w.cancels.stop = nil
	if err != nil {
		w.failed("watch", &w.cancels.backoff, err)
		return
	}
	w.cancels.backoff.reset()
	for _, m := range w.jobs {
		if w.needsWatch(m) && slices.Contains(changed, m.d.Receipt) {
			m.leased = time.Time{}
		}
	}
}
