package conn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"
)

// A subscription outlasts its last waiter, who often claims a message and returns.
// It lasts until the handle has made no change for linger, but at most maxLinger.
const (
	linger    = 20 * time.Millisecond
	maxLinger = 150 * time.Millisecond
)

// A topic is the state of one subscription. Conn.mu guards it.
type topic struct {
	name       string
	waiters    []*waiter // oldest first
	subscribed bool

	// When waiters have left. firstLeft is zero once nothing remains to do about it.
	firstLeft, lastLeft time.Time

	line *line // nil if every waiter receives every notification
}

// subscriptions is the state that keeps the server's subscriptions equal to the
// topics. Conn.mu guards it.
type subscriptions struct {
	topics   map[string]*topic // nil until the first wait
	listener *listener         // nil while there is none
	changed  chan struct{}     // capacity 1
	seat     string
	handOver func(ctx context.Context, lines []string)

	changing    int // calls of Mutate in progress
	lastChanged time.Time
}

func signal(c chan struct{}) bool {
	select {
	case c <- struct{}{}:
		return true
	default:
		return false
	}
}

// channels returns the channels of t.
func (c *Conn) channels(t *topic) []string {
	list := []string{c.Key(t.name)}
	if t.line != nil {
		for i := range c.subs.seat {
			list = append(list, list[0]+c.subs.seat[:i+1])
		}
	}
	return list
}

// topicOf returns the topic of a channel, or nil.
func (c *Conn) topicOf(channel string) *topic {
	name := strings.TrimPrefix(channel, c.Key(""))
	if t := c.subs.topics[name]; t != nil {
		return t
	}
	return c.subs.topics[name[:strings.LastIndexByte(name, ' ')+1]]
}

// maxResubscribe is the longest pause between two attempts to subscribe.
const maxResubscribe = 30 * time.Second

// keepSubscribed runs until c is closed. While it fails, the waiters poll, and
// their checks report an outage and find a new primary. A failure that lasts
// although the primary answers them is logged, once.
func (c *Conn) keepSubscribed() {
	var last *session
	var warned bool
	var pause time.Duration
	for c.ctx.Err() == nil {
		primary := c.current.Load()
		if primary.ctx.Err() != nil {
			c.unsubscribed()
			sleep(c.ctx, maxBackoff)
			continue
		}
		ctx, cancel := context.WithCancel(c.ctx)
		stop := context.AfterFunc(primary.ctx, cancel)
		var worked bool
		l, err := listen(ctx, c.config, primary.addr, c.pushed)
		if err == nil {
			worked, err = c.serve(l)
		}
		c.unsubscribed()

		reply, _ := errors.AsType[refusal](err)
		denied := reply.code() == "NOPERM"
		switch {
		case denied && !worked:
			pause = maxResubscribe
		case worked || primary != last:
			pause = maxBackoff
		default:
			pause = min(2*pause, maxResubscribe)
		}
		last = primary
		if (denied || pause == maxResubscribe) && !warned && ctx.Err() == nil {
			warned = true
			c.warnUnsubscribed(err)
		}
		sleep(ctx, pause) // a new session may have other permissions
		stop()
		cancel()
	}
}

func (c *Conn) warnUnsubscribed(err error) {
	remedy := fmt.Sprintf("grant the user &%s +ssubscribe +sunsubscribe +spublish, and check that the server accepts one more connection", c.Key("*"))
	cmp.Or(c.config.Logger, slog.Default()).Warn("redis: cannot subscribe to the store's channels; polling every second instead",
		"store", c.config.String(), "error", err, "remedy", remedy)
}

// serve changes the subscriptions of l as waiters come and go, until l fails. It
// returns the cause, and whether the server had accepted a request before.
func (c *Conn) serve(l *listener) (worked bool, _ error) {
	c.mu.Lock()
	c.subs.listener = l
	c.mu.Unlock()
	keepAlive := time.NewTicker(l.timeout)
	defer keepAlive.Stop()
	for ping := false; ; {
		r := c.review()
		var err error
		if ping || len(r.subscribe)+len(r.unsubscribe) > 0 {
			err = l.change(r.subscribe, r.unsubscribe)
			worked = worked || err == nil
		}
		if len(r.handOver) > 0 {
			c.active.Go(func() { c.subs.handOver(c.ctx, r.handOver) })
		}
		if err != nil {
			return worked, err
		}
		c.subscribed(r.added)
		var timer <-chan time.Time
		if r.again > 0 {
			timer = time.After(r.again)
		}
		ping = false
		select {
		case <-c.subs.changed:
		case <-timer:
		case <-keepAlive.C:
			ping = true
		case <-l.ctx.Done():
			return worked, context.Cause(l.ctx)
		}
	}
}

// A review lists what the subscriber must do now.
type review struct {
	added                  []*topic
	subscribe, unsubscribe []string      // channels
	handOver               []string      // lines
	again                  time.Duration // until the next review; 0: none is due
}

// review forgets the topics that nobody has returned to.
func (c *Conn) review() (r review) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for _, t := range c.subs.topics {
		if !t.subscribed && len(t.waiters) > 0 {
			r.added = append(r.added, t)
			r.subscribe = append(r.subscribe, c.channels(t)...)
		}
		if t.firstLeft.IsZero() {
			continue
		}
		if wait := c.lingers(t, now); wait > 0 {
			r.again = min(cmp.Or(r.again, wait), wait)
			continue
		}
		t.firstLeft = time.Time{}
		if t.subscribed && t.line != nil {
			r.handOver = append(r.handOver, t.name)
		}
		if len(t.waiters) == 0 {
			if t.subscribed {
				r.unsubscribe = append(r.unsubscribe, c.channels(t)...)
			}
			c.forget(t)
		}
	}
	return r
}

// beginChange records a change, and returns the function that records its end.
func (c *Conn) beginChange() (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.subs.changing++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.subs.changing--
		c.subs.lastChanged = time.Now()
	}
}

// lingers returns how much longer the subscription of t lasts at least.
func (c *Conn) lingers(t *topic, now time.Time) time.Duration {
	since := now.Sub(t.firstLeft)
	quiet := min(since, now.Sub(c.subs.lastChanged))
	if c.subs.changing > 0 {
		quiet = 0
	}
	return min(linger-quiet, maxLinger-since)
}

func (c *Conn) forget(t *topic) {
	if t.line != nil {
		t.line.stop()
	}
	delete(c.subs.topics, t.name)
}

// subscribed wakes the waiters of new subscriptions. Anything may have changed
// before.
func (c *Conn) subscribed(topics []*topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range topics {
		t.subscribed = true
		t.wakeAll()
	}
}

// unsubscribed wakes the waiters of lost subscriptions, so that they start to poll.
func (c *Conn) unsubscribed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.subs.listener = nil
	for _, t := range c.subs.topics {
		if t.subscribed {
			t.subscribed = false
			t.wakeAll()
		}
		if len(t.waiters) == 0 {
			c.forget(t)
		}
	}
}

func (t *topic) wakeAll() {
	for _, w := range t.waiters {
		w.signal()
	}
}

// pushed handles a push message of the server.
func (c *Conn) pushed(l *listener, words []string) {
	if len(words) < 3 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.topicOf(words[1])
	switch {
	case t == nil:
	case words[0] == "sunsubscribe" && t.subscribed: // the slot has moved to another node
		l.close()
	case words[0] == "smessage" && t.line != nil:
		c.calledOn(t, words[2])
	case words[0] == "smessage":
		for _, w := range t.waiters {
			if len(w.wake) == 0 && (w.match == nil || w.match(words[2])) {
				w.signal()
			}
		}
	}
}
