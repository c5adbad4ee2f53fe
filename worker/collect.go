package worker

import (
	"errors"
	"sync"
	"time"

	"example.com/holdfast/queue"
)

// collecting starts periodic collection in its own goroutine, so that renewals
// never wait for it. The returned function stops it and waits.
func (w *worker) collecting() (end func()) {
	var calls sync.WaitGroup
	if w.o.CollectEvery > 0 {
		calls.Go(w.collect)
	}
	return func() {
		w.stop()
		calls.Wait()
	}
}

// collectIfFull starts the next collection early if err is queue.ErrFull.
func (w *worker) collectIfFull(err error) {
	if errors.Is(err, queue.ErrFull) {
		select {
		case w.collectNow <- struct{}{}:
		default: // already requested
		}
	}
}

// collect ends when the drain begins.
func (w *worker) collect() {
	for w.claimCtx.Err() == nil {
		freed, err := w.store.(queue.Collector).CollectGarbage(w.claimCtx)
		w.guard("log", func() {
			if freed > 0 {
				w.o.Logger.InfoContext(w.base, "worker: freed disk space", "bytes", freed)
			}
			if err != nil && !cancelledBy(w.claimCtx, err) {
				w.o.Logger.WarnContext(w.base, "worker: could not free disk space", "error", err)
			}
		})
		spread := w.o.CollectEvery / 10
		select {
		case <-w.claimCtx.Done():
		case <-w.collectNow:
		case <-time.After(w.o.CollectEvery - spread + w.o.hooks.draw(2*spread)):
		}
	}
}
