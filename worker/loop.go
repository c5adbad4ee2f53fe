package worker

import (
	"context"
	"errors"
	"time"

	"example.com/holdfast/queue"
)

// A worker is the state of one Run. Only the loop changes its fields. Other
// goroutines communicate through the channels.
type worker struct {
	store   queue.Store
	sources []*source
	o       Options
	lease   time.Duration // the shortest of the sources

	base      context.Context // for handlers and logs; never cancelled
	claimCtx  context.Context // for claims, reaps and waits; ends when the drain starts
	settleCtx context.Context // for settlements and renewals; ends at the last timeout
	stop      context.CancelFunc
	kill      context.CancelFunc

	jobs      []*claim
	results   chan result
	returned  chan func() // callbacks of finished store calls
	calling   bool        // a store call is in progress
	woken     chan error  // results of WaitDue
	watching  *watch
	claimedAt time.Time // when the last claim returned

	sideCalls  int  // Reap, FirePeriodic and WaitCancelled calls in progress
	firing     bool // one of them is FirePeriodic
	cancels    cancelWatch
	progressed chan struct{} // a handler has reported progress
	progressAt time.Time     // earliest time of the next renewal for progress

	now   time.Time // start of this iteration, with a monotonic reading
	seen  time.Time // the wall clock at the same moment
	wake  time.Time // next timer; zero: none
	jumps int       // seen so far

	settling, renewing, reaping, waiting, fires callBackoff
	timings                                     timings

	isolation isolation
	slow      slowCalls
	repeats   repeats
	untilIdle *untilIdle // nil in Run

	claimLimit   int  // below Concurrency after a claim was refused as too large
	passed       bool // the last batch skipped a queue whose claims are failing
	justRenewed  bool // the last store call was a renewal
	emptyWakeups int  // consecutive wake-ups that found no message

	reapAt    time.Time
	reapBegan time.Time // of the call in progress; zero: none
	delays    int       // consecutive postponements of reaping
	outage    bool      // the store was unavailable, and no Update has succeeded since
	reapSet   int       // next index into reapSets

	phase phase
	until time.Time // when the phase ends
	err   error     // first fatal error
}

func newWorker(ctx context.Context, store queue.Store, sources []source, o Options) *worker {
	w := &worker{
		store: store, o: o, claimLimit: o.Concurrency,
		base:     context.WithoutCancel(ctx),
		results:  make(chan result, o.Concurrency),
		returned: make(chan func()),
		woken:    make(chan error),

		progressed: make(chan struct{}, 1),
	}
	for _, s := range sources {
		s.fireAt = time.Now().Add(fireAfter)
		w.sources = append(w.sources, &s)
		if w.lease == 0 || s.o.Lease < w.lease {
			w.lease = s.o.Lease
		}
	}
	w.claimCtx, w.stop = context.WithCancel(ctx)
	w.settleCtx, w.kill = context.WithCancel(w.base)
	return w
}

// run is the main loop. Each iteration starts the work that is due, then waits
// for an event or the timer.
func (w *worker) run(ctx context.Context) error {
	defer w.kill()
	defer w.collecting()()
	w.now = time.Now()
	w.seen = w.wall(w.now)
	w.reapAt = w.now
	timer := time.NewTimer(0)
	defer timer.Stop()
	cancelled := ctx.Done()
	for {
		w.wake = time.Time{}
		if ctx.Err() != nil {
			cancelled = nil
			w.drain(w.o.Drain)
		}
		w.advance()
		w.reportStuck()
		w.startHeld()
		w.watch()
		w.watchCancels()
		w.firePeriodic()
		if w.finished() {
			return w.end()
		}
		if !w.calling && w.phase != ended {
			w.call()
		}
		w.reportSlow()
		timer.Stop()
		if !w.wake.IsZero() {
			timer.Reset(time.Until(w.wake))
		}
		var happened func()
		select {
		case <-cancelled:
			happened = func() {} // handled at the top of the loop
		case r := <-w.results:
			happened = func() { w.finish(r.m, r.v) }
		case happened = <-w.returned:
		case <-w.progressed:
			happened = func() {}
		case err := <-w.woken:
			happened = func() { w.awake(err) }
		case <-timer.C:
			happened = func() {}
		}
		w.tick() // handle the event with the current time
		happened()
		w.finishMore()
	}
}

