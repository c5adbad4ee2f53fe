//go:build unix

package api

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

type receiptIn struct {
	Receipt string `json:"receipt" required:"true" doc:"the receipt from the claim"`
}

// settle calls do with the parsed receipt and resolves an uncertain commit.
func settle[T any](ctx context.Context, s *Server, text string, do func(queue.Receipt) (T, error)) (out T, err error) {
	r, err := queue.ParseReceipt(text)
	if err != nil {
		return out, err
	}
	out, err = do(r)
	return ops.Result(ctx, s.Store, out, err)
}

// apply is like settle, for a change whose result only Update reports.
func (s *Server) apply(ctx context.Context, text string, change func(queue.Receipt) queue.Change) (queue.Applied, error) {
	r, err := queue.ParseReceipt(text)
	if err != nil {
		return queue.Applied{}, err
	}
	return ops.Apply(ctx, s.Store, change(r))
}

type ackIn struct {
	receiptIn
	Result json.RawMessage `json:"result" doc:"any JSON value of at most 16 KiB, for the outcome and the parent"`

	FollowUps []wire.Flow `json:"follow_ups" doc:"messages or flows to enqueue in the same commit, exempt from max_pending; as in a batch, up to 10,000 messages in a body of 32 MiB"`
}

func ack(ctx context.Context, s *Server, in ackIn) (nothing, error) {
	r, err := queue.ParseReceipt(in.Receipt)
	if err != nil {
		return nothing{}, err
	}
	// The ack comes first, so that a repeated request reports a lost claim
	// instead of a duplicate follow-up.
	changes := []queue.Change{queue.AckChange{Receipt: r, Result: in.Result}}
	for i, form := range in.FollowUps {
		f, err := form.Value()
		if err != nil {
			return nothing{}, refusedInBatch(i, err)
		}
		changes = append(changes, wire.FollowUp(f))
	}
	applied, err := s.Store.Update(ctx, changes...)
	_, err = ops.Result(ctx, s.Store, applied, err)
	if refused, ok := errors.AsType[*queue.UpdateError](err); ok {
		if refused.Index > 0 {
			return nothing{}, refusedInBatch(refused.Index-1, refused.Err)
		}
		err = refused.Err
	}
	s.stopTiming(in.Receipt, "ack")
	return nothing{}, err
}

type releaseIn struct {
	receiptIn
	DelayMS   int64  `json:"delay_ms" doc:"the delay before the next attempt; with one, the release counts as a snooze unless it is unhandled or a sleep; default: 0"`
	Error     string `json:"error" lossy:"true" doc:"why the attempt ended; the history keeps the first 256 bytes"`
	Unhandled bool   `json:"unhandled" doc:"this worker has no handler for the message's kind, which the health report then names; also set a delay"`
	Sleep     bool   `json:"sleep" doc:"the delay is a planned part of the job, so a periodic message does not make its schedule skip ticks"`

	PauseMS    int64  `json:"pause_ms" doc:"also pause the message's queue for this long, in the same commit, as after HTTP 429"`
	PauseGroup string `json:"pause_group" doc:"with pause_ms: pause only this group, normally the message's own"`
}

type releaseOut struct {
	Cancelled bool `json:"cancelled,omitempty" doc:"the message ended as cancelled instead"`
	Expired   bool `json:"expired,omitempty" doc:"the message ended as expired instead"`
}

func release(ctx context.Context, s *Server, in releaseIn) (releaseOut, error) {
	s.stopTiming(in.Receipt, "release")
	o := queue.ReleaseOptions{Error: in.Error, Snooze: in.DelayMS > 0 && !in.Unhandled && !in.Sleep, Unhandled: in.Unhandled, Sleep: in.Sleep}
	if err := wire.SetDuration(&o.Delay, "delay_ms", in.DelayMS); err != nil {
		return releaseOut{}, err
	}
	pause := queue.PauseOptions{Group: in.PauseGroup}
	if err := wire.SetDuration(&pause.For, "pause_ms", in.PauseMS); err != nil {
		return releaseOut{}, err
	}
	if pause.Group != "" && pause.For == 0 {
		return releaseOut{}, badf("pause_group requires pause_ms")
	}
	r, err := queue.ParseReceipt(in.Receipt)
	if err != nil {
		return releaseOut{}, err
	}
	changes := []queue.Change{queue.ReleaseChange{Receipt: r, Options: o}}
	if pause.For != 0 {
		changes = append(changes, queue.PauseChange{Queue: r.Queue, Options: pause})
	}
	done, err := ops.Apply(ctx, s.Store, changes...)
	return releaseOut{done.Returned.Cancelled, done.Returned.Expired}, err
}

