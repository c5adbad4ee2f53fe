package worker

import (
	"context"
	"time"
)

// run is the main loop. Each iteration starts the work that is due, then waits
// for an event or the timer.
func (w *worker) run(ctx context.Context) error {
	defer w.shutdown.kill()
	defer w.collecting()()
	w.clock.read()
	timer := time.NewTimer(0)
	defer timer.Stop()
	cancelled := ctx.Done()
	for {
		w.clock.clearWake()
		if ctx.Err() != nil {
			cancelled = nil
			w.shutdown.drain(w.o.Drain)
		}
		w.shutdown.advance()
		w.slots.reportStuck()
		w.isolation.startHeld()
		w.waiter.watch()
		w.cancels.watch()
		w.ticker.fire()
		if w.finished() {
			return w.shutdown.end()
		}
		if !w.calls.busy && w.shutdown.phase != ended {
			w.call()
		}
		w.calls.slow.report()
		timer.Stop()
		if !w.clock.wake.IsZero() {
			timer.Reset(time.Until(w.clock.wake))
		}
		var happened func()
		select {
		case <-cancelled:
			happened = func() {} // handled at the top of the loop
		case r := <-w.runner.results:
			happened = func() { w.finish(r.m, r.v) }
		case happened = <-w.calls.returned:
		case <-w.runner.progressed:
			happened = func() {}
		case err := <-w.waiter.woken:
			happened = func() { w.waiter.awake(err) }
		case <-timer.C:
			happened = func() {}
		}
		w.tick() // handle the event with the current time
		happened()
		w.finishMore()
	}
}

// call starts the most urgent store call. Calls run one at a time, which fixes
// their order. Renewing comes before reaping, so that the worker does not reap
// its own leases. Reaping comes before claiming, so that a busy queue cannot
// starve it. Work goes first after a renewal, so that a very slow store still
// makes progress.
func (w *worker) call() {
	if w.reaper.blocksCalls() {
		return
	}
	if w.renewer.takeJustRenewed() && w.work() {
		return
	}
	if w.renewer.renew() || w.reaper.start() || w.renewer.writeProgress() || w.work() {
		return
	}
	if w.untilIdle != nil {
		w.untilIdle.check()
	}
}

// finished reports whether Run can return.
func (w *worker) finished() bool {
	if w.shutdown.phase == running || !w.calls.idle() || w.waiter.watching != nil {
		return false
	}
	// After a fatal error, do not retry failed settlements.
	giveUp := w.shutdown.err != nil && w.shutdown.phase == releasing && w.settler.failing()
	return len(w.slots.claims) == 0 || w.shutdown.phase == ended || giveUp
}
