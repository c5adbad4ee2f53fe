package worker

import (
	"errors"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// A renewer extends the leases of the worker's claims, and writes their progress
// in the same commits.
type renewer struct {
	*env
	settler *settler

	backoff     callBackoff
	justRenewed bool      // the last store call was a renewal
	progressAt  time.Time // earliest time of the next renewal for progress
}

// takeJustRenewed reports, once, that the last store call was a renewal.
func (r *renewer) takeJustRenewed() bool {
	just := r.justRenewed
	r.justRenewed = false
	return just
}

// renewAll makes the next store call a renewal of every lease.
func (r *renewer) renewAll() {
	r.justRenewed = false
	for _, m := range r.slots.claims {
		m.leased = time.Time{}
	}
}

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

// due reports whether any lease has used a third of its length. That
// leaves time to retry a failed renewal.
func (r *renewer) due() bool {
	renewalDue := false
	for _, m := range r.slots.claims {
		if m.renewable() && r.clock.due(m.leased.Add(m.source.o.Lease/3)) {
			renewalDue = true
		}
	}
	return renewalDue
}

// renew extends all leases in one commit when the first is due. If one is lost,
// the next iteration retries the others without it.
func (r *renewer) renew() bool {
	return r.due() && r.extend((*claim).renewable)
}

// progressEvery is the least time between a renewal and one for progress, and
// how long a handler runs before its progress is worth a commit.
const progressEvery = time.Second

// writeProgress renews the leases with new progress early.
func (r *renewer) writeProgress() bool {
	return r.extend(func(m *claim) bool {
		return m.progress.Load() != nil && m.renewable() && r.clock.due(m.started.Add(progressEvery)) && r.clock.due(r.progressAt)
	})
}

// extend renews the selected leases, and reports whether it started a call.
func (r *renewer) extend(selected func(*claim) bool) bool {
	if !slices.ContainsFunc(r.slots.claims, selected) || !r.clock.due(r.backoff.after) {
		return false
	}
	var kept []*claim
	var sent []*[]byte
	var changes []queue.Change
	for _, m := range r.slots.claims {
		if selected(m) {
			c := queue.ExtendChange{Receipt: m.d.Receipt, Lease: m.source.o.Lease}
			progress := m.progress.Swap(nil)
			// Progress must not be what keeps a renewal failing on a full disk.
			if progress != nil && r.backoff.failures == 0 {
				c.Progress = *progress
			}
			kept = append(kept, m)
			sent = append(sent, progress)
			changes = append(changes, c)
		}
	}
	r.justRenewed = true
	began := r.clock.mark()
	r.calls.commit(r.shutdown.settleCtx, OpRenew, changes, func(applied []queue.Applied, err error) {
		if err != nil || r.backoff.failures > 0 {
			for i, m := range kept {
				m.progress.CompareAndSwap(nil, sent[i]) // not written
			}
		}
		r.progressAt = r.clock.now.Add(progressEvery)
		r.renewed(kept, applied, began, err)
	})
	return true
}

func (r *renewer) renewed(kept []*claim, applied []queue.Applied, began mark, err error) {
	var refused *queue.UpdateError
	switch {
	case err == nil:
		r.backoff.reset()
		for i, m := range kept {
			m.leased = r.clock.leasedSince(began)
			m.cancelling = applied[i].Cancelling
			if m.cancelling && m.running {
				m.cancel(ErrCancelled)
			}
			if m.cancelling && m.held {
				r.slots.release(m, ErrCancelled)
			}
		}
		r.events.emit(Event{Kind: eventRenewed, Count: len(kept)}, "")
	case errors.As(err, &refused) && refused.Index < len(kept) && errors.Is(refused, queue.ErrLost):
		r.backoff.reset()
		r.settler.refuse(kept[refused.Index], refused.Err)
	case cancelledBy(r.shutdown.settleCtx, err):
	default:
		r.failures.record(OpRenew, &r.backoff, err)
	}
}
