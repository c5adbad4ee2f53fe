package conformance

import (
	"context"
	"sync/atomic"
	"time"

	"example.com/holdfast/queue"
)

// A waiter is a call that is expected to block.
type waiter struct {
	s       *fixture
	what    string
	cancel  context.CancelFunc
	allowed atomic.Bool // set once the call may return
	done    chan waitResult
}

type waitResult struct {
	status  queue.Status
	err     error
	allowed bool // value when the call returned
}

// begin starts a call and waits until it appears to have blocked or returned.
func (s *fixture) begin(what string, call func(ctx context.Context) (queue.Status, error)) *waiter {
	s.Helper()
	before := 0
	if s.Parked != nil {
		before = s.Parked()
	}
	ctx, cancel := context.WithCancel(s.ctx)
	p := &waiter{s: s, what: what, cancel: cancel, done: make(chan waitResult, 1)}
	s.Cleanup(cancel)
	go func() {
		st, err := call(ctx)
		p.done <- waitResult{st, err, p.allowed.Load()}
	}()
	for yield(); s.Parked != nil && s.Parked() <= before && len(p.done) == 0; {
		yield()
	}
	return p
}

// park starts a call that must block.
func (s *fixture) park(what string, call func(ctx context.Context) (queue.Status, error)) *waiter {
	s.Helper()
	p := s.begin(what, call)
	p.stillBlocked()
	return p
}

// atOnce makes a call that must not block. No other call may be waiting.
func (s *fixture) atOnce(what string, call func(ctx context.Context) (queue.Status, error)) queue.Status {
	s.Helper()
	p := s.begin(what, call)
	if s.Parked != nil && len(p.done) == 0 {
		s.Fatalf("%s blocked, want it to return", what)
	}
	a := <-p.done
	s.must(a.err)
	return a.status
}

// parkDue starts a WaitDue that must block.
func (s *fixture) parkDue(names ...string) *waiter {
	s.Helper()
	return s.park("WaitDue", func(ctx context.Context) (queue.Status, error) {
		return queue.Status{}, s.Store.WaitDue(ctx, names...)
	})
}

// isDue calls WaitDue, which must not block.
func (s *fixture) isDue(names ...string) {
	s.Helper()
	s.wantNextDue(time.Time{}, true, names...)
	s.atOnce("WaitDue", func(ctx context.Context) (queue.Status, error) {
		return queue.Status{}, s.Store.WaitDue(ctx, names...)
	})
}

// parkWait starts a Wait that must block.
func (s *fixture) parkWait(o queue.WaitOptions) *waiter {
	s.Helper()
	return s.park("Wait", func(ctx context.Context) (queue.Status, error) { return s.Store.Wait(ctx, o) })
}

// wait calls Wait, which must not block.
func (s *fixture) wait(o queue.WaitOptions) queue.Status {
	s.Helper()
	return s.atOnce("Wait", func(ctx context.Context) (queue.Status, error) { return s.Store.Wait(ctx, o) })
}

// stillBlocked checks that the call has not returned.
func (p *waiter) stillBlocked() {
	p.s.Helper()
	yield()
	select {
	case a := <-p.done:
		p.s.Fatalf("%s returned %v, want it to block", p.what, a.err)
	default:
	}
}

// returns checks that wake, and nothing earlier, unblocks the call. A missed
// wake-up hangs until the test times out.
func (p *waiter) returns(wake func()) queue.Status {
	p.s.Helper()
	p.stillBlocked()
	p.allowed.Store(true)
	wake()
	return p.await()
}

// await waits for a call that is now allowed to return.
func (p *waiter) await() queue.Status {
	p.s.Helper()
	a := <-p.done
	if !a.allowed || a.err != nil {
		p.s.Fatalf("%s returned %v; its condition was met: %v", p.what, a.err, a.allowed)
	}
	return a.status
}

// ends checks that the call returns want after end.
func (p *waiter) ends(want error, end func()) {
	p.s.Helper()
	p.stillBlocked()
	p.allowed.Store(true)
	end()
	a := <-p.done
	p.s.is(a.err, want)
	if !a.allowed {
		p.s.Fatalf("%s returned %v too early", p.what, a.err)
	}
}
