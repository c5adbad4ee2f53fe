//go:build unix

package web

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/internal/backoff"
	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

// Limits that are stricter than those of package queue.
const (
	maxLease = 24 * time.Hour // a live client can extend it
	maxClaim = 100            // messages per response
	maxBytes = 16 << 20       // payload bytes per response; the first message may exceed it
)

type messageIn struct {
	ID        string          `json:"id" doc:"left out: a new UUID. With an ID of your own and if_exists keep, an enqueue may be sent again until it is answered"`
	Payload   json.RawMessage `json:"payload" required:"true" doc:"any JSON value"`
	Key       string          `json:"key" doc:"messages of one key are delivered in order and one at a time"`
	NotBefore *time.Time      `json:"not_before" doc:"the time from which it is due"`
	DelayMS   int64           `json:"delay_ms" doc:"or how long until it is due, in milliseconds"`
	IfExists  string          `json:"if_exists" doc:"what to do when the ID is live: refuse (the default), keep or replace"`
}

func (m messageIn) message() (queue.Message, error) {
	out := queue.Message{ID: m.ID, Payload: m.Payload, Key: m.Key}
	var err error
	if m.IfExists != "" {
		if out.IfExists, err = queue.ParseIfExists(m.IfExists); err != nil {
			return out, err
		}
	}
	delay, err := delayOf(m.DelayMS)
	switch {
	case err != nil:
		return out, err
	case m.NotBefore != nil && delay > 0:
		return out, badf("give not_before or delay_ms, not both")
	case m.NotBefore != nil:
		out.NotBefore = *m.NotBefore
	case delay > 0:
		out.Delay = delay
	}
	return out, nil
}

type enqueueIn struct {
	Queue string `json:"queue" required:"true"`
	messageIn
}

func enqueue(ctx context.Context, s *Server, in enqueueIn) (forms.Enqueued, error) {
	m, err := in.message()
	if err != nil {
		return forms.Enqueued{}, err
	}
	done, err := s.Store.Enqueue(ctx, in.Queue, m)
	u, err := s.resolve(ctx, err)
	if u != nil && len(u.Enqueued) > 0 {
		done = u.Enqueued[0]
	}
	return forms.Enqueued(done), err
}

type enqueueBatchIn struct {
	Queue    string      `json:"queue" required:"true"`
	Messages []messageIn `json:"messages" required:"true" doc:"10,000 at most"`
}

type enqueueBatchOut struct {
	Enqueued []forms.Enqueued `json:"enqueued" doc:"in the order of the batch"`
}

func enqueueBatch(ctx context.Context, s *Server, in enqueueBatchIn) (enqueueBatchOut, error) {
	if n := len(in.Messages); n == 0 || n > queue.MaxUpdate {
		return enqueueBatchOut{}, badf("a batch of %d messages: from 1 to %d", n, queue.MaxUpdate)
	}
	ms := make([]queue.Message, len(in.Messages))
	for i := range ms {
		var err error
		if ms[i], err = in.Messages[i].message(); err != nil {
			return enqueueBatchOut{}, &queue.BatchError{Refused: []queue.Refusal{{Index: i, Err: err}}}
		}
	}
	done, err := s.Store.EnqueueBatch(ctx, in.Queue, ms)
	u, err := s.resolve(ctx, err)
	if u != nil {
		done = u.Enqueued
	}
	return enqueueBatchOut{enqueuedLines(done)}, err
}

type leaseIn struct {
	LeaseMS int64  `json:"lease_ms" required:"true" doc:"how long the claim holds, in milliseconds; 24 hours at most. There is no claim without a deadline here"`
	Label   string `json:"label" doc:"who claims, for people who look"`
}

type claimIn struct {
	Queue string `json:"queue" required:"true"`
	leaseIn
	Max    int   `json:"max" doc:"the most messages, 100 at most. Left out: 1. Fewer come where their payloads would be more than 16 MiB together"`
	Fair   bool  `json:"fair" doc:"rotate over the keys in place of the oldest first"`
	WaitMS int64 `json:"wait_ms" doc:"how long to wait for a message when none is due, 25,000 at most"`
}

