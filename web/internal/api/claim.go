//go:build unix

package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Limits that are stricter than those of package queue.
const (
	maxLease = 24 * time.Hour // a live client can extend it
	maxClaim = 100            // messages per response
	maxBytes = 16 << 20       // payload bytes per response; the first message may exceed it
)

type leaseIn struct {
	LeaseMS int64  `json:"lease_ms" required:"true" doc:"the length of the lease, up to 24 hours"`
	Label   string `json:"label" empty:"true" doc:"a name for the worker, shown in listings"`
}

type claimIn struct {
	Queue string `json:"queue" required:"true"`
	leaseIn
	Max    int   `json:"max" doc:"the maximum number of messages, up to 100; default: 1. A claim stops early at 16 MiB of payloads"`
	WaitMS int64 `json:"wait_ms" doc:"how long to wait if no message is ready, up to 25,000; default: 0"`
	NoReap bool  `json:"no_reap" doc:"leave expired leases alone, for a worker that calls reap itself"`
}

func claim(ctx context.Context, s *Server, in claimIn) (claimedLine, error) {
	lease, err := leaseOf(in.LeaseMS)
	if err = cmp.Or(err, checkRange("max", cmp.Or(in.Max, 1), 1, maxClaim)); err != nil {
		return claimedLine{}, err
	}
	o := queue.ClaimOptions{Max: in.Max, MaxBytes: maxBytes, Lease: lease, Label: in.Label, WithoutHolder: true}
	waits, done, err := s.waitContext(ctx, in.WaitMS)
	if err != nil {
		return claimedLine{}, err
	}
	defer done()
	for waiting := false; ; {
		l, err := s.claimNow(ctx, in, o)
		if err != nil || len(l.Deliveries)+len(l.Damaged) > 0 || waits.Err() != nil {
			return l, err
		}
		if !waiting { // take a wait slot only if nothing is due
			if err := s.takeWaitSlot(); err != nil {
				return l, err
			}
			waiting = true
			defer func() { <-s.waits }()
		}
		if err := s.waitToClaim(waits, in); err != nil {
			if waits.Err() == nil || ctx.Err() != nil {
				return l, err
			}
			return l, nil // the wait timed out
		}
	}
}

// waitContext returns a context that ends after ms milliseconds or at shutdown.
func (s *Server) waitContext(ctx context.Context, ms int64) (context.Context, func(), error) {
	if err := checkRange("wait_ms", ms, 0, maxWait.Milliseconds()); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(ms)*time.Millisecond)
	stop := context.AfterFunc(s.ending, cancel)
	return ctx, func() { stop(); cancel() }, nil
}

// takeWaitSlot acquires s.waits without blocking.
func (s *Server) takeWaitSlot() error {
	select {
	case s.waits <- struct{}{}:
		return nil
	default:
		return &serverError{"too_many_waits", fmt.Sprintf("%d requests are already waiting; try again later, or raise the server's limit", cap(s.waits))}
	}
}

// waitToClaim waits for a message. It reaps meanwhile, because a lease expiry does
// not wake waiters. The requests that wait for one queue share that work.
func (s *Server) waitToClaim(ctx context.Context, in claimIn) error {
	if in.NoReap {
		return s.Store.WaitDue(ctx, in.Queue)
	}
	ctx, cancel := context.WithCancel(ctx)
	failed := make(chan error, 1)
	go func() {
		defer cancel()
		failed <- s.reapUntilDone(ctx, in)
	}()
	err := s.Store.WaitDue(ctx, in.Queue)
	cancel()
	return cmp.Or(<-failed, err)
}

func (s *Server) reapUntilDone(ctx context.Context, in claimIn) error {
	for wait := reapEvery; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(wait):
		}
		var mine bool
		if mine, wait = s.takeReapTurn(in.Queue); !mine {
			continue
		}
		if err := s.reapQueue(ctx, in); err != nil && ctx.Err() == nil {
			return err
		}
	}
}

