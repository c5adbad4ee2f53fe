package core

import (
	"cmp"
	"context"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// TimedPause is a pause that ends without a commit. The record keeps it until
// the next claim or resume.
type TimedPause struct {
	At    int64 `json:"at"`
	Until int64 `json:"until"`
}

// end returns Until while the pause is in force, and otherwise 0. A pause that
// starts far in the future was made by a wrong clock, and is ignored.
func (p TimedPause) end(now int64) int64 {
	if now >= p.Until || p.At > now+min(p.Until-p.At, maxStepBack) {
		return 0
	}
	return p.Until
}

// extended returns a pause that lasts for at least length from now.
func (p TimedPause) extended(now Instant, length time.Duration) TimedPause {
	if until := now.after(length); until > p.end(now.Millis()) {
		return TimedPause{now.Millis(), until}
	}
	return p
}

// pausedUntil returns the end of the queue's timed pause, or 0.
func (q *queueTx) pausedUntil() int64 { return q.Pause.end(q.tx.Now.Millis()) }

func (q *queueTx) paused() bool { return q.Paused || q.pausedUntil() != 0 }

func (tx *Tx) pause(name string, o queue.PauseOptions) {
	q := tx.writable(name)
	switch {
	case o.Group != "":
		q.pauseGroup(o.Group, o.For)
	case o.For == 0:
		q.Paused = true
		q.Pause = TimedPause{}
	case !q.Paused:
		q.Pause = q.Pause.extended(tx.Now, o.For)
		q.Extended = true
	}
}

func (q *queueTx) pauseGroup(name string, length time.Duration) {
	g := q.group(name)
	switch {
	case length == 0:
		g.Paused = true
		g.Pause = TimedPause{}
	case !g.Paused:
		g.Pause = g.Pause.extended(q.tx.Now, length)
	}
	q.putGroup(name, g)
}

func (tx *Tx) resume(name string, o queue.ResumeOptions) {
	q := tx.writable(name)
	if o.Group != "" {
		g := q.group(o.Group)
		g.Paused = false
		g.Pause = TimedPause{}
		q.putGroup(o.Group, g)
		return
	}
	q.Paused = false
	q.Pause = TimedPause{}
}

// Pause implements queue.Store.
func (s *Client) Pause(ctx context.Context, name string, o queue.PauseOptions) error {
	_, err := s.change(ctx, queue.PauseChange{Queue: name, Options: o})
	return err
}

// Resume implements queue.Store.
func (s *Client) Resume(ctx context.Context, name string, o queue.ResumeOptions) error {
	if err := cmp.Or(rules.CheckQueue(name), validate.PauseOptions(queue.PauseOptions{Group: o.Group})); err != nil {
		return err
	}
	return Run(ctx, s.runner, &Op{Kind: Grow, Call: call("resume", name, o), Apply: func(tx *Tx) error {
		tx.resume(name, o)
		return nil
	}})
}
