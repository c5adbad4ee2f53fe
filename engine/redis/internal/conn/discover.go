package conn

import (
	"context"
	"time"
)

// hedgeDelay is how long a silent Sentinel or cluster node holds up a new session.
const hedgeDelay = 250 * time.Millisecond

// connect returns a checked session with the store's primary. The caller holds
// c.connecting.
func (c *Conn) connect(ctx context.Context) (*session, error) {
	switch c.config.topology {
	case sentinel:
		addrs, err := c.sentinels.locate(ctx)
		if err != nil {
			return nil, err
		}
		s, err := firstSession(ctx, addrs, c.connectTo)
		if err != nil {
			return nil, err
		}
		go c.sentinels.follow(s)
		return s, nil
	case cluster:
		return firstSession(ctx, c.seeds.rotate(), c.connectViaNode)
	}
	return c.connectTo(ctx, c.config.addrs[0])
}

// firstSession tries the addresses in order and returns the first session. It
// starts the next attempt when one fails, or beside one that takes hedgeDelay.
func firstSession(ctx context.Context, addrs []string, try func(context.Context, string) (*session, error)) (winner *session, failure error) {
	type result struct {
		s   *session
		err error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result)
	for running := 0; running > 0 || len(addrs) > 0; {
		var next <-chan time.Time
		if len(addrs) > 0 {
			addr := addrs[0]
			addrs = addrs[1:]
			running++
			go func() {
				s, err := try(ctx, addr)
				results <- result{s, err}
			}()
			next = time.After(hedgeDelay)
		}
		select {
		case <-next:
		case r := <-results:
			running--
			switch {
			case r.err != nil:
				failure = worse(failure, r.err)
			case winner != nil:
				r.s.close()
			default:
				winner = r.s
				addrs = nil
				cancel()
			}
		}
	}
	if winner != nil {
		return winner, nil
	}
	return nil, failure
}

func (c *Conn) connectTo(ctx context.Context, addr string) (*session, error) {
	s, err := dial(ctx, c.config, addr, c.config.auth, c.config.db)
	if err != nil {
		return nil, err
	}
	if err := c.check(ctx, s); err != nil {
		s.close()
		return nil, s.explain(err)
	}
	return s, nil
}