// takeReapTurn reports whether the caller should reap a queue now, and the time
// until the next turn.
func (s *Server) takeReapTurn(name string) (mine bool, next time.Duration) {
	s.reapMu.Lock()
	defer s.reapMu.Unlock()
	if last, ok := s.reapTimes.Get(name); ok && time.Since(last) < reapEvery {
		return false, reapEvery - time.Since(last)
	}
	s.reapTimes.Add(name, time.Now())
	return true, reapEvery
}

func (s *Server) reapQueue(ctx context.Context, in claimIn) error {
	_, _, err := s.reapGuarded(ctx, queue.ReapOptions{Queues: []string{in.Queue}}, time.Duration(in.LeaseMS)*time.Millisecond)
	if incomplete, ok := errors.AsType[*queue.IncompleteError](err); ok {
		return incomplete.Err // the claim itself has committed nothing
	}
	return err
}

// claimNow reaps expired leases and then claims. If all workers are HTTP
// clients, nothing else would reap, which also deletes expired outcomes.
func (s *Server) claimNow(ctx context.Context, in claimIn, o queue.ClaimOptions) (claimedLine, error) {
	if err := rules.CheckQueue(in.Queue); err != nil {
		return claimedLine{}, err
	}
	// A reap also maintains other queues, whose errors must not stop this one.
	var reapErr error
	if !in.NoReap {
		reapErr = s.reapQueue(ctx, in)
	}
	if errors.Is(reapErr, queue.ErrUnavailable) { // a claim would wait as long again
		return claimedLine{}, reapErr
	}
	end := s.guard.begin()
	c, err := s.Store.Claim(ctx, in.Queue, o)
	end(err)
	c, err = ops.Result(ctx, s.Store, c, err)
	if err != nil {
		return claimedLine{}, err
	}
	if reapErr != nil && len(c.Deliveries)+len(c.Damaged) == 0 {
		return claimedLine{}, reapErr
	}
	if err := s.releaseIfGone(ctx, c.Deliveries); err != nil {
		return claimedLine{}, err
	}
	s.startTiming(c.Deliveries...)
	return claimedOf(c.Deliveries, c.Damaged), nil
}

// releaseIfGone releases the claims and returns an error if the client has
// disconnected. This is best effort: otherwise the messages return when their
// leases expire.
func (s *Server) releaseIfGone(ctx context.Context, claimed []queue.Delivery) error {
	if len(claimed) == 0 || ctx.Err() != context.Canceled {
		return nil
	}
	var all []queue.Change
	for _, d := range claimed {
		why := queue.ReleaseOptions{Error: "the client went away before it received the message"}
		all = append(all, queue.ReleaseChange{Receipt: d.Receipt, Options: why})
	}
	own, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseWithin)
	defer cancel()
	_, _ = s.Store.Update(own, all...) // the client is gone
	return ctx.Err()
}

type loadIn struct {
	Queue string `json:"queue" required:"true"`
	ID    string `json:"id" required:"true"`
	leaseIn
}

func load(ctx context.Context, s *Server, in loadIn) (deliveryLine, error) {
	lease, err := leaseOf(in.LeaseMS)
	if err != nil {
		return deliveryLine{}, err
	}
	d, err := s.Store.Load(ctx, in.Queue, in.ID, queue.LoadOptions{Lease: lease, Label: in.Label, WithoutHolder: true})
	d, err = ops.Result(ctx, s.Store, d, err)
	if err != nil {
		return deliveryLine{}, err
	}
	if err := s.releaseIfGone(ctx, []queue.Delivery{d}); err != nil {
		return deliveryLine{}, err
	}
	s.startTiming(d)
	return deliveryOf(d), nil
}

func leaseOf(ms int64) (time.Duration, error) {
	return time.Duration(ms) * time.Millisecond, checkRange("lease_ms", ms, 1, maxLease.Milliseconds())
}