func claim(ctx context.Context, s *Server, in claimIn) (claimedLine, error) {
	lease, err := leaseOf(in.LeaseMS)
	switch {
	case err != nil:
		return claimedLine{}, err
	case in.Max < 0 || in.Max > maxClaim:
		return claimedLine{}, badf("max is %d: from 1 to %d", in.Max, maxClaim)
	case in.WaitMS < 0 || in.WaitMS > maxWait.Milliseconds():
		return claimedLine{}, badf("wait_ms is %d: from 0 to %d", in.WaitMS, maxWait.Milliseconds())
	}
	o := queue.ClaimOptions{Max: in.Max, MaxBytes: maxBytes, Lease: lease, Label: in.Label, Fair: in.Fair, WithoutHolder: true}
	waits, done := context.WithTimeout(ctx, time.Duration(in.WaitMS)*time.Millisecond)
	defer done()
	defer context.AfterFunc(s.ending, done)()
	for waiting := false; ; {
		l, err := s.claimNow(ctx, in.Queue, o)
		if err != nil || len(l.Deliveries)+len(l.Damaged) > 0 || waits.Err() != nil {
			return l, err
		}
		if !waiting { // take a wait slot only if nothing is due
			select {
			case s.waits <- struct{}{}:
				waiting = true
				defer func() { <-s.waits }()
			default:
				return l, &serverError{"too_many_waits", fmt.Sprintf("nothing is due, and %d claims wait already: ask again later, or without wait_ms", cap(s.waits))}
			}
		}
		if err := s.waitDue(waits, in.Queue); err != nil {
			if waits.Err() == nil || ctx.Err() != nil {
				return l, err
			}
			return l, nil // the wait timed out
		}
	}
}

// waitDue waits for a message, but no longer than the reap interval, because a
// lease expiry does not wake waiters.
func (s *Server) waitDue(ctx context.Context, name string) error {
	step, done := context.WithTimeout(ctx, reapEvery)
	defer done()
	err := s.Store.WaitDue(step, name)
	if err != nil && step.Err() != nil && ctx.Err() == nil {
		return nil
	}
	return err
}

// claimNow reaps expired leases and then claims. If all workers are HTTP
// clients, nothing else would reap them.
func (s *Server) claimNow(ctx context.Context, name string, o queue.ClaimOptions) (claimedLine, error) {
	if err := queue.CheckQueue(name); err != nil {
		return claimedLine{}, err
	}
	_, err := s.Store.Reap(ctx, queue.ReapOptions{Queues: []string{name}})
	if _, err = s.resolve(ctx, err); err != nil {
		return claimedLine{}, err
	}
	c, err := s.Store.Claim(ctx, name, o)
	u, err := s.resolve(ctx, err)
	if err != nil {
		return claimedLine{}, err
	}
	if u != nil {
		c = queue.Claimed{Deliveries: u.Deliveries, Damaged: u.Damaged}
	}
	if err := s.releaseIfGone(ctx, c.Deliveries); err != nil {
		return claimedLine{}, err
	}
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
		all = append(all, queue.ReleaseChange{Receipt: d.Receipt})
	}
	own, cancel := context.WithTimeout(context.WithoutCancel(ctx), resolveWithin)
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
	u, err := s.resolve(ctx, err)
	switch {
	case err != nil:
		return deliveryLine{}, err
	case u != nil && len(u.Damaged) > 0:
		return deliveryLine{}, u.Damaged[0]
	case u != nil && len(u.Deliveries) == 0:
		return deliveryLine{}, errors.New("the load happened, and what it gave is not known; load it again when its lease is over")
	case u != nil:
		d = u.Deliveries[0]
	}
	if err := s.releaseIfGone(ctx, []queue.Delivery{d}); err != nil {
		return deliveryLine{}, err
	}
	return deliveryOf(d), nil
}

type receiptIn struct {
	Receipt string `json:"receipt" required:"true" doc:"as the claim gave it"`
}

// settle calls do with the parsed receipt and resolves an uncertain commit.
func (s *Server) settle(ctx context.Context, text string, do func(queue.Receipt) error) (*queue.UncertainError, error) {
	r, err := queue.ParseReceipt(text)
	if err != nil {
		return nil, err
	}
	return s.resolve(ctx, do(r))
}

