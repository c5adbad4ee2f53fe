package worker

import (
	"context"
	"slices"
	"time"
)

// WaitDue can return although the next claim finds nothing, for example if
// another worker was faster. To avoid spinning, the worker pauses after several
// such wake-ups in a row.
const (
	maxEmptyWakeups  = 3
	emptyWakeupPause = 50 * time.Millisecond
)

// maxFullWatch is how long a full worker keeps waiting for its empty queues. A
// busy worker saves empty claims that way. But a store may wake only one waiter for
// a message, so a worker with long handlers leaves that to those with a free slot.
const maxFullWatch = 100 * time.Millisecond

// A waiter waits for messages in the queues that were empty at their last claim.
type waiter struct {
	*env

	watching     *watch     // nil: no call is in progress
	woken        chan error // results of WaitDue
	backoff      callBackoff
	claimedAt    time.Time // when the last claim returned
	emptyWakeups int       // consecutive wake-ups that found no message
}

// noteClaim records how many messages a claim has found.
func (w *waiter) noteClaim(found int) {
	w.claimedAt = w.clock.now
	if found > 0 {
		w.emptyWakeups = 0
	}
}

// A watch is a WaitDue call in progress. It runs alongside other store calls.
type watch struct {
	names  []string
	began  time.Time
	cancel context.CancelFunc
	ended  bool // cancelled by the worker
}

// watch keeps a WaitDue call running for the empty queues.
func (w *waiter) watch() {
	w.unwatchIfFull()
	var empty []string
	if w.shutdown.phase == running {
		for _, s := range w.sources {
			if s.empty {
				empty = append(empty, s.name)
			}
		}
	}
	if w.watching != nil {
		for _, name := range empty {
			if !slices.Contains(w.watching.names, name) {
				w.unwatch() // restarted when the call has returned
			}
		}
		return
	}
	if len(empty) == 0 || !w.clock.due(w.backoff.after) {
		return
	}
	ctx, cancel := context.WithCancel(w.shutdown.claimCtx)
	w.watching = &watch{names: empty, began: w.clock.now, cancel: cancel}
	go func() { w.woken <- w.store.WaitDue(ctx, empty...) }()
}

func (w *waiter) unwatchIfFull() {
	if w.watching == nil || w.slots.free() > 0 || !w.clock.due(w.claimedAt.Add(maxFullWatch)) {
		return
	}
	w.unwatch()
	for _, s := range w.sources {
		s.empty = false
	}
}

func (w *waiter) unwatch() {
	if w.watching != nil {
		w.watching.ended = true
		w.watching.cancel()
	}
}

// awake handles the result of WaitDue.
func (w *waiter) awake(err error) {
	ended := w.watching
	w.watching = nil
	ended.cancel()
	switch {
	case err == nil:
		w.backoff.reset()
		for _, s := range w.sources {
			if slices.Contains(ended.names, s.name) {
				s.empty = false
				s.fireAt = w.clock.now.Add(fireAfter)
				w.yield(s)
			}
		}
		w.emptyWakeups++
		if w.emptyWakeups > maxEmptyWakeups {
			w.backoff.after = w.clock.now.Add(emptyWakeupPause)
		}
	case ended.ended || w.shutdown.phase != running || cancelledBy(w.shutdown.claimCtx, err):
	default:
		if w.clock.now.Sub(ended.began) >= longestPause {
			w.backoff.reset() // it has worked since the previous failure
		}
		w.failures.record(OpWait, &w.backoff, err)
		// Poll while WaitDue fails, because claims may still work.
		for _, s := range w.sources {
			if slices.Contains(ended.names, s.name) {
				s.empty = false
				s.claimAt = w.backoff.after
			}
		}
	}
}

// yield delays the claim that follows a wake-up, if the queue has recently
// delivered an unknown kind.
func (w *waiter) yield(s *source) {
	if w.clock.now.Before(s.yieldUntil) {
		s.claimAt = w.clock.now.Add(yieldFor + w.o.Random(yieldFor))
	}
}
