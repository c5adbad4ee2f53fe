//go:build unix

package api

import (
	"context"

	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

type enqueueIn struct {
	Queue string `json:"queue" required:"true"`
	wire.Message
}

func enqueue(ctx context.Context, s *Server, in enqueueIn) (wire.Enqueued, error) {
	m, err := in.Value()
	if err != nil {
		return wire.Enqueued{}, err
	}
	done, err := s.Store.Enqueue(ctx, in.Queue, m)
	done, err = ops.Result(ctx, s.Store, done, err)
	return wire.Enqueued(done), err
}

type enqueueBatchIn struct {
	Queue    string         `json:"queue" required:"true"`
	Messages []wire.Message `json:"messages" required:"true" doc:"1 to 10,000 messages"`
}

type enqueueBatchOut struct {
	Enqueued []wire.Enqueued `json:"enqueued" doc:"in request order; in a flow, each parent precedes its children"`
}

func enqueueBatch(ctx context.Context, s *Server, in enqueueBatchIn) (enqueueBatchOut, error) {
	if err := checkRange("the number of messages", len(in.Messages), 1, rules.MaxUpdate); err != nil {
		return enqueueBatchOut{}, err
	}
	ms := make([]queue.Message, len(in.Messages))
	for i := range ms {
		var err error
		ms[i], err = in.Messages[i].Value()
		if err != nil {
			return enqueueBatchOut{}, refusedInBatch(i, err)
		}
	}
	done, err := s.Store.EnqueueBatch(ctx, in.Queue, ms)
	done, err = ops.Result(ctx, s.Store, done, err)
	return enqueueBatchOut{enqueuedLines(done)}, err
}

// refusedInBatch returns the error for one message of a list in a request.
func refusedInBatch(index int, err error) error {
	return &queue.BatchError{Refused: []queue.Refusal{{Index: index, Err: err}}}
}

func enqueueFlow(ctx context.Context, s *Server, in wire.Flow) (enqueueBatchOut, error) {
	f, err := in.Value()
	if err != nil {
		return enqueueBatchOut{}, err
	}
	applied, err := ops.Apply(ctx, s.Store, f)
	return enqueueBatchOut{enqueuedLines(applied.Flow)}, err
}

type freeUniqueIn struct {
	Queue  string `json:"queue" required:"true"`
	Unique string `json:"unique" required:"true" doc:"the key, as it was enqueued"`
}

func freeUnique(ctx context.Context, s *Server, in freeUniqueIn) (nothing, error) {
	_, err := ops.Apply(ctx, s.Store, queue.FreeUniqueChange(in))
	return nothing{}, err
}
