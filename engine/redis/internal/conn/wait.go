package conn

import (
	"context"
	"time"

	"github.com/valkey-io/valkey-go"

	"example.com/holdfast/queue"
)

// pollInterval bounds the delay that a missed notification or failover causes.
const pollInterval = time.Second

type waiter struct {
	match func(message string) bool
	wake  chan struct{}
}

func (c *Conn) channel() string { return c.Key("events") }

// Wait calls check until it returns done or an error: at once, after each
// notification that match accepts (nil accepts all), after again if that is
// positive, and at least every second. match must not block.
func (c *Conn) Wait(ctx context.Context, match func(message string) bool, check func() (done bool, again time.Duration, err error)) error {
	w := &waiter{match, make(chan struct{}, 1)}
	c.mu.Lock()
	if c.ctx.Err() != nil {
		c.mu.Unlock()
		return queue.ErrClosed
	}
	if c.waiters == nil {
		c.waiters = map[*waiter]struct{}{}
		c.active.Go(func() {
			c.subscribe()
			for sleep(c.ctx, maxBackoff) {
				c.subscribe()
			}
		})
	}
	c.waiters[w] = struct{}{}
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.waiters, w)
	}()

	for {
		done, again, err := check()
		if done || err != nil {
			return err
		}
		if again <= 0 || again > c.poll {
			again = c.poll
		}
		select {
		case <-w.wake:
		case <-time.After(again):
		case <-ctx.Done():
			return ctx.Err()
		case <-c.ctx.Done():
			return queue.ErrClosed
		}
	}
}

// subscribe wakes waiters until its connection or the current session ends. It
// drops errors: the waiters' own polls report them and find a new primary.
func (c *Conn) subscribe() {
	primary := c.current.Load()
	if primary.ctx.Err() != nil {
		return
	}
	// A separate connection, because servers limit a subscriber's output buffer.
	s, err := dial(c.ctx, c.config, primary.addr, c.config.auth, 0)
	if err != nil {
		return
	}
	defer s.close()
	defer context.AfterFunc(primary.ctx, s.close)()
	go s.keepAlive()
	// Anything may have changed while there was no subscription.
	ctx := valkey.WithOnSubscriptionHook(c.ctx, func(valkey.PubSubSubscription) {
		c.wake(func(*waiter) bool { return true })
	})
	// A failed subscription only delays waiters, because they also poll.
	_ = s.client.Receive(ctx, s.client.B().Ssubscribe().Channel(c.channel()).Build(), func(m valkey.PubSubMessage) {
		c.wake(func(w *waiter) bool { return w.match == nil || w.match(m.Message) })
	})
}

func (c *Conn) wake(selected func(*waiter) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for w := range c.waiters {
		if len(w.wake) == 0 && selected(w) {
			w.wake <- struct{}{}
		}
	}
}
