//go:build unix

package web

import (
	"context"

	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

type reapIn struct {
	Queues      []string `json:"queues" doc:"left out: all"`
	Receipt     string   `json:"receipt" doc:"or one claim, which is ended whatever its deadline: the operator's act"`
	Limit       int      `json:"limit" doc:"the most leases to end. Left out: 100"`
	MaxExpiries uint64   `json:"max_expiries" doc:"at this many expiries, this one among them, a message is failed. Left out: 10"`
}

type reapOut struct {
	Returned []forms.Returned `json:"returned" doc:"empty: no lease is over"`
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
	returned, err := s.Store.Reap(ctx, o)
	u, err := s.resolve(ctx, err)
	if u != nil {
		returned = u.Returned
	}
	return reapOut{convert(returned, forms.ReturnedOf)}, err
}

type failedIn struct {
	Name      string `json:"failed_name" required:"true"`
	Namespace string `json:"namespace" doc:"left out: the default one"`
}

func reprocess(ctx context.Context, s *Server, in failedIn) (nothing, error) {
	_, err := s.resolve(ctx, s.Store.Reprocess(ctx, in.Name, queue.ReprocessOptions{Namespace: in.Namespace}))
	return nothing{}, err
}

func purge(ctx context.Context, s *Server, in failedIn) (nothing, error) {
	_, err := s.resolve(ctx, s.Store.Purge(ctx, in.Name, queue.PurgeOptions{Namespace: in.Namespace}))
	return nothing{}, err
}

type queueIn struct {
	Queue string `json:"queue" required:"true"`
}

func pause(ctx context.Context, s *Server, in queueIn) (nothing, error) {
	_, err := s.resolve(ctx, s.Store.Pause(ctx, in.Queue))
	return nothing{}, err
}

func resume(ctx context.Context, s *Server, in queueIn) (nothing, error) {
	_, err := s.resolve(ctx, s.Store.Resume(ctx, in.Queue))
	return nothing{}, err
}

type deleteQueueOut struct {
	Deleted uint64 `json:"deleted" doc:"the number of messages removed"`
}

func deleteQueue(ctx context.Context, s *Server, in queueIn) (deleteQueueOut, error) {
	n, err := s.Store.DeleteQueue(ctx, in.Queue)
	u, err := s.resolve(ctx, err)
	if u != nil {
		n = u.Cleared
	}
	return deleteQueueOut{n}, err
}
