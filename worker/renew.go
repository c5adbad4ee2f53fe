package worker

import (
	"errors"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// renewable reports whether the lease should be renewed: the handler is running
// normally or is held, or the settlement has to wait for another commit.
func (m *claim) renewable() bool {
	if m.lost != nil {
		return false
	}
	if m.running {
		return !m.stuck
	}
	return m.held || m.deferred || m.tries > 0
}

// renewalDue reports whether any lease has used a third of its length. That
// leaves time to retry a failed renewal.
func (w *worker) renewalDue() bool {
	renewalDue := false
	for _, m := range w.jobs {
		if m.renewable() && w.due(m.leased.Add(m.source.o.Lease/3)) {
			renewalDue = true
		}
	}
	return renewalDue
}

// renew extends all leases in one commit when the first is due. If one is lost,
// the next iteration retries the others without it.
func (w *worker) renew() bool {
	return w.renewalDue() && w.extend((*claim).renewable)
}

// progressEvery is the least time between a renewal and one for progress, and
// how long a handler runs before its progress is worth a commit.
const progressEvery = time.Second

// setProgress is called by handlers.
func (w *worker) setProgress(m *claim, progress []byte) {
	if m.progress.Swap(&progress) == nil {
		w.wakeForProgress()
	}
}

func (w *worker) wakeForProgress() {
	select {
	case w.progressed <- struct{}{}:
	default:
	}
}

// writeProgress renews the leases with new progress early.
func (w *worker) writeProgress() bool {
	return w.extend(func(m *claim) bool {
		return m.progress.Load() != nil && m.renewable() && w.due(m.started.Add(progressEvery)) && w.due(w.progressAt)
	})
}

// extend renews the selected leases, and reports whether it started a call.
func (w *worker) extend(selected func(*claim) bool) bool {
	if !slices.ContainsFunc(w.jobs, selected) || !w.due(w.renewing.after) {
		return false
	}
	var kept []*claim
	var sent []*[]byte
	var changes []queue.Change
	for _, m := range w.jobs {
		if selected(m) {
			c := queue.ExtendChange{Receipt: m.d.Receipt, Lease: m.source.o.Lease}
			progress := m.progress.Swap(nil)
			// Progress must not be what keeps a renewal failing on a full disk.
			if progress != nil && w.renewing.failures == 0 {
				c.Progress = *progress
			}
			kept = append(kept, m)
			sent = append(sent, progress)
			changes = append(changes, c)
		}
	}
	w.justRenewed = true
	began := w.mark()
	w.commit(w.settleCtx, "renew", changes, func(applied []queue.Applied, err error) {
		if err != nil || w.renewing.failures > 0 {
			for i, m := range kept {
				m.progress.CompareAndSwap(nil, sent[i]) // not written
			}
		}
		w.progressAt = w.now.Add(progressEvery)
		w.renewed(kept, applied, began, err)
	})
	return true
}

func (w *worker) renewed(kept []*claim, applied []queue.Applied, began mark, err error) {
	var refused *queue.UpdateError
	switch {
	case err == nil:
		w.renewing.reset()
		for i, m := range kept {
			m.leased = w.leasedSince(began)
			m.cancelling = applied[i].Cancelling
			if m.cancelling && m.running {
				m.cancel(ErrCancelled)
			}
			if m.cancelling && m.held {
				w.release(m, ErrCancelled)
			}
		}
		w.emit(Event{Kind: eventRenewed, Count: len(kept)}, "")
	case errors.As(err, &refused) && refused.Index < len(kept) && errors.Is(refused, queue.ErrLost):
		w.renewing.reset()
		w.refuse(kept[refused.Index], refused.Err)
	case cancelledBy(w.settleCtx, err):
	default:
		w.failed("renew", &w.renewing, err)
	}
}