type retryIn struct {
	receiptIn
	DelayMS     *int64 `json:"delay_ms" doc:"the delay before the next attempt; default: a random delay of up to 2 s, doubling to 1 h with each failure since the checkpoint last changed"`
	MaxFailures uint64 `json:"max_failures" doc:"fail the message once this many attempts have failed since its checkpoint last changed, or 100 times as many in total; default: 20"`
	Error       string `json:"error" lossy:"true" doc:"the error text; truncated to 1 KiB"`
}

func retry(ctx context.Context, s *Server, in retryIn) (out wire.Returned, err error) {
	s.stopTiming(in.Receipt, "retry")
	var delay time.Duration
	if in.DelayMS != nil {
		if err := wire.SetDuration(&delay, "delay_ms", *in.DelayMS); err != nil {
			return out, err
		}
	}
	back, err := settle(ctx, s, in.Receipt, func(r queue.Receipt) (queue.Returned, error) {
		if in.DelayMS == nil {
			delay = ops.DefaultRetryDelay(ctx, s.Store, r)
		}
		return s.Store.Retry(ctx, r, queue.RetryOptions{Delay: delay, MaxFailures: in.MaxFailures, Error: in.Error})
	})
	return wire.ReturnedOf(back), err
}

type extendIn struct {
	receiptIn
	LeaseMS  int64           `json:"lease_ms" required:"true" doc:"the new length of the lease, counted from now, up to 24 hours"`
	Progress json.RawMessage `json:"progress" doc:"any JSON value of at most 1 KiB; omit to keep the previous one"`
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
	return extendOut{wire.OrNull(done.Deadline), done.Cancelling}, err
}

type checkpointIn struct {
	receiptIn
	Checkpoint json.RawMessage `json:"checkpoint" required:"true" doc:"any JSON value of at most 64 KiB; it replaces the previous one"`
}

func saveCheckpoint(ctx context.Context, s *Server, in checkpointIn) (nothing, error) {
	_, err := s.apply(ctx, in.Receipt, func(r queue.Receipt) queue.Change {
		return queue.CheckpointChange{Receipt: r, Checkpoint: in.Checkpoint}
	})
	return nothing{}, err
}

type failIn struct {
	receiptIn
	Error string `json:"error" lossy:"true" doc:"the error text; truncated to 1 KiB"`
	As    string `json:"as" doc:"the failed name; default: the ID"`
}

type failOut struct {
	FailedName string `json:"failed_name"`
	Cancelled  bool   `json:"cancelled,omitempty" doc:"the message ended as cancelled instead"`
}

func fail(ctx context.Context, s *Server, in failIn) (failOut, error) {
	s.stopTiming(in.Receipt, "fail")
	name, err := settle(ctx, s, in.Receipt, func(r queue.Receipt) (string, error) {
		return s.Store.Fail(ctx, r, queue.FailOptions{Error: in.Error, As: in.As})
	})
	return failOut{name, name == ""}, err
}

type reapIn struct {
	Queues      []string `json:"queues" doc:"default: all queues"`
	Receipt     string   `json:"receipt" doc:"end this lease, even if it has not expired"`
	Limit       int      `json:"limit" doc:"the maximum number of leases to end; default: 100"`
	MaxExpiries uint64   `json:"max_expiries" doc:"fail a message once this many of its leases have expired since its checkpoint last changed, or 100 times as many in total; default: 10"`
	LeaseMS     int64    `json:"lease_ms" doc:"the lease that the caller's workers use. If set, expired leases are left alone for that long after the store was slow or unavailable, as in a claim"`
}

type reapOut struct {
	Returned  []wire.Returned `json:"returned" doc:"one element for each lease that ended"`
	Postponed bool            `json:"postponed,omitempty" doc:"expired leases may have been left alone; see lease_ms"`
}

func reap(ctx context.Context, s *Server, in reapIn) (out reapOut, err error) {
	o := queue.ReapOptions{Queues: in.Queues, Limit: in.Limit, MaxExpiries: in.MaxExpiries}
	if in.Receipt != "" {
		r, err := queue.ParseReceipt(in.Receipt)
		if err != nil {
			return out, err
		}
		o.Receipt = &r
	}
	if in.LeaseMS == 0 || o.Receipt != nil {
		returned, err := s.Store.Reap(ctx, o)
		returned, err = ops.Result(ctx, s.Store, returned, err)
		return reapOut{Returned: convert(returned, wire.ReturnedOf)}, err
	}
	lease, err := leaseOf(in.LeaseMS)
	if err != nil {
		return out, err
	}
	returned, postponed, err := s.reapGuarded(ctx, o, lease)
	return reapOut{convert(returned, wire.ReturnedOf), postponed}, err
}
