//go:build unix

package top

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// actionTimeout bounds how long a change waits for the lock.
const actionTimeout = 10 * time.Second

// An action is a change requested in top, with its target as it was displayed.
type action struct {
	verb  string // reprocess, purge, requeue, pause or resume
	queue string
	entry queue.Entry // set for reprocess, purge and requeue
}

// question returns the confirmation prompt.
func (d action) question() string {
	switch e := d.entry; d.verb {
	case "reprocess":
		return fmt.Sprintf("reprocess failed message %s in %s?", e.ID, e.Queue)
	case "purge":
		return fmt.Sprintf("permanently delete failed message %s from %s?", e.ID, e.Queue)
	case "requeue":
		return fmt.Sprintf("requeue %s %s? Its worker will lose the lease.", e.Queue, e.ID)
	case "pause":
		return fmt.Sprintf("pause %s? Workers will get no new messages.", d.queue)
	}
	return fmt.Sprintf("%s %s?", d.verb, d.queue)
}

// do applies an action and returns a message for the user.
func (l *liveStore) do(ctx context.Context, d action) (notice string, err error) {
	l.acting.RLock()
	defer l.acting.RUnlock()
	if l.ended {
		return "", context.Canceled
	}
	short, cancel := context.WithTimeout(ctx, actionTimeout)
	defer cancel()
	err = l.sess.WithStore(short, func(s session.Store) error {
		notice, err = d.apply(short, s)
		return err
	})
	switch {
	case err == nil:
		return notice, nil
	case errors.Is(err, queue.ErrChildLost):
		run := l.sess.NextCommand(clierr.KindOf(err), clierr.Details{Queue: d.entry.Queue, ID: d.entry.ID, Generation: d.entry.Generation})
		return "", fmt.Errorf("%w; to run the parent anyway: %s", queue.ErrChildLost, run)
	case clierr.TimedOut(err):
		_, who := l.sess.LockHolder(ctx)
		return "", fmt.Errorf("store busy for %s%s; nothing was changed", actionTimeout, who)
	case clierr.Interrupted(err):
		return "", errors.New("stopped while waiting for the store's lock; nothing was changed")
	}
	return "", err
}

func (d action) apply(ctx context.Context, s session.Store) (string, error) {
	e := d.entry
	switch d.verb {
	case "pause":
		_, err := ops.Resolve(ctx, s, s.Pause(ctx, d.queue, queue.PauseOptions{}))
		return "paused " + d.queue, err
	case "resume":
		_, err := ops.Resolve(ctx, s, s.Resume(ctx, d.queue, queue.ResumeOptions{}))
		return "resumed " + d.queue, err
	case "requeue":
		return d.requeue(ctx, s)
	}
	// The name may have been reused since it was displayed.
	now, err := ops.Named(ctx, s, e.Namespace, e.FailedName)
	switch {
	case err != nil:
		return "", err
	case now.Generation != e.Generation || !now.FailedAt.Equal(e.FailedAt):
		return "", fmt.Errorf("failed message %s changed after it was displayed; select it again", e.ID)
	case d.verb == "purge":
		_, err := ops.Resolve(ctx, s, s.Purge(ctx, e.Ref()))
		return fmt.Sprintf("purged %s %s", e.Queue, e.ID), err
	}
	_, err = ops.Resolve(ctx, s, s.Reprocess(ctx, e.Ref()))
	return fmt.Sprintf("reprocessed %s %s", e.Queue, e.ID), err
}

// requeue reaps one claim regardless of its deadline.
func (d action) requeue(ctx context.Context, s session.Store) (string, error) {
	reaped, err := s.Reap(ctx, queue.ReapOptions{Receipt: &d.entry.Receipt, Limit: 1, MaxExpiries: rules.DefaultMaxExpiries})
	reaped, err = ops.Result(ctx, s, reaped, err)
	notice := fmt.Sprintf("requeued %s %s", d.queue, d.entry.ID)
	for _, r := range reaped {
		if r.Cancelled {
			notice = fmt.Sprintf("cancelled %s %s", r.Queue, r.ID)
		}
		if r.FailedName != "" {
			notice = fmt.Sprintf("%s %s had too many lease expiries and has failed", r.Queue, r.ID)
		}
	}
	return notice, err
}
