package worker

import "context"

// collecting starts collection in its own goroutine, so that renewals never wait
// for it. Collection ends when the drain begins. The returned function stops
// the worker and waits for that goroutine.
func (w *worker) collecting() (end func()) {
	c := &collector{store: w.store, every: w.o.CollectEvery, report: w.logCollection, random: w.o.Random}
	stop := c.start(w.claimCtx)
	return func() {
		w.stop()
		stop()
	}
}

// collectOnce frees the space of the messages that a run has finished.
func (w *worker) collectOnce(ctx context.Context) {
	if w.o.CollectEvery == 0 || ctx.Err() != nil {
		return
	}
	freed, err := w.store.CollectGarbage(ctx)
	if cancelledBy(ctx, err) {
		err = nil // the next run starts with a collection
	}
	if freed > 0 || err != nil {
		w.logCollection(freed, err)
	}
}

func (w *worker) logCollection(freed int64, err error) {
	w.guard("log", func() {
		if err != nil {
			w.o.Logger.WarnContext(w.base, "worker: could not free disk space", "error", err)
		} else {
			w.o.Logger.InfoContext(w.base, "worker: freed disk space", "bytes", freed)
		}
	})
}
