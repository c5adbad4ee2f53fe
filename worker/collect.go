package worker

import (
	"context"
	"errors"
	"time"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// reportEvery limits how often a collector reports.
const reportEvery = time.Minute

// StartCollector frees the disk space of finished messages in a new goroutine, for
// a process that runs no worker, such as a server. A worker does the same with
// Options.CollectEvery. Only the file engine needs it.
//
// It collects at once, at the interval every with 10% jitter, and whenever disk
// space or inodes run short. It continues after errors, until ctx ends or stop is
// called. stop waits for the goroutine. If every is not positive, it never collects.
//
// report, which may be nil, receives either the bytes freed since its last such
// call, or an error. It receives each at most once per minute, or per interval if
// that is shorter. An error that stays the same is repeated only after the interval.
// A collection that a backup or another collection has postponed is reported only
// if the one before it was postponed too.
func StartCollector(ctx context.Context, store queue.Store, every time.Duration, report func(freed int64, err error)) (stop func()) {
	if report == nil {
		report = func(int64, error) {}
	}
	c := &collector{store: store, every: min(every, rules.MaxLease), report: report, random: uniform}
	return c.start(ctx)
}

// A collector runs the garbage collections of a process.
type collector struct {
	store  queue.Store
	every  time.Duration
	report func(freed int64, err error)
	random randomFunc

	freed                 int64     // not reported yet
	lastFreed, lastFailed time.Time // when each was reported
	failure               string    // the last reported error
	deferred              bool      // the last collection was postponed
}

// start collects in a new goroutine. stop ends it and waits for it.
func (c *collector) start(ctx context.Context) (stop func()) {
	if c.every <= 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			c.collect(ctx)
			c.wait(ctx)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func (c *collector) collect(ctx context.Context) {
	freed, err := c.store.CollectGarbage(ctx)
	c.freed += freed
	if c.freed > 0 && time.Since(c.lastFreed) >= min(reportEvery, c.shortestInterval()) {
		c.report(c.freed, nil)
		c.freed = 0
		c.lastFreed = time.Now()
	}
	// Workers that start together postpone each other's first collection.
	again := c.deferred
	c.deferred = errors.Is(err, filestore.ErrDeferred)
	if !c.deferred || again {
		c.reportError(ctx, err)
	}
}

// wait returns when the next collection is due, or when ctx ends.
func (c *collector) wait(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.shortestInterval()+c.random(c.every/5))
	defer cancel()
	for ctx.Err() == nil {
		err := c.store.WaitGarbage(ctx)
		if err == nil {
			return
		}
		c.reportError(ctx, err)
		select {
		case <-ctx.Done():
		case <-time.After(reportEvery):
		}
	}
}

func (c *collector) shortestInterval() time.Duration { return c.every - c.every/10 }

func (c *collector) reportError(ctx context.Context, err error) {
	if err == nil || errors.Is(err, ctx.Err()) {
		return
	}
	quiet := c.shortestInterval()
	if err.Error() != c.failure {
		quiet = min(quiet, reportEvery)
	}
	if time.Since(c.lastFailed) >= quiet {
		c.report(0, err)
		c.failure = err.Error()
		c.lastFailed = time.Now()
	}
}

// collecting starts collection in its own goroutine, so that renewals never wait
// for it. Collection ends when the drain begins. The returned function stops
// the worker and waits for that goroutine.
func (w *worker) collecting() (end func()) {
	c := &collector{store: w.store, every: w.o.CollectEvery, report: w.events.logCollection, random: w.o.Random}
	stop := c.start(w.shutdown.claimCtx)
	return func() {
		w.shutdown.stop()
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
		w.events.logCollection(freed, err)
	}
}
