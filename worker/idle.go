package worker

import (
	"context"
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// RunUntilIdle is [Run] for a program that a scheduler starts, such as cron or
// termux-job-scheduler. It reaps, fires the due ticks and handles messages until
// none is ready. If CollectEvery is set, it then collects once more.
//
// It returns the time at which work is due next: the present if some is ready,
// and zero if none is expected. While other workers hold leases, that time is at
// most one Lease away, because those workers may be dead.
//
// If its claims have failed messages for a damaged payload or checkpoint, it
// finishes the other work and then returns an error that wraps the first
// *[queue.DamagedError], and so [queue.ErrDamaged]. next is valid with that
// error. Any other error takes its place. A message that fails for another
// reason is not an error.
//
// For a time budget, give ctx a deadline. At the deadline the worker drains as
// Run does, and that is not an error. Without one, it runs for as long as
// producers or schedules add messages as fast as it handles them.
//
// So that a job that is too long for the budget does not use up every run, an
// attempt that the drain stops counts as a failure if it began in the first half
// of the budget and has not changed its checkpoint. A message's first attempt is
// exempt.
//
// With a budget, it also waits for a message that can be claimed within 30 s and
// before the deadline, such as after a retry delay, a rate window or a timed
// pause. It does not wait for a tick. It stops waiting once a minute has passed
// without an ack or the end of an attempt that changed its checkpoint.
//
// A message that has snoozed runs again in the same call only if that attempt
// changed its checkpoint. One that has asked for a pause also runs again for as
// long as the worker would wait.
//
// Unlike in Run, StoreFailures also limits the failures that Run waits out, such
// as an unreachable server.
func RunUntilIdle[T any](ctx context.Context, q queue.Queue[T], h Handler[T], o Options) (next time.Time, err error) {
	p := NewPool(q.Store(), o)
	Add(p, q, h, Options{})
	return p.RunUntilIdle(ctx)
}

// RunUntilIdle is [RunUntilIdle] for the queues of the pool.
func (p *Pool) RunUntilIdle(ctx context.Context) (next time.Time, err error) {
	w, err := p.newWorker(ctx, true)
	if err != nil {
		return time.Time{}, err
	}
	if err := w.run(ctx); err != nil {
		return time.Time{}, err
	}
	w.collectOnce(ctx)
	next, err = w.untilIdle.nextWork(ctx)
	if err != nil {
		return time.Time{}, err
	}
	return next, w.untilIdle.damageError()
}

// untilIdle ends RunUntilIdle when no work is left.
type untilIdle struct {
	*env
	reaper *reaper
	waiter *waiter

	began      time.Time
	deadline   time.Time // of the budget; zero: none
	progressAt time.Time // of the start, or of the last ack or changed checkpoint
	checks     callBackoff

	// returned has the messages whose last attempt in this run neither failed nor
	// made progress: they snoozed, paused or had no handler.
	returned map[queue.Ref]Action

	damaged      int // messages that claims have failed
	firstDamaged *queue.DamagedError
}

func newUntilIdle(ctx context.Context, w *worker) *untilIdle {
	u := &untilIdle{env: w.env, reaper: w.reaper, waiter: w.waiter, returned: map[queue.Ref]Action{}}
	u.began = time.Now()
	u.progressAt = u.began
	u.deadline, _ = ctx.Deadline()
	return u
}

// noteDamage records a message that a claim has failed.
func (u *untilIdle) noteDamage(d *queue.DamagedError) {
	if u.damaged == 0 {
		u.firstDamaged = d
	}
	u.damaged++
}

// damageError describes the messages that claims have failed, or returns nil.
func (u *untilIdle) damageError() error {
	switch u.damaged {
	case 0:
		return nil
	case 1:
		return u.firstDamaged
	}
	return fmt.Errorf("%d messages were damaged; the first is %w", u.damaged, u.firstDamaged)
}

// maxIdleWakeups ends RunUntilIdle if the store keeps reporting work that no
// claim finds.
const maxIdleWakeups = 100

// A run with a budget waits for a message for at most longestIdleWait at a time,
// and until maxWithoutProgress after its last progress. The extra millisecond
// admits a delay of 30 s, whose end the store rounds up.
const (
	longestIdleWait    = 30*time.Second + time.Millisecond
	maxWithoutProgress = time.Minute
)

// check stops RunUntilIdle if no work is left. An empty claim does not prove
// that, because a reap or a follow-up may have added a message since.
func (u *untilIdle) check() {
	if u.shutdown.phase != running || !u.reaper.caughtUp() || len(u.slots.claims) > 0 {
		return
	}
	if slices.ContainsFunc(u.sources, func(s *source) bool { return !s.empty }) || !u.clock.due(u.checks.after) {
		return
	}
	names := u.sources.names()
	skipped := u.skipped()
	u.calls.begin(OpWait, func() func() {
		due, err := u.nextDue(u.shutdown.claimCtx, names, skipped)
		return func() { u.checked(due, err) }
	})
}

// skipped returns the messages that a run with a budget does not wait for.
func (u *untilIdle) skipped() (refs []queue.Ref) {
	if u.deadline.IsZero() {
		return nil
	}
	for ref, action := range u.returned {
		if action != ActionPause {
			refs = append(refs, ref)
		}
	}
	return refs
}

// nextDue is the store's NextDue, but it does not let the run wait if only the
// skipped messages are waiting. It does not run in the loop's goroutine.
func (u *untilIdle) nextDue(ctx context.Context, names []string, skipped []queue.Ref) (queue.Due, error) {
	due, err := u.store.NextDue(ctx, names...)
	if err != nil || due.MessageIn == 0 || due.MessageIn > longestIdleWait || len(skipped) == 0 {
		return due, err
	}
	status, err := u.store.Status(ctx, queue.StatusOptions{Queues: names})
	if err != nil {
		return due, err
	}
	var others uint64
	for _, q := range status.Queues {
		others += q.Ready + q.Scheduled
	}
	if others > uint64(len(skipped)) {
		return due, nil
	}
	// A skipped message may have expired since, or gone to another worker.
	for _, ref := range skipped {
		outcome, err := u.store.Outcome(ctx, ref)
		if err != nil {
			return due, err
		}
		if others > 0 && (outcome.State == queue.Ready || outcome.State == queue.Scheduled) {
			others--
		}
	}
	if others == 0 {
		due.MessageIn = 0
	}
	return due, nil
}

// checked stops the run or schedules the next check. Until then, WaitDue wakes
// the worker as usual.
func (u *untilIdle) checked(due queue.Due, err error) {
	messageAt := u.clock.now.Add(due.MessageIn)
	switch {
	case cancelledBy(u.shutdown.claimCtx, err):
	case err != nil:
		u.failures.record(OpWait, &u.checks, err)
	case due.Ready && u.waiter.emptyWakeups < maxIdleWakeups:
		u.checks.reset()
		u.checks.after = u.clock.now.Add(emptyWakeupPause)
	case due.MessageIn > 0 && due.MessageIn <= longestIdleWait && u.mayWaitUntil(messageAt):
		u.checks.reset()
		u.checks.after = messageAt
	default:
		u.shutdown.stopClaiming(0)
	}
}

// mayWaitUntil reports whether the run has a budget that lasts beyond t, and has
// made progress recently enough to wait until then.
func (u *untilIdle) mayWaitUntil(t time.Time) bool {
	return t.Before(u.deadline) && t.Sub(u.progressAt) <= maxWithoutProgress
}

// noteResult records how a handler has ended.
func (u *untilIdle) noteResult(m *claim, v verdict) {
	ref := m.d.Receipt.Ref()
	delete(u.returned, ref)
	switch {
	case v.acks() || m.advanced.Load() || v.checkpoint != nil:
		u.progressAt = u.clock.now
	case v.sleeps: // its checkpoint keeps it from repeating any work
	case v.action == ActionSnooze || v.action == ActionPause || v.action == ActionUnhandled:
		u.returned[ref] = v.action
	}
}

// snoozeAgain returns a message to its queue, without running the handler, if it
// must not run again in this RunUntilIdle. Otherwise the first messages of a long
// backlog would be due again before the last had their turn. The delay grows
// with the run, so that it soon outlasts a pass over the queue.
func (u *untilIdle) snoozeAgain(m *claim) bool {
	ref := m.d.Receipt.Ref()
	action := u.returned[ref]
	again := action == ActionSnooze || action == ActionPause && !u.mayWaitUntil(u.clock.now)
	if !again {
		return false
	}
	u.returned[ref] = ActionSnooze
	delay := time.Second + u.clock.now.Sub(u.began)
	if !u.deadline.IsZero() {
		delay += longestIdleWait // so that the run does not wait for it
	}
	m.settleAs(snooze{bounded(delay)}.verdict(verdict{cause: "not started: it has already snoozed in this run"}), u.o.Random)
	return true
}

// nextWork returns the result of RunUntilIdle.
func (u *untilIdle) nextWork(ctx context.Context) (time.Time, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleTimeout)
	defer cancel()
	// The status comes first, so that a message whose lease ends in between is
	// seen by one of the two reads.
	status, err := u.store.Status(ctx, queue.StatusOptions{Queues: u.sources.names()})
	if err != nil {
		return time.Time{}, fmt.Errorf("find the next work: %w", err)
	}
	var waiting []string
	leased := false
	for name, q := range status.Queues {
		leased = leased || q.Processing > 0
		if q.Unacked() > 0 || q.Periodic > 0 { // otherwise the end of a rate window is no work
			waiting = append(waiting, name)
		}
	}
	if len(waiting) == 0 {
		return time.Time{}, nil
	}
	due, err := u.store.NextDue(ctx, waiting...)
	now := time.Now()
	switch {
	case err != nil:
		return time.Time{}, fmt.Errorf("find the next work: %w", err)
	case due.Ready:
		return now, nil
	case leased && (due.Next.IsZero() || due.Next.After(now.Add(u.lease))):
		return now.Add(u.lease), nil
	}
	return due.Next, nil
}
