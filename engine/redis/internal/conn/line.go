package conn

import (
	"context"
	"fmt"
	"time"
)

// A line is a topic whose waiters compete for work, so that a notification goes
// to only as many as there is work for. Scripts choose among handles by their seats
// (see lua/wake.lua), and a handle chooses among its own waiters. The name of a
// line ends with a space.
//
// The waiters of a handle share the line's timer, for polls too.
type line struct {
	timer   *time.Timer // nil: none
	checkAt time.Time
}

const seatDigits = 3

// leaveWait limits how long Close tries to hand over.
const leaveWait = 250 * time.Millisecond

// OnHandOver sets the function that notifies other waiters of the lines about the
// work that is left. It is called shortly after a waiter has left, because that one
// may not use its wake-up and no longer keeps a timer. Call it before the first wait.
func (c *Conn) OnHandOver(f func(ctx context.Context, lines []string)) { c.subs.handOver = f }

// WaitInLine is like [Conn.Wait] for lines. check receives the handle's seat, or ""
// if scripts cannot find the handle in all of the lines.
func (c *Conn) WaitInLine(ctx context.Context, lines []string, check func(seat string) (done bool, again time.Duration, err error)) error {
	w := &waiter{}
	timer, err := c.join(w, lines, true)
	if err != nil {
		return err
	}
	defer c.leave(w)
	for ; ; timer = nil {
		if err := c.block(ctx, w, timer); err != nil {
			return err
		}
		began := time.Now()
		done, again, err := check(c.beginCheck(w))
		if err != nil && ctx.Err() == nil {
			c.Recheck() // the others do not poll, and would miss the error
		}
		if done || err != nil {
			return err
		}
		c.endCheck(w, began, again)
	}
}

// beginCheck stops the timers, because the check sees all that they were set for.
func (c *Conn) beginCheck(w *waiter) (seat string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range w.topics {
		t.line.stop()
	}
	if !w.subscribed() {
		return ""
	}
	return c.subs.seat
}

// endCheck follows a check that found no work. It leaves nothing to hand over for
// the waiters that had left when it began.
func (c *Conn) endCheck(w *waiter, began time.Time, again time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	again = c.untilCheck(w, again)
	for _, t := range w.topics {
		c.checkAfter(t, again)
		if t.lastLeft.Before(began) {
			t.firstLeft = time.Time{}
		}
	}
}

func (l *line) stop() {
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
}

// checkAfter makes one waiter check after a delay, unless one does so earlier.
func (c *Conn) checkAfter(t *topic, delay time.Duration) {
	l, at := t.line, time.Now().Add(delay)
	if l.timer != nil && !l.checkAt.After(at) {
		return
	}
	l.stop()
	l.checkAt = at
	l.timer = time.AfterFunc(delay, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if l.timer == nil || !l.checkAt.Equal(at) {
			return // stopped too late
		}
		l.timer = nil
		if !t.subscribed {
			t.wakeAll() // no hand-over would reach the others
		} else if len(t.waiters) > 0 {
			t.waiters[0].signal()
		}
	})
}

// calledOn handles a notification: a number of waiters, and a delay in milliseconds.
// If the line has no waiter now, a hand-over or a new waiter's check follows.
func (c *Conn) calledOn(t *topic, message string) {
	var count, delay int64
	if _, err := fmt.Sscan(message, &count, &delay); err != nil {
		return
	}
	if delay > 0 {
		c.checkAfter(t, time.Duration(delay)*time.Millisecond)
		return
	}
	for _, w := range t.waiters {
		if count > 0 && w.signal() {
			count--
		}
	}
}

// Publish sends a notification to a channel.
func (c *Conn) Publish(ctx context.Context, channel, message string) error {
	return c.retry(ctx, func(s *session) error { return s.do(ctx, "SPUBLISH", channel, message).Error() })
}

// leaveLines hands over all lines before the handle closes.
func (c *Conn) leaveLines() {
	c.mu.Lock()
	l := c.subs.listener
	var lines []string
	for _, t := range c.subs.topics {
		if t.line != nil && t.subscribed {
			lines = append(lines, t.name)
		}
	}
	c.mu.Unlock()
	if l == nil || len(lines) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(c.ctx, leaveWait)
	defer cancel()
	l.quit()
	select {
	case <-l.ctx.Done():
		c.subs.handOver(ctx, lines)
	case <-ctx.Done():
	}
}
