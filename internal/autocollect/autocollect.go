// Package autocollect runs the garbage collections of a process that was asked
// to collect: a worker or a server. It imports only package queue.
package autocollect

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"example.com/holdfast/queue"
)

// Options configures Start.
type Options struct {
	// Every is the longest time between two collections, with 10% jitter. It must
	// be positive.
	Every time.Duration

	// Report receives either the bytes freed since its last such call, or an
	// error. It receives each at most once per minute, or per Every if that is
	// shorter. An error that stays the same is repeated only after Every.
	Report func(freed int64, err error)

	// Draw returns a random duration from 0 to most. Nil: math/rand/v2.
	Draw func(most time.Duration) time.Duration
}

const reportEvery = time.Minute

// Start collects in a new goroutine: at once, at the interval, and whenever
// WaitGarbage returns. It continues after errors, until ctx ends or stop is
// called. stop waits for the goroutine.
func Start(ctx context.Context, store queue.Store, o Options) (stop func()) {
	if o.Draw == nil {
		o.Draw = func(most time.Duration) time.Duration { return rand.N(most + 1) }
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	l := &loop{Options: o, store: store}
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			l.collect(ctx)
			l.wait(ctx)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

type loop struct {
	Options
	store queue.Store

	freed                 int64     // not reported yet
	lastFreed, lastFailed time.Time // when each was reported
	failure               string    // the last reported error
}

func (l *loop) collect(ctx context.Context) {
	freed, err := l.store.CollectGarbage(ctx)
	l.freed += freed
	if l.freed > 0 && time.Since(l.lastFreed) >= min(reportEvery, l.shortestInterval()) {
		l.Report(l.freed, nil)
		l.freed = 0
		l.lastFreed = time.Now()
	}
	l.reportError(ctx, err)
}

// wait returns when the next collection is due, or when ctx ends.
func (l *loop) wait(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, l.shortestInterval()+l.Draw(l.Every/5))
	defer cancel()
	for ctx.Err() == nil {
		err := l.store.WaitGarbage(ctx)
		if err == nil {
			return
		}
		l.reportError(ctx, err)
		select {
		case <-ctx.Done():
		case <-time.After(reportEvery):
		}
	}
}

func (l *loop) shortestInterval() time.Duration { return l.Every - l.Every/10 }

func (l *loop) reportError(ctx context.Context, err error) {
	if err == nil || errors.Is(err, ctx.Err()) {
		return
	}
	quiet := l.shortestInterval()
	if err.Error() != l.failure {
		quiet = min(quiet, reportEvery)
	}
	if time.Since(l.lastFailed) >= quiet {
		l.Report(0, err)
		l.failure = err.Error()
		l.lastFailed = time.Now()
	}
}
