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

// A watch is a WaitDue call in progress. It runs alongside other store calls.
type watch struct {
	names  []string
	began  time.Time
	cancel context.CancelFunc
	ended  bool // cancelled by the worker
}

// watch keeps a WaitDue call running for the empty queues.
func (w *worker) watch() {
	w.unwatchIfFull()
	var empty []string
	if w.phase == running {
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
	if len(empty) == 0 || !w.due(w.waiting.after) {
		return
	}
	ctx, cancel := context.WithCancel(w.claimCtx)
	w.watching = &watch{names: empty, began: w.now, cancel: cancel}
	go func() { w.woken <- w.store.WaitDue(ctx, empty...) }()
}

func (w *worker) unwatchIfFull() {
	if w.watching == nil || len(w.jobs) < w.o.Concurrency || !w.due(w.claimedAt.Add(maxFullWatch)) {
		return
	}
	w.unwatch()
	for _, s := range w.sources {
		s.empty = false
	}
}

func (w *worker) unwatch() {
	if w.watching != nil {
		w.watching.ended = true
		w.watching.cancel()
	}
}

// awake handles the result of WaitDue.
func (w *worker) awake(err error) {
	ended := w.watching
	w.watching = nil
	ended.cancel()
	switch {
	case err == nil:
		w.waiting.reset()
		for _, s := range w.sources {
			if slices.Contains(ended.names, s.name) {
				s.empty = false
				s.fireAt = w.now.Add(fireAfter)
				w.yield(s)
			}
		}
		w.emptyWakeups++
		if w.emptyWakeups > maxEmptyWakeups {
			w.waiting.after = w.now.Add(emptyWakeupPause)
		}
	case ended.ended || cancelledBy(w.claimCtx, err):
	default:
		if w.now.Sub(ended.began) >= longestPause {
			w.waiting.reset() // it has worked since the previous failure
		}
		w.failed("wait", &w.waiting, err)
		// Poll while WaitDue fails, because claims may still work.
		for _, s := range w.sources {
			if slices.Contains(ended.names, s.name) {
				s.empty = false
				s.claimAt = w.waiting.after
			}
		}
	}
}
