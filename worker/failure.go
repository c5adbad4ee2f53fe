package worker

import (
	"context"
	"errors"

	"example.com/holdfast/queue"
)

// A failurePolicy decides whether a failed store call is retried, and when, or
// whether it stops the worker.
type failurePolicy struct {
	clock    *clock
	events   *reporter
	slots    *slots
	shutdown *shutdown
	reaps    *reapSchedule
	limit    int  // Options.StoreFailures
	finite   bool // the worker is that of RunUntilIdle
	random   randomFunc
}

// record counts a failed store call, and stops the worker if the error is
// fatal or has occurred too often. Callers filter out cancellations by
// shutdown.
func (f *failurePolicy) record(op Op, p *callBackoff, err error) {
	pause := p.fail(f.clock.now, f.random)
	if temporary(err) {
		p.uncounted++
	}
	if errors.Is(err, queue.ErrUnavailable) {
		pause = min(pause, outagePause-f.random(outagePause/2))
		p.after = f.clock.now.Add(pause)
		f.reaps.postponeForOutage()
	}
	e := Event{Kind: EventStoreFailed, Op: op, Err: err, Delay: pause, Count: p.failures}
	giveUp := &storeError{Op: op, Err: err}
	switch {
	case fatal(err):
		giveUp.Failures = 1
	case f.limit > 0 && f.counted(op, p) >= f.limit:
		giveUp.Failures = p.failures
	default:
		f.events.emit(e, "")
		return
	}
	e.Delay = 0 // there is no retry
	f.events.emit(e, "")
	f.shutdown.fail(giveUp)
}

// counted returns how many of the consecutive failures of op count
// towards StoreFailures. Handlers do not depend on reaps and watches, but the
// end of RunUntilIdle does.
func (f *failurePolicy) counted(op Op, p *callBackoff) int {
	background := op == OpReap || op == OpWatch
	switch {
	case background && (!f.finite || len(f.slots.claims) > 0):
		return 0
	case f.finite:
		return p.failures
	}
	return p.failures - p.uncounted
}

// temporary reports whether err describes a condition that ends without a
// restart of the worker, or that concerns only some messages.
func temporary(err error) bool {
	for _, target := range []error{queue.ErrUnavailable, queue.ErrFull, queue.ErrImporting, queue.ErrTooLarge} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// fatal reports whether retrying cannot cure err.
func fatal(err error) bool {
	if errors.Is(err, queue.ErrTooLarge) {
		return false // it depends on the messages, not on the worker's options
	}
	for _, target := range []error{queue.ErrInvalid, queue.ErrClosed, errors.ErrUnsupported} {
		if errors.Is(err, target) {
			return true
		}
	}
	return needsOperator(err)
}

// needsOperator excludes uncertain commits, which the next call resolves.
func needsOperator(err error) bool {
	return errors.Is(err, queue.ErrNeedsOperator) && !errors.Is(err, queue.ErrUncertain)
}

// cancelledBy reports whether err only means that ctx ended before the call
// entered a commit.
func cancelledBy(ctx context.Context, err error) bool {
	return ctx.Err() != nil && errors.Is(err, ctx.Err()) && !errors.Is(err, queue.ErrUncertain)
}
