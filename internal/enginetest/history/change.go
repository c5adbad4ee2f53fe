package history

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/queue"
)

// single calls the method for a step and returns the result as an Outcome.
func single(ctx context.Context, s queue.Store, st Step, r queue.Receipt) (out queue.Applied, err error) {
	switch st.Op {
	case Claim:
		out.Claimed, err = s.Claim(ctx, st.Queue, claimOptions(st))
	case Ack:
		if st.Version == 0 {
			err = s.Ack(ctx, r)
		} else {
			return updateOne(ctx, s, st)
		}
	case Release:
		err = s.Release(ctx, r, releaseOptions(st))
	case Retry:
		out.Returned, err = s.Retry(ctx, r, retryOptions(st))
	case Extend:
		out.Deadline, err = s.Extend(ctx, r, leaseOf(st))
	case Cancel:
		out.Cancelling, err = s.Cancel(ctx, refOf(st))
	case EnqueueFlow, RunNow, FreeUnique:
		return updateOne(ctx, s, st)
	}
	return out, err
}

// updateOne performs a step that has no method, as an Update of one change.
func updateOne(ctx context.Context, s queue.Store, st Step) (queue.Applied, error) {
	c, err := change(st)
	if err != nil {
		return queue.Applied{}, err
	}
	applied, err := s.Update(ctx, c)
	if refused, ok := errors.AsType[*queue.UpdateError](err); ok {
		err = refused.Err
	}
	if err != nil {
		return queue.Applied{}, err
	}
	return applied[0], nil
}

func claimOptions(st Step) queue.ClaimOptions {
	return queue.ClaimOptions{Max: st.N, Lease: leaseOf(st), WithoutHolder: st.Holder == ""}
}

func releaseOptions(st Step) queue.ReleaseOptions {
	return queue.ReleaseOptions{Delay: st.Delay, Error: st.Error, Snooze: st.Snooze, Unhandled: st.Unhandled, Sleep: st.Sleep}
}

func refOf(st Step) queue.Ref { return queue.Ref{Queue: st.Queue, ID: st.IDs[0], Generation: st.Gen} }

func flowOf(st Step) queue.Flow {
	f := queue.Flow{Queue: st.Queue, Message: messages(st)[0], Optional: st.Optional}
	for _, child := range st.Children {
		f.Children = append(f.Children, flowOf(child))
	}
	return f
}

func retryOptions(st Step) queue.RetryOptions {
	return queue.RetryOptions{Delay: st.Delay, MaxFailures: st.Most, Error: st.Error}
}

func update(ctx context.Context, s queue.Store, st Step) (a Result, err error) {
	changes := make([]queue.Change, len(st.Changes))
	for i, c := range st.Changes {
		changes[i], err = change(c)
		if err != nil {
			return a, err
		}
	}
	outs, err := s.Update(ctx, changes...)
	if err != nil {
		return a, err
	}
	if len(outs) != len(changes) {
		return a, fmt.Errorf("%d outcomes of %d changes", len(outs), len(changes))
	}
	for i, out := range outs {
		o, err := outcome(st.Changes[i], out)
		if err != nil {
			return a, err
		}
		a.Applied = append(a.Applied, o)
	}
	return a, nil
}

func change(st Step) (queue.Change, error) {
	var r queue.Receipt
	if st.Receipt != "" {
		var err error
		r, err = queue.ParseReceipt(st.Receipt)
		if err != nil {
			return nil, err
		}
	}
	switch st.Op {
	case Enqueue:
		return queue.EnqueueChange{Queue: st.Queue, Message: messages(st)[0]}, nil
	case Claim:
		return queue.ClaimChange{Queue: st.Queue, Options: claimOptions(st)}, nil
	case Ack:
		return queue.AckChange{Receipt: r, Result: []byte(ackResult(st))}, nil
	case Release:
		return queue.ReleaseChange{Receipt: r, Options: releaseOptions(st)}, nil
	case Retry:
		return queue.RetryChange{Receipt: r, Options: retryOptions(st)}, nil
	case Extend:
		return queue.ExtendChange{Receipt: r, Lease: leaseOf(st)}, nil
	case Fail:
		return queue.FailChange{Receipt: r, Options: queue.FailOptions{Error: st.Error, As: st.As}}, nil
	case EnqueueFlow:
		return flowOf(st), nil
	case Cancel:
		return queue.CancelChange{Ref: refOf(st)}, nil
	case RunNow:
		return queue.RunNowChange{Ref: refOf(st)}, nil
	case FreeUnique:
		return queue.FreeUniqueChange{Queue: st.Queue, Unique: st.Uniques[0]}, nil
	case Pause:
		return queue.PauseChange{Queue: st.Queue, Options: queue.PauseOptions{Group: st.Group, For: st.Delay}}, nil
	case Cursor:
		return queue.CursorChange{Queue: st.Queue, Cursor: st.Cursor}, nil
	}
	return nil, fmt.Errorf("no change %q", st.Op)
}

// outcome converts the result of one change.
func outcome(st Step, out queue.Applied) (a Result, err error) {
	if len(out.Claimed.Damaged) > 0 {
		return a, out.Claimed.Damaged[0]
	}
	if err := a.deliver(out.Claimed.Deliveries...); err != nil {
		return a, err
	}
	switch st.Op {
	case Enqueue:
		a.accept(out.Enqueued)
	case EnqueueFlow:
		a.accept(out.Flow...)
	case Cancel:
		a.Cancelled = out.Cancelling
	case Retry:
		x := out.Returned
		r, err := queue.ParseReceipt(st.Receipt)
		if err != nil || x.Queue != r.Queue || x.ID != r.ID || x.Attempt != r.Attempt {
			return a, fmt.Errorf("a retry of %s returned %+v", st.Receipt, x)
		}
		a.Failed = x.FailedName
		a.Until = millis(x.NotBefore)
		a.Cancelled = x.Cancelled
		a.Expired = x.Expired
	case Extend:
		a.Until = millis(out.Deadline)
	case Fail:
		a.Failed = out.Failed
	}
	return a, nil
}
