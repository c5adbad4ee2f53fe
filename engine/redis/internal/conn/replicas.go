package conn

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

// confirm waits until the configured replicas have fsynced everything up to the
// session's last write.
func (c *Conn) confirm(ctx context.Context, s *session) error {
	want := c.config.Replicas
	if want <= 0 {
		return nil
	}
	// A replica answers the request for its offsets before it fsyncs, and next
	// reports a second later. WAIT absorbs that early answer, so that WAITAOF
	// asks after the fsync. BenchmarkMutate shows the difference.
	n := strconv.Itoa(want)
	timeout := strconv.FormatInt(max(s.timeout.Milliseconds()/3, 1), 10)
	defer time.AfterFunc(s.timeout, s.close).Stop()
	replies := s.client.DoMulti(ctx,
		s.client.B().Arbitrary("WAIT", n, timeout).Build(),
		s.client.B().Arbitrary("WAITAOF", "0", n, timeout).Build())
	counts, err := replies[1].AsIntSlice()
	switch {
	case code(err) == "NOPERM":
		return err
	case len(counts) != 2:
		// Not wrapped, and thus transient: the server may have become a replica.
		return fmt.Errorf("waiting for the replicas of %s: %v", s.addr, err)
	case counts[1] < int64(want):
		return fmt.Errorf("%d of %d replicas of %s confirmed the write; each must be connected and have appendonly yes", counts[1], want, s.addr)
	}
	s.replicated.Store(true)
	return nil
}

var touch = NewScript(`return redis.call('SET', KEYS[1], '', 'PX', 60000)`)

// barrier waits until the configured replicas have everything that the primary
// has now. It has to write, because WAITAOF ignores later writes of other clients.
func (c *Conn) barrier(ctx context.Context, s *session) error {
	if c.config.Replicas <= 0 {
		return nil
	}
	call := Call{Script: touch, Keys: []string{c.Key("barrier")}, AllowOOM: true}
	if _, err := c.eval(ctx, s, call, modeRun, operation{}); err != nil {
		return err
	}
	return c.confirm(ctx, s)
}
