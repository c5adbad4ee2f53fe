//go:build unix

package peer

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// A Worker is a Queue whose library has its own consumer loop.
type Worker interface {
	// Work runs t on an empty queue and returns the payloads that the handlers
	// received. The worker runs only during the call, so that its polling
	// cannot disturb another peer's trial.
	Work(ctx context.Context, t Trial) ([][]byte, error)
}

// A Trial sends messages from producers to a running worker.
type Trial struct {
	Payloads    [][]byte // enqueued one per call
	Concurrency int      // number of producers, and of handlers

	// Measure times f, which spans the first enqueue to the last durable ack.
	Measure func(f func() error) error
}

// A Listener is a Queue whose library's worker can run on a handle of its own.
type Listener interface {
	// Listen starts a worker that shares no handle or connection with the
	// queue. Each of its handlers calls handle and succeeds. stop waits for
	// the worker to end.
	Listen(ctx context.Context, concurrency int, handle func(payload []byte)) (stop func() error, err error)
}

// The workloads that need no Claimer.
var (
	latencyOnly = []string{"latency"}
	workerOnly  = []string{"worker", "worker-64", "latency"}
)

// pollInterval is used by the peers that poll. It is the least River accepts.
const pollInterval = time.Millisecond

// An inbox collects the deliveries of a Trial.
type inbox struct {
	trial Trial
	full  chan struct{} // closed when there are as many deliveries as payloads

	mu       sync.Mutex
	payloads [][]byte
}

func newInbox(t Trial) *inbox { return &inbox{trial: t, full: make(chan struct{})} }

func (in *inbox) add(p []byte) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.payloads = append(in.payloads, p)
	if len(in.payloads) == len(in.trial.Payloads) {
		close(in.full)
	}
}

// run measures enqueueing the payloads and waiting until q is empty. It calls
// flush, if set, after the last delivery.
func (in *inbox) run(ctx context.Context, q Queue, flush func(context.Context) error) error {
	return in.trial.Measure(func() error {
		err := parallel(in.trial.Concurrency, in.trial.Payloads, func(p []byte) error { return q.Enqueue(ctx, p) })
		if err != nil {
			return err
		}
		select {
		case <-in.full:
		case <-ctx.Done():
			return fmt.Errorf("not all messages were delivered: %w", context.Cause(ctx))
		}
		if flush != nil {
			if err := flush(ctx); err != nil {
				return err
			}
		}
		return AwaitEmpty(ctx, q)
	})
}

// AwaitEmpty waits until every message of q is acked or ctx ends.
func AwaitEmpty(ctx context.Context, q Queue) error {
	for {
		n, err := q.Unacked(ctx)
		if n == 0 || err != nil {
			return err
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%d messages were not acked: %w", n, context.Cause(ctx))
		}
		time.Sleep(pollInterval)
	}
}

// parallel divides the payloads among n goroutines, which call f for each.
func parallel(n int, payloads [][]byte, f func([]byte) error) error {
	var g errgroup.Group
	for first := range n {
		g.Go(func() error {
			for i := first; i < len(payloads); i += n {
				if err := f(payloads[i]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}
