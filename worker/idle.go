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
// For a time budget, give ctx a deadline. The worker then drains as Run does,
// and that is not an error. Without one, it runs for as long as producers or
// schedules add messages as fast as it handles them.
//
// It differs from Run in two more ways, which make sure that it ends. A message
// that has snoozed or paused is not handled again in the same call. And
// StoreFailures also limits the failures that Run waits out, such as an unreachable server.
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

	began   time.Time
	checks  callBackoff
	snoozed map[queue.Ref]bool

	damaged      int // messages that claims have failed
	firstDamaged *queue.DamagedError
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
	u.calls.begin(OpWait, func() func() {
		_, ready, err := u.store.NextDue(u.shutdown.claimCtx, names...)
		return func() { u.checked(ready, err) }
	})
}

func (u *untilIdle) checked(ready bool, err error) {
	switch {
	case cancelledBy(u.shutdown.claimCtx, err):
	case err != nil:
		u.failures.record(OpWait, &u.checks, err)
	case ready && u.waiter.emptyWakeups < maxIdleWakeups:
		u.checks.reset()
		u.checks.after = u.clock.now.Add(emptyWakeupPause) // meanwhile, WaitDue returns
	default:
		u.shutdown.stopClaiming(0)
	}
}

// noteSnooze records a handler's verdict for snoozeAgain.
func (u *untilIdle) noteSnooze(m *claim, v verdict) {
	// A sleep does not repeat.
	if !v.sleeps && (v.action == ActionSnooze || v.action == ActionPause) {
		u.snoozed[m.d.Receipt.Ref()] = true
	}
}

// snoozeAgain returns a message to its queue, without running the handler, if it
// has snoozed during this RunUntilIdle. Otherwise the first messages of a long
// backlog would be due again before the last had their turn. The delay grows
// with the run, so that it soon outlasts a pass over the queue.
func (u *untilIdle) snoozeAgain(m *claim) bool {
	if !u.snoozed[m.d.Receipt.Ref()] {
		return false
	}
	delay := bounded(time.Second + u.clock.now.Sub(u.began))
	m.settleAs(snooze{delay}.verdict(verdict{cause: "not started: it has already snoozed in this run"}), u.o.Random)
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
	next, ready, err := u.store.NextDue(ctx, waiting...)
	now := time.Now()
	switch {
	case err != nil:
		return time.Time{}, fmt.Errorf("find the next work: %w", err)
	case ready:
		return now, nil
	case leased && (next.IsZero() || next.After(now.Add(u.lease))):
		return now.Add(u.lease), nil
	}
	return next, nil
}
