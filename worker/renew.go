package worker

import (
	"errors"

	"example.com/holdfast/queue"
)

// renewable reports whether the lease should be renewed: the handler is running
// normally, or the settlement is being retried.
func (m *job) renewable() bool {
	if m.running {
		return m.lost == nil && !m.stuck
	}
	return m.tries > 0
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
	if !w.renewalDue() || !w.due(w.renewing.after) {
		return false
	}
	var kept []*job
	var changes []queue.Change
	for _, m := range w.jobs {
		if m.renewable() {
			kept = append(kept, m)
			changes = append(changes, queue.ExtendChange{Receipt: m.d.Receipt, Lease: m.source.o.Lease})
		}
	}
	w.justRenewed = true
	began := w.mark()
	w.commit(w.settleCtx, "renew", changes, func(_ []queue.Applied, err error) { w.renewed(kept, began, err) })
	return true
}

func (w *worker) renewed(kept []*job, began mark, err error) {
	var refused *queue.UpdateError
	switch {
	case err == nil:
		w.renewing.reset()
		for _, m := range kept {
			m.leased = w.leasedSince(began)
		}
		w.emit(Event{Kind: EventRenewed, Count: len(kept)}, "")
	case errors.As(err, &refused) && refused.Index < len(kept) && errors.Is(refused, queue.ErrLost):
		w.renewing.reset()
		w.refuse(kept[refused.Index], refused.Err)
	case cancelledBy(w.settleCtx, err):
	default:
		w.failed("renew", &w.renewing, err)
	}
}
