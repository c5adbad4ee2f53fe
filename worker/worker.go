package worker

import (
	"context"
	"time"

	"example.com/holdfast/queue"
)

// A worker is the state of one Run. Its own methods are the loop and whatever
// involves several parts. Only the loop's goroutine changes a part. Other
// goroutines communicate through channels.
type worker struct {
	*env

	runner    *runner      // starts handlers
	planner   *planner     // chooses what the next commit settles and claims
	settler   *settler     // handles what the store says to a settlement
	renewer   *renewer     // keeps leases and writes progress
	reaper    *reaper      // ends expired leases
	waiter    *waiter      // waits for messages in empty queues
	cancels   *cancelWatch // waits for cancellations
	ticker    *ticker      // fires schedules while the worker is full
	isolation *isolation   // runs repeatedly reaped messages alone
	untilIdle *untilIdle   // ends RunUntilIdle; nil in Run
}

// An env is what the parts of a worker have in common. Its fields are set once,
// and none of them refers to a part. Each type from clock to failurePolicy uses
// only those above it.
type env struct {
	store   queue.Store
	o       Options
	sources sources
	lease   time.Duration // the shortest of the sources

	clock    *clock
	events   *reporter
	slots    *slots
	shutdown *shutdown
	reaps    *reapSchedule
	calls    *calls
	failures *failurePolicy
}

// newWorker returns a worker that drains when ctx ends. A finite one also stops
// when it is idle. The options have been checked.
func newWorker(ctx context.Context, store queue.Store, sources sources, o Options, finite bool) *worker {
	e := newEnv(ctx, store, sources, o, finite)
	w := &worker{env: e}
	w.runner = newRunner(ctx, e)
	w.settler = &settler{env: e}
	w.isolation = &isolation{env: e, runner: w.runner}
	w.planner = &planner{env: e, settler: w.settler, isolation: w.isolation, claimLimit: o.Concurrency}
	w.renewer = &renewer{env: e, settler: w.settler}
	w.reaper = &reaper{env: e, renewer: w.renewer}
	w.waiter = &waiter{env: e, woken: make(chan error)}
	w.cancels = &cancelWatch{env: e}
	w.ticker = &ticker{env: e}
	if finite {
		w.untilIdle = newUntilIdle(ctx, w)
		w.runner.comparesCheckpoints = true
	}
	return w
}

func newEnv(ctx context.Context, store queue.Store, sources sources, o Options, finite bool) *env {
	e := &env{store: store, o: o, sources: sources, lease: sources.shortestLease()}
	e.clock = &clock{wall: o.Now}
	e.events = &reporter{clock: e.clock, ctx: context.WithoutCancel(ctx), logger: o.Logger, observe: o.Observe}
	e.slots = &slots{clock: e.clock, events: e.events, size: o.Concurrency, grace: o.Grace, random: o.Random}
	e.shutdown = newShutdown(ctx, e.clock, e.events, e.slots)
	e.reaps = &reapSchedule{clock: e.clock, events: e.events, slots: e.slots, lease: e.lease}
	e.calls = &calls{
		clock: e.clock, events: e.events, shutdown: e.shutdown, reaps: e.reaps, store: store, lease: e.lease,
		returned: make(chan func()), slow: slowCalls{clock: e.clock, events: e.events},
	}
	e.failures = &failurePolicy{
		clock: e.clock, events: e.events, slots: e.slots, shutdown: e.shutdown, reaps: e.reaps,
		limit: o.StoreFailures, finite: finite, random: o.Random,
	}
	return e
}
