package worker

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/queue"
)

// commit runs an Update in the background and calls apply from the loop. apply
// gets queue.ErrUncertain only if the outcome could not be resolved.
func (w *worker) commit(ctx context.Context, op string, changes []queue.Change, apply func([]queue.Applied, error)) {
	w.begin(op, func() func() {
		outcomes, err := w.store.Update(ctx, changes...)
		var u *queue.UncertainError
		if !errors.As(err, &u) {
			return func() {
				if err == nil {
					w.outage = false
				}
				apply(outcomes, err)
			}
		}
		original := err
		if committed, open := w.resolve(u, err); open != nil {
			outcomes = nil
			err = open
		} else if committed && len(u.Applied) == len(changes) {
			outcomes = u.Applied
			err = nil
		} else if committed && u.Refused != nil {
			outcomes = nil
			err = u.Refused
		}
		return func() {
			w.emit(Event{Kind: eventUncertain, Op: op, Err: original, Count: len(changes)}, "")
			apply(outcomes, err)
		}
	})
}

// resolve asks the store whether the commit that returned err succeeded. It
// returns an error if the commit was lost or is still uncertain.
func (w *worker) resolve(u *queue.UncertainError, err error) (committed bool, open error) {
	committed, failed := w.store.Resolve(w.settleCtx, u)
	switch {
	case failed != nil:
		return false, fmt.Errorf("%w; resolving it: %w", err, failed)
	case !committed:
		return false, fmt.Errorf("the commit did not take effect: %w", u.Err)
	}
	return true, nil
}
