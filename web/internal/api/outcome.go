//go:build unix

package api

import (
	"cmp"
	"context"

	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

type refIn struct {
	Queue      string `json:"queue" required:"true"`
	ID         string `json:"id" required:"true"`
	Generation string `json:"generation" doc:"default: the newest generation; for cancel and run-now, all live ones"`
}

func outcome(ctx context.Context, s *Server, in refIn) (wire.Outcome, error) {
	out, err := s.Reader.Outcome(ctx, queue.Ref(in))
	return wire.OutcomeOf(out), err
}

type waitOutcomeIn struct {
	refIn
	WaitMS int64 `json:"wait_ms" doc:"how long to wait; the default and maximum are 25,000"`
}

// waitOutcome is a POST because it may raise the message's retention.
func waitOutcome(ctx context.Context, s *Server, in waitOutcomeIn) (wire.Outcome, error) {
	waits, done, err := s.waitContext(ctx, cmp.Or(in.WaitMS, maxWait.Milliseconds()))
	if err != nil {
		return wire.Outcome{}, err
	}
	defer done()
	if err := s.takeWaitSlot(); err != nil {
		return wire.Outcome{}, err
	}
	defer func() { <-s.waits }()
	out, err := s.Store.WaitOutcome(waits, queue.Ref(in.refIn))
	u, err := s.resolve(ctx, err)
	if u != nil || err != nil && waits.Err() != nil {
		out, err = s.Store.Outcome(ctx, queue.Ref(in.refIn))
		if err == nil && !out.EndedAt.IsZero() { // only WaitOutcome proves that the end is durable
			out, err = s.Store.WaitOutcome(ctx, out.Ref)
		}
	}
	return wire.OutcomeOf(out), err
}

type cancelOut struct {
	Running bool `json:"running" doc:"the message is still processing, and an ack can still complete it"`
}

func cancelMessage(ctx context.Context, s *Server, in refIn) (cancelOut, error) {
	running, err := s.Store.Cancel(ctx, queue.Ref(in))
	running, err = ops.Result(ctx, s.Store, running, err)
	return cancelOut{running}, err
}

func runNow(ctx context.Context, s *Server, in refIn) (nothing, error) {
	_, err := ops.Apply(ctx, s.Store, queue.RunNowChange{Ref: queue.Ref(in)})
	return nothing{}, err
}

func forget(ctx context.Context, s *Server, in refIn) (nothing, error) {
	_, err := ops.Apply(ctx, s.Store, queue.ForgetChange{Ref: queue.Ref(in)})
	return nothing{}, err
}
