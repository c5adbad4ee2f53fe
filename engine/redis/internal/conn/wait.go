package conn

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	mathrand "math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"example.com/holdfast/queue"
)

// Events is the topic that a script's function notify publishes to.
const Events = "events"

const (
	// pollInterval bounds the delay that a lost notification causes. The scripts
	// know it as POLL_INTERVAL.
	pollInterval = 10 * time.Second

	// pollUnsubscribed replaces it while a waiter lacks a subscription.
	pollUnsubscribed = time.Second

	// subscribeWait is how long a first check waits for its subscriptions.
	subscribeWait = 100 * time.Millisecond
)

type waiter struct {
	topics []*topic
	match  func(message string) bool
	wake   chan struct{} // capacity 1
	parked atomic.Bool
}

// signal wakes w, and returns false if a wake-up was pending already.
func (w *waiter) signal() bool {
	w.parked.Store(false) // now, because its goroutine may not run for a while
	return signal(w.wake)
}

// Wait calls check until it returns done or an error: at the start, after each
// notification about one of the topics that match accepts (nil accepts all), after
// again if that is positive, and at each poll. match must not block.
func (c *Conn) Wait(ctx context.Context, topics []string, match func(message string) bool, check func() (done bool, again time.Duration, err error)) error {
	w := &waiter{match: match}
	timer, err := c.join(w, topics, false)
	if err != nil {
		return err
	}
	defer c.leave(w)
	for {
		if err := c.block(ctx, w, timer); err != nil {
			return err
		}
		done, again, err := check()
		if done || err != nil {
			return err
		}
		c.mu.Lock()
		timer = time.After(c.untilCheck(w, again))
		c.mu.Unlock()
	}
}

// untilCheck returns the time until the next poll, or again if that is positive
// and shorter. Polls are random, so that handles that start together spread out.
func (c *Conn) untilCheck(w *waiter, again time.Duration) time.Duration {
	poll := c.poll - mathrand.N(c.poll/2)
	if !w.subscribed() {
		poll = min(poll, pollUnsubscribed)
	}
	if again > 0 {
		return min(again, poll)
	}
	return poll
}

func (w *waiter) subscribed() bool {
	return !slices.ContainsFunc(w.topics, func(t *topic) bool { return !t.subscribed })
}

// block waits until w should check.
func (c *Conn) block(ctx context.Context, w *waiter, timer <-chan time.Time) error {
	w.parked.Store(true)
	defer w.parked.Store(false)
	select {
	case <-w.wake:
	case <-timer:
	case <-ctx.Done():
		return ctx.Err()
	case <-c.ctx.Done():
		return queue.ErrClosed
	}
	return nil
}

// join adds w to the named topics. Its first check is due when it is woken or the
// timer fires. A check before the subscription would have to be repeated.
func (c *Conn) join(w *waiter, names []string, lines bool) (timer <-chan time.Time, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, queue.ErrClosed
	}
	if c.subs.topics == nil {
		var random [2]byte
		rand.Read(random[:])
		c.subs.seat = hex.EncodeToString(random[:])[:seatDigits]
		c.subs.topics = map[string]*topic{}
		c.subs.changed = make(chan struct{}, 1)
		c.active.Go(c.keepSubscribed)
	}
	w.wake = make(chan struct{}, 1)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		t := c.subs.topics[name]
		if t == nil {
			t = &topic{name: name}
			if lines {
				t.line = &line{}
			}
			c.subs.topics[name] = t
		}
		t.waiters = append(t.waiters, w)
		w.topics = append(w.topics, t)
	}
	if w.subscribed() || c.subs.listener == nil {
		w.signal()
		return nil, nil
	}
	signal(c.subs.changed)
	return time.After(subscribeWait), nil
}

func (c *Conn) leave(w *waiter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for _, t := range w.topics {
		i := slices.Index(t.waiters, w)
		t.waiters = slices.Delete(t.waiters, i, i+1)
		t.lastLeft = now
		if t.firstLeft.IsZero() {
			t.firstLeft = now
		}
		if t.line != nil && len(t.waiters) > 0 {
			c.checkAfter(t, c.untilCheck(w, 0)) // its last check has stopped the timer
		}
	}
	signal(c.subs.changed)
}

// Recheck makes every waiter check again.
func (c *Conn) Recheck() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.subs.topics {
		t.wakeAll()
	}
}

// SetPoll replaces the poll interval. Tests call it before the first wait.
func (c *Conn) SetPoll(interval time.Duration) { c.poll = interval }

// Parked returns the number of waiters that only a notification or a timer will
// wake. It is for tests.
func (c *Conn) Parked() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	parked := map[*waiter]bool{}
	for _, t := range c.subs.topics {
		for _, w := range t.waiters {
			if w.parked.Load() && len(w.wake) == 0 && w.subscribed() {
				parked[w] = true
			}
		}
	}
	return len(parked)
}
