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

// longestPlausiblePause allows for a daily quota. It is in milliseconds.
const longestPlausiblePause = 25 * 60 * 60 * 1000

// tooLong reports whether the length of the pause may be a mistake, such as a
// time that was taken for a duration.
func (p TimedPause) tooLong() bool { return p.Until-p.At > longestPlausiblePause }

// A PauseSeries describes the pauses of a queue or group since its last ack or
// resume. Only health reports use it. In a group that had no ready message, Since
// moves on to the time from which its first one was due.
type PauseSeries struct {
	Since        int64 `json:"since"`                  // when the first began
	RenewedUntil int64 `json:"renewed_until,omitzero"` // the end of the last, if it is a renewal
}

func (s PauseSeries) valid() bool { return min(s.Since, s.RenewedUntil) >= 0 }

// sameRefusal limits the time, in milliseconds, within which the handlers that
// were running together may each extend a pause without that being a renewal.
const sameRefusal = 60000

// continued returns the series after the pause old was replaced with p, which is
// zero for a pause without an end.
func (s PauseSeries) continued(old, p TimedPause, now int64) PauseSeries {
	timed := p != TimedPause{} && !p.tooLong()
	ended := old.end(now) == 0
	switch {
	case s.Since == 0, s.Since > now, ended && !timed:
		return PauseSeries{Since: max(1, now)}
	case timed && p != old && (ended || now-s.Since >= min(sameRefusal, (p.Until-p.At)/2)):
		s.RenewedUntil = p.Until
	}
	return s
}

// endPauseSeries records an ack of a message of the named group, which may be
// empty. A pause that is endless goes on holding messages in spite of it.
func (q *queueTx) endPauseSeries(group string) {
	if !q.Pause.tooLong() {
		q.Pauses = PauseSeries{}
	}
	if group == "" {
		return
	}
	if g := q.group(group); g.Pauses.Since != 0 && !g.endless() {
		g.Pauses = PauseSeries{}
		q.writeGroup(group, g)
	}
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
		q.Pauses = PauseSeries{}
	case !q.Paused:
		old := q.Pause
		q.Pause = old.extended(tx.Now, o.For)
		q.Pauses = q.Pauses.continued(old, q.Pause, tx.Now.Millis())
		q.Extended = true
	}
}

func (q *queueTx) pauseGroup(name string, length time.Duration) {
	g := q.group(name)
	if !g.Paused {
		old := g.Pause
		if length == 0 {
			g.Paused = true
			g.Pause = TimedPause{}
		} else {
			g.Pause = old.extended(q.tx.Now, length)
		}
		g.Pauses = g.Pauses.continued(old, g.Pause, q.tx.Now.Millis())
	}
	q.putGroup(name, g)
}

func (tx *Tx) resume(name string, o queue.ResumeOptions) {
	q := tx.writable(name)
	if o.Group != "" {
		g := q.group(o.Group)
		g.Paused = false
		g.Pause = TimedPause{}
		g.Pauses = PauseSeries{}
		q.putGroup(o.Group, g)
		return
	}
	q.Paused = false
	q.Pause = TimedPause{}
	q.Pauses = PauseSeries{}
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
