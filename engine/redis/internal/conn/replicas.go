package conn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// errConfirming is part of the error for too few replicas that confirm in time.
var errConfirming = errors.New("are confirming changes")

// confirm waits until the configured replicas have everything up to the
// session's last write: fsynced, or with InMemory only received.
func (c *Conn) confirm(ctx context.Context, s *session) error {
	want := c.config.Replicas
	if want <= 0 {
		return nil
	}
	wait := waitForFsync
	need := "be connected and have appendonly yes; replicas without that file need " + weakerConfirmation
	if c.config.InMemory {
		wait = waitForReceipt
		need = "be connected and in sync"
	}
	got, err := wait(ctx, s, strconv.Itoa(want))
	switch {
	case code(err) == "NOPERM":
		return err
	case code(err) == "unknown" && !c.config.InMemory:
		return unsafe(s, "has disabled WAITAOF; enable it, or use %s", weakerConfirmation)
	case code(err) == "unknown":
		return unsafe(s, "has disabled WAIT, so its replicas cannot confirm changes; enable it, or set replicas=0")
	case err != nil:
		// Not wrapped, and thus transient: the server may have become a replica.
		return fmt.Errorf("waiting for the replicas of %s: %v", s.addr, err)
	case got < int64(want):
		// After a barrier the caller's change was never sent, so do not mention it.
		return fmt.Errorf("%d of %d replicas of %s %w; each must %s", got, want, s.addr, errConfirming, need)
	}
	s.replicated.Store(true)
	return nil
}

// milliseconds formats a timeout of WAIT or WAITAOF, for which 0 means forever.
func milliseconds(d time.Duration) string { return strconv.FormatInt(max(d.Milliseconds(), 1), 10) }

func waitForReceipt(ctx context.Context, s *session, replicas string) (int64, error) {
	return s.do(ctx, "WAIT", replicas, milliseconds(2*s.timeout/3)).ToInt64()
}

func waitForFsync(ctx context.Context, s *session, replicas string) (int64, error) {
	// A replica answers the request for its offsets before it fsyncs, and next
	// reports a second later. WAIT absorbs that early answer, so that WAITAOF
	// asks after the fsync. BenchmarkMutate shows the difference.
	timeout := milliseconds(s.timeout / 3)
	replies := s.doAll(ctx, []string{"WAIT", replicas, timeout}, []string{"WAITAOF", "0", replicas, timeout})
	counts, err := replies[1].AsIntSlice()
	if len(counts) != 2 {
		return 0, cmp.Or(err, errors.New("malformed reply to WAITAOF"))
	}
	return counts[1], nil
}

var touch = NewScript(`return redis.call('SET', KEYS[#KEYS], '', 'PX', 60000)`)

// barrier waits until the configured replicas have everything that the primary
// has now. It has to write, because WAITAOF ignores later writes of other clients.
// It is refused like the call that needs it if the store may be split.
func (c *Conn) barrier(ctx context.Context, s *session, needs Call) error {
	if c.config.Replicas <= 0 {
		return nil
	}
	keys := slices.Concat(needs.Keys[:needs.Permanent], []string{c.Key("barrier")})
	call := Call{Script: touch, Keys: keys, Permanent: needs.Permanent, AllowOOM: true}
	if _, err := c.eval(ctx, s, call, modeRun, operation{}); err != nil {
		return err
	}
	return c.confirm(ctx, s)
}
