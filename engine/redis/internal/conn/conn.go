// Package conn runs Lua scripts on the primary that holds a store. It finds that
// primary, checks its settings, recovers lost replies, waits for replicas and
// delivers notifications. It knows nothing about messages.
//
// valkey-go provides the protocol and pipelining. Its Sentinel and Cluster
// clients are not used, because they replace connections unseen, and both the
// settings check and WAITAOF are valid for one connection only.
package conn

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valkey-io/valkey-go"

	"example.com/holdfast/queue"
)

// The range of the delay between two attempts of a call.
const minBackoff, maxBackoff = 2 * time.Millisecond, 250 * time.Millisecond

// A Conn is a client of one store. It is safe for concurrent use.
type Conn struct {
	config Config
	ctx    context.Context // done once Close was called
	cancel context.CancelFunc
	active sync.WaitGroup // calls, the subscriber and the watcher

	current    atomic.Pointer[session]
	connecting chan struct{} // a lock for replacing current
	seeds      *seedList     // used in a cluster; shared with the probe
	sentinels  *watcher      // nil without Sentinel; shared with the probe

	mu   sync.Mutex
	idle []operation // the last operation of each free lane
	subs subscriptions
	poll time.Duration
}

// Open connects without retrying and without writing. Its errors wrap
// queue.ErrUnavailable, ErrUnsafe, ErrInvalid or ErrDenied.
func Open(ctx context.Context, config Config) (*Conn, error) {
	c := &Conn{config: config, seeds: &seedList{addrs: slices.Clone(config.addrs)}, connecting: make(chan struct{}, 1), poll: pollInterval}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	if config.topology == sentinel {
		c.sentinels = c.watchSentinels()
	}
	if _, err := c.session(ctx); err != nil {
		c.Close()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, classify(err)
	}
	return c, nil
}

// Close waits for the exchanges in progress. Later calls return queue.ErrClosed.
func (c *Conn) Close() error {
	c.leaveLines()
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.active.Wait()
	if s := c.current.Load(); s != nil { // a probe may never have connected
		s.close()
	}
	return nil
}

// Key returns the full name of one of the store's keys. This package uses
// "op:*", "barrier" and "events".
func (c *Conn) Key(name string) string { return "holdfast:{" + c.config.Store + "}:" + name }

// Read runs a script that does not write.
func (c *Conn) Read(ctx context.Context, call Call) (reply valkey.ValkeyMessage, err error) {
	err = c.retry(ctx, func(s *session) (err error) {
		reply, err = c.eval(ctx, s, call, modeRead, operation{})
		if err != nil || !call.Confirm {
			return err
		}
		return c.barrier(ctx, s, call)
	})
	return reply, err
}

// session returns the current session, and replaces it if it has ended.
func (c *Conn) session(ctx context.Context) (*session, error) {
	old := c.current.Load()
	if old != nil && old.ctx.Err() == nil {
		return old, nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)() // a closed watcher reports nothing
	select {
	case c.connecting <- struct{}{}:
		defer func() { <-c.connecting }()
	case <-ctx.Done():
		return nil, fmt.Errorf("connecting to %s timed out", c.config)
	}
	if s := c.current.Load(); s != old {
		return s, nil
	}
	s, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	c.current.Store(s)
	return s, nil
}

// retry repeats attempt after transient errors until the timeout has passed.
func (c *Conn) retry(ctx context.Context, attempt func(*session) error) error {
	c.mu.Lock()
	if c.ctx.Err() != nil {
		c.mu.Unlock()
		return queue.ErrClosed
	}
	c.active.Add(1)
	c.mu.Unlock()
	defer c.active.Done()

	start := time.Now()
	var refusal error // the server's reply to the last attempt that it answered
	for delay := minBackoff; ctx.Err() == nil; delay = min(2*delay, maxBackoff) {
		s, err := c.session(ctx)
		if err == nil {
			err = s.explain(attempt(s))
		}
		if code(err) != "" {
			refusal = err
		}
		switch {
		case err == nil:
			return nil
		case !transient(err):
			return classify(err)
		case ctx.Err() != nil:
			return gaveUp(ctx, refusal)
		case c.ctx.Err() != nil:
			return queue.ErrClosed
		case s != nil && !stillPrimary(err):
			s.close()
		}
		if time.Since(start) >= c.config.Timeout {
			return classify(err)
		}
		sleep(ctx, delay/2+rand.N(delay/2))
		if c.ctx.Err() != nil {
			return queue.ErrClosed
		}
	}
	return gaveUp(ctx, refusal)
}

// gaveUp returns the error of ctx. After a deadline it adds what the server has
// answered meanwhile, if anything.
func gaveUp(ctx context.Context, refusal error) error {
	if refusal == nil || ctx.Err() != context.DeadlineExceeded {
		return ctx.Err()
	}
	return fmt.Errorf("%w while the server answered: %v", ctx.Err(), refusal)
}
