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

type enqueueIn struct {
	Queue string `json:"queue" required:"true"`
	forms.Message
}

func enqueue(ctx context.Context, s *Server, in enqueueIn) (forms.Enqueued, error) {
	m, err := in.Value()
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
	Queue    string          `json:"queue" required:"true"`
	Messages []forms.Message `json:"messages" required:"true" doc:"10,000 at most"`
}

type enqueueBatchOut struct {
	Enqueued []forms.Enqueued `json:"enqueued" doc:"in the order of the batch; of a flow, each parent before its children"`
}

func enqueueBatch(ctx context.Context, s *Server, in enqueueBatchIn) (enqueueBatchOut, error) {
	if n := len(in.Messages); n == 0 || n > queue.MaxUpdate {
		return enqueueBatchOut{}, badf("a batch of %d messages: from 1 to %d", n, queue.MaxUpdate)
	}
	ms := make([]queue.Message, len(in.Messages))
	for i := range ms {
		var err error
		if ms[i], err = in.Messages[i].Value(); err != nil {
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

func enqueueFlow(ctx context.Context, s *Server, in forms.Flow) (enqueueBatchOut, error) {
	f, err := in.Value()
	if err != nil {
		return enqueueBatchOut{}, err
	}
	done, err := s.Store.EnqueueFlow(ctx, f)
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
	}
	o := queue.ClaimOptions{Max: in.Max, MaxBytes: maxBytes, Lease: lease, Label: in.Label, Fair: in.Fair, WithoutHolder: true}
	waits, done, err := s.waitContext(ctx, in.WaitMS)
	if err != nil {
		return claimedLine{}, err
	}
	defer done()
	for waiting := false; ; {
		l, err := s.claimNow(ctx, in.Queue, o)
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
		if err := s.waitDue(waits, in.Queue); err != nil {
			if waits.Err() == nil || ctx.Err() != nil {
				return l, err
			}
			return l, nil // the wait timed out
		}
	}
}

// waitContext returns a context that ends after ms milliseconds or at shutdown.
func (s *Server) waitContext(ctx context.Context, ms int64) (context.Context, func(), error) {
	if ms < 0 || ms > maxWait.Milliseconds() {
		return nil, nil, badf("wait_ms is %d: from 0 to %d", ms, maxWait.Milliseconds())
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
		return &serverError{"too_many_waits", fmt.Sprintf("%d requests wait already: try again later, or without waiting", cap(s.waits))}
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
// clients, nothing else would reap, which also deletes expired outcomes.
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

// apply is like settle, for a change whose result only Update reports.
func (s *Server) apply(ctx context.Context, text string, change func(queue.Receipt) queue.Change) (queue.Applied, error) {
	var done []queue.Applied
	u, err := s.settle(ctx, text, func(r queue.Receipt) (err error) {
		done, err = s.Store.Update(ctx, change(r))
		return err
	})
	if e, ok := errors.AsType[*queue.UpdateError](err); ok {
		err = e.Err
	}
	if err != nil {
		return queue.Applied{}, err
	}
	if u != nil {
		done = u.Applied
	}
	if len(done) == 0 {
		return queue.Applied{}, errors.New("the change was committed, but its result is unknown")
	}
	return done[0], nil
}

type ackIn struct {
	receiptIn
	Result json.RawMessage `json:"result" doc:"any JSON value of at most 16 KiB, for the outcome and the parent"`
}

func ack(ctx context.Context, s *Server, in ackIn) (nothing, error) {
	_, err := s.settle(ctx, in.Receipt, func(r queue.Receipt) error { return s.Store.AckWithResult(ctx, r, in.Result) })
	return nothing{}, err
}

type releaseIn struct {
	receiptIn
	DelayMS int64 `json:"delay_ms" doc:"until it is due again, in milliseconds. Left out: at once"`
}

type releaseOut struct {
	Cancelled bool `json:"cancelled,omitempty" doc:"the message ended as cancelled instead"`
}

func release(ctx context.Context, s *Server, in releaseIn) (releaseOut, error) {
	var o queue.ReleaseOptions
	if err := forms.SetDuration(&o.Delay, "delay_ms", in.DelayMS); err != nil {
		return releaseOut{}, err
	}
	done, err := s.apply(ctx, in.Receipt, func(r queue.Receipt) queue.Change { return queue.ReleaseChange{Receipt: r, Options: o} })
	return releaseOut{done.Returned.Cancelled}, err
}

type retryIn struct {
	receiptIn
	DelayMS     *int64 `json:"delay_ms" doc:"until it is due again, in milliseconds; 0 is at once. Left out or null: a random delay of up to 2 s, doubling with each failure to 1 h"`
	MaxFailures uint64 `json:"max_failures" doc:"at this many real failures, this one among them, it is failed. Left out: 20"`
	Cause       string `json:"cause" lossy:"true" doc:"kept as the last error, cut at 1 KiB"`
}

func retry(ctx context.Context, s *Server, in retryIn) (out forms.Returned, err error) {
	var delay time.Duration
	if in.DelayMS != nil {
		if err := forms.SetDuration(&delay, "delay_ms", *in.DelayMS); err != nil {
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
	return forms.ReturnedOf(back), err
}

type extendIn struct {
	receiptIn
	LeaseMS  int64           `json:"lease_ms" required:"true" doc:"from now, in milliseconds; 24 hours at most"`
	Progress json.RawMessage `json:"progress" doc:"any JSON value of at most 1 KiB. Left out: keep the previous one"`
}

type extendOut struct {
	Deadline   *time.Time `json:"deadline"`
	Cancelling bool       `json:"cancelling" doc:"the message was cancelled: stop the work and release it"`
}

func extend(ctx context.Context, s *Server, in extendIn) (out extendOut, err error) {
	lease, err := leaseOf(in.LeaseMS)
	if err != nil {
		return out, err
	}
	done, err := s.apply(ctx, in.Receipt, func(r queue.Receipt) queue.Change {
		return queue.ExtendChange{Receipt: r, Lease: lease, Progress: in.Progress}
	})
	return extendOut{forms.OrNull(done.Deadline), done.Cancelling}, err
}

type failIn struct {
	receiptIn
	Cause string `json:"cause" lossy:"true" doc:"kept as the last error, cut at 1 KiB"`
	As    string `json:"as" doc:"the failed name. Left out: the ID"`
}

type failOut struct {
	FailedName string `json:"failed_name"`
	releaseOut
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
	return failOut{name, releaseOut{name == ""}}, err
}

func leaseOf(ms int64) (time.Duration, error) {
	if ms < 1 || ms > maxLease.Milliseconds() {
		return 0, badf("lease_ms is %d: from 1 to %d; a claim through this server must have a deadline, for nobody can prove its client dead", ms, maxLease.Milliseconds())
	}
	return time.Duration(ms) * time.Millisecond, nil
}