func ack(ctx context.Context, s *Server, in receiptIn) (nothing, error) {
	_, err := s.settle(ctx, in.Receipt, func(r queue.Receipt) error { return s.Store.Ack(ctx, r) })
	return nothing{}, err
}

type releaseIn struct {
	receiptIn
	DelayMS int64 `json:"delay_ms" doc:"until it is due again, in milliseconds. Left out: at once"`
}

func release(ctx context.Context, s *Server, in releaseIn) (nothing, error) {
	delay, err := delayOf(in.DelayMS)
	if err != nil {
		return nothing{}, err
	}
	_, err = s.settle(ctx, in.Receipt, func(r queue.Receipt) error {
		return s.Store.Release(ctx, r, queue.ReleaseOptions{Delay: delay})
	})
	return nothing{}, err
}

type retryIn struct {
	receiptIn
	DelayMS     *int64 `json:"delay_ms" doc:"until it is due again, in milliseconds; 0 is at once. Left out or null: a random delay of up to 2 s, doubling with each failure to 1 h"`
	MaxFailures uint64 `json:"max_failures" doc:"at this many real failures, this one among them, it is failed. Left out: 20"`
	Cause       string `json:"cause" doc:"kept as the last error, cut at 1 KiB"`
}

func retry(ctx context.Context, s *Server, in retryIn) (out returnedLine, err error) {
	var delay time.Duration
	if in.DelayMS != nil {
		if delay, err = delayOf(*in.DelayMS); err != nil {
			return out, err
		}
	}
	var back queue.Returned
	u, err := s.settle(ctx, in.Receipt, func(r queue.Receipt) (err error) {
		if in.DelayMS == nil {
			delay = backoff.Default(ctx, s.Store, r)
		}
		back, err = s.Store.Retry(ctx, r, queue.RetryOptions{Delay: delay, MaxFailures: in.MaxFailures, Cause: in.Cause})
		return err
	})
	if u != nil && len(u.Returned) > 0 {
		back = u.Returned[0]
	}
	return returnedOf(back), err
}

type extendIn struct {
	receiptIn
	LeaseMS int64 `json:"lease_ms" required:"true" doc:"from now, in milliseconds; 24 hours at most"`
}

type extendOut struct {
	Deadline *time.Time `json:"deadline"`
}

func extend(ctx context.Context, s *Server, in extendIn) (out extendOut, err error) {
	lease, err := leaseOf(in.LeaseMS)
	if err != nil {
		return out, err
	}
	var deadline time.Time
	u, err := s.settle(ctx, in.Receipt, func(r queue.Receipt) (err error) {
		deadline, err = s.Store.Extend(ctx, r, lease)
		return err
	})
	if u != nil {
		deadline = u.Deadline
	}
	return extendOut{forms.OrNull(deadline)}, err
}

type failIn struct {
	receiptIn
	Cause string `json:"cause" doc:"kept as the last error, cut at 1 KiB"`
	As    string `json:"as" doc:"the failed name. Left out: the ID"`
}

type failOut struct {
	FailedName string `json:"failed_name"`
}

func fail(ctx context.Context, s *Server, in failIn) (failOut, error) {
	name := ""
	u, err := s.settle(ctx, in.Receipt, func(r queue.Receipt) (err error) {
		name, err = s.Store.Fail(ctx, r, queue.FailOptions{Cause: in.Cause, As: in.As})
		return err
	})
	if u != nil {
		name = u.Failed
	}
	return failOut{name}, err
}

func leaseOf(ms int64) (time.Duration, error) {
	if ms < 1 || ms > maxLease.Milliseconds() {
		return 0, badf("lease_ms is %d: from 1 to %d; a claim through this server must have a deadline, for nobody can prove its client dead", ms, maxLease.Milliseconds())
	}
	return time.Duration(ms) * time.Millisecond, nil
}

func delayOf(ms int64) (time.Duration, error) {
	if ms < 0 || ms > queue.MaxLease.Milliseconds() {
		return 0, badf("delay_ms is %d: from 0 to %d", ms, queue.MaxLease.Milliseconds())
	}
	return time.Duration(ms) * time.Millisecond, nil
}