// finishMore collects all waiting results, so that they share one commit.
func (w *worker) finishMore() {
	for {
		select {
		case r := <-w.results:
			w.finish(r.m, r.v)
		default:
			return
		}
	}
}

// due reports whether t has been reached. If not, it schedules a wake-up for t.
func (w *worker) due(t time.Time) bool {
	if !t.After(w.now) {
		return true
	}
	if w.wake.IsZero() || t.Before(w.wake) {
		w.wake = t
	}
	return false
}

// call starts the most urgent store call. Calls run one at a time, which fixes
// their order. Renewing comes before reaping, so that the worker does not reap
// its own leases. Reaping comes before claiming, so that a busy queue cannot
// starve it. Work goes first after a renewal, so that a very slow store still
// makes progress.
func (w *worker) call() {
	if w.awaitsReap() {
		return
	}
	if w.justRenewed {
		w.justRenewed = false
		if w.work() {
			return
		}
	}
	if w.renew() || w.reap() || w.writeProgress() || w.work() {
		return
	}
	w.checkIdle()
}

// begin runs call in the background. The loop then runs the function it returns.
func (w *worker) begin(op string, call func() (apply func())) {
	w.calling = true
	c := w.callBegan(op)
	go func() {
		apply := call()
		w.returned <- func() {
			w.calling = false
			w.callReturned(c)
			if took := w.now.Sub(c.began); took >= w.lease/3 {
				w.postponeReap(took) // other workers could not renew either
			}
			apply()
		}
	}()
}

// beginSide runs call in the background, and the loop then runs the function it
// returns. Unlike begin, it lets the loop start other store calls meanwhile.
func (w *worker) beginSide(op string, call func() (apply func())) {
	c := w.callBegan(op)
	w.beginWait(func() func() {
		apply := call()
		return func() {
			w.callReturned(c)
			apply()
		}
	})
}

// beginWait runs a call beside the others that may block for any time, and is
// therefore never reported as slow.
func (w *worker) beginWait(call func() (apply func())) {
	w.sideCalls++
	go func() {
		apply := call()
		w.returned <- func() { w.sideCalls--; apply() }
	}()
}

// failed records a failed store call, and stops the worker if the error is
// fatal or has occurred too often. Callers filter out cancellations by
// shutdown.
func (w *worker) failed(op string, p *callBackoff, err error) {
	pause := p.fail(w.now, w.o.Random)
	if temporary(err) {
		p.uncounted++
	}
	if errors.Is(err, queue.ErrUnavailable) {
		pause = min(pause, outagePause-w.o.Random(outagePause/2))
		p.after = w.now.Add(pause)
		w.postponeForOutage()
	}
	e := Event{Kind: EventStoreFailed, Op: op, Err: err, Delay: pause, Count: p.failures}
	giveUp := &storeError{Op: op, Err: err}
	switch {
	case w.fatal(err):
		giveUp.Failures = 1
	case w.o.StoreFailures > 0 && w.countedFailures(op, p) >= w.o.StoreFailures:
		giveUp.Failures = p.failures
	default:
		w.emit(e, "")
		return
	}
	e.Delay = 0 // there is no retry
	w.emit(e, "")
	w.fail(giveUp)
}

// countedFailures returns how many of the consecutive failures of op count
// towards StoreFailures. Handlers do not depend on reaps and watches, but the
// end of RunUntilIdle does.
func (w *worker) countedFailures(op string, p *callBackoff) int {
	background := op == "reap" || op == "watch"
	switch {
	case background && (w.untilIdle == nil || len(w.jobs) > 0):
		return 0
	case w.untilIdle != nil:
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
func (w *worker) fatal(err error) bool {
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
