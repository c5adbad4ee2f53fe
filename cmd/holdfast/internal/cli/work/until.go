//go:build unix

package work

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

var errBudget = errors.New("the time budget is used up")

// workWithinBudget limits all of work to --budget, including the wait for a lock
// that a frozen process holds. Scheduled runs would otherwise pile up.
func workWithinBudget(ctx context.Context, sess *session.Session, w config) error {
	if w.budget == 0 {
		return work(ctx, sess, w)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, w.budget, errBudget)
	defer cancel()
	err := work(ctx, sess, w)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("the store did not answer within --budget; run: %s", sess.Suggest("holdfast health {store}"))
		return clierr.With(err, clierr.Details{External: true})
	}
	return err
}

// An ending describes why the worker stopped.
type ending struct {
	reached    bool      // --until-complete or --until-idle ended it, and not a signal
	overBudget bool      // --budget did
	next       time.Time // when work is due, after --until-idle; zero: never
	damaged    int64     // messages that its claims failed for a damaged payload
}

// consume runs the worker until it has drained and all its commands have ended.
func (c *command) consume(ctx context.Context, s session.Store, w config) (end ending, err error) {
	c.claiming, c.shutdown = context.WithCancelCause(ctx)
	if w.untilComplete {
		c.running.Go(func() {
			err := awaitComplete(c.claiming, s, w.queue)
			end.reached = err == nil
			c.shutdown(err)
		})
	}
	w.options.Logger = c.log
	w.options.Observe = func(e worker.Event) {
		if e.Kind == worker.EventDamaged {
			end.damaged++
		}
	}
	q := queue.New[json.RawMessage](s, w.queue)
	if w.untilIdle {
		end.next, err = worker.RunUntilIdle(c.claiming, q, c.handle, w.options)
		if errors.Is(err, queue.ErrDamaged) { // the run has ended normally; see end.damaged
			err = nil
		}
		end.reached = ctx.Err() == nil || context.Cause(ctx) == errBudget
	} else {
		err = worker.Run(c.claiming, q, c.handle, w.options)
	}
	c.shutdown(nil)
	c.running.Wait()
	cause := context.Cause(c.claiming)
	end.overBudget = cause == errBudget
	if err == nil && !end.overBudget && !errors.Is(cause, context.Canceled) {
		err = cause
	}
	return end, err
}

// awaitComplete blocks until the queue has no live message and the ticks that
// were due have run. It fires them after the first wait, so that a full store
// can drain before it has to accept them.
func awaitComplete(ctx context.Context, s session.Store, name string) error {
	quiet := func(error) {} // the worker logs outages
	only := queue.WaitOptions{Queues: []string{name}}
	if _, err := session.Wait(ctx, s, only, quiet); err != nil {
		return err
	}
	fire := func() (time.Duration, error) { return s.FirePeriodic(ctx) }
	if _, err := session.WhileUnavailable(ctx, quiet, fire); err != nil {
		return err
	}
	_, err := session.Wait(ctx, s, only, quiet)
	return err
}

// reportDamage prints the number of damaged messages and sets the exit code to 3.
func (end ending) reportDamage(sess *session.Session, w config) {
	err := fmt.Errorf("%s in %s %w", display.Plural(end.damaged, "message"), w.queue, clierr.ErrDamagedPayloads)
	sess.Report(clierr.With(err, clierr.Details{Queue: w.queue}))
}

// log reports the ending as the last JSON line.
func (end ending) log(log *slog.Logger, w config, q queue.QueueStatus) {
	log = log.With("queue", w.queue, "failed", q.Failed)
	if w.untilComplete {
		log.Info("complete")
		return
	}
	log = log.With("pending", q.Pending, "paused", q.Paused, "over_budget", end.overBudget)
	if !end.next.IsZero() {
		log = log.With("next_due", end.next)
	}
	log.Info("idle")
}

// print reports the ending as text.
func (end ending) print(sess *session.Session, w config, q queue.QueueStatus) {
	failed := fmt.Sprint(q.Failed, " failed")
	if q.Failed > 0 {
		failed += "; run: " + sess.Suggest("holdfast ls %s --state failed {store}", w.queue)
	}
	if w.untilComplete {
		sess.Note("complete", "%s has no more work; %s", w.queue, failed)
		return
	}
	state := "is idle"
	switch {
	case q.Paused:
		state = "is paused"
	case end.overBudget:
		state = "stopped at the end of --budget"
	}
	next := "next work is due at " + display.Time(end.next)
	switch {
	case end.next.IsZero():
		next = "no work is due"
	case !end.next.After(sess.Now()):
		next = "more work is ready now"
	}
	sess.Note("idle", "%s %s; %s; %d pending, %s", w.queue, state, next, q.Pending, failed)
}
