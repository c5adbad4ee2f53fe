//go:build unix

package peer

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync/atomic"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// Worker returns a peer that runs package worker on a v2 store. Each ack shares
// a commit with the next claim.
func Worker() Peer {
	p := Holdfast()
	p.Key, p.Name = "worker", "holdfast v2, worker"
	p.How = "Package worker on a v2 store. The handler enqueues the next message, and the worker combines each ack with its next claim."
	p.Chains = workerChains
	p.NoSingles = true
	return p
}

// workerChains implements [Chains]. Each handler enqueues the next message.
func workerChains(ctx context.Context, q Queue, workers int, next func() []byte, seen func([]byte) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	// open counts unacked messages, plus one until all chains have started.
	var open atomic.Int64
	open.Store(1)
	done := func() {
		if open.Add(-1) == 0 {
			cancel(nil)
		}
	}
	enqueue := func() error {
		p := next()
		if p == nil {
			return nil
		}
		open.Add(1)
		return q.Enqueue(ctx, p)
	}
	handle := func(_ context.Context, m *queue.Received[json.RawMessage]) error {
		if err := errors.Join(seen(m.Payload), enqueue()); err != nil {
			cancel(err) // keep the worker from retrying
			return err
		}
		return nil
	}

	started := make(chan error, 1)
	go func() {
		errs := make(chan error, workers)
		for range workers {
			go func() { errs <- enqueue() }()
		}
		var err error
		for range workers {
			err = errors.Join(err, <-errs)
		}
		if err != nil {
			cancel(err)
		}
		done()
		started <- err
	}()
	err := worker.Run(ctx, queue.New[json.RawMessage](q.(*holdfastQueue).store, queueName), handle, worker.Options{
		Concurrency: workers,
		Lease:       lease,
		Logger:      slog.New(slog.DiscardHandler),
		Observe: func(e worker.Event) {
			if e.Kind == worker.EventAcked {
				done()
			}
		},
	})
	err = errors.Join(err, <-started)
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		err = errors.Join(err, cause)
	}
	return err
}
