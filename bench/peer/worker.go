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

	// Send enqueues m with the library's nearest features. It returns false if
	// the unique key is held.
	Send(ctx context.Context, m Message) (added bool, err error)

	// Retained returns the kind and group of each completed message that the
	// queue still has, in any order.
	Retained(ctx context.Context) ([]Message, error)
}

// Kind is the kind of every message that has one. The libraries that require a
// kind always use it.
const Kind = queueName

// A Message is a payload with optional features.
type Message struct {
	Payload   []byte        `json:"payload"`
	Retention time.Duration `json:"retention"` // how long it is kept after the ack
	Kind      string        `json:"kind"`      // empty or [Kind]
	Unique    string        `json:"unique"`    // a key that is held during the retention
	Group     string        `json:"group"`
}

// A Trial sends messages from producers to a running worker.
type Trial struct {
	Messages    []Message // enqueued one per call
	Concurrency int       // number of producers, and of handlers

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
	workerOnly  = []string{"worker", "worker-64", "retention", "service", "latency"}
)

// pollInterval is used by the peers that poll. It is the least River accepts.
const pollInterval = time.Millisecond

// An inbox collects the deliveries of a Trial.
type inbox struct {
	trial Trial
	full  chan struct{} // closed when there are as many deliveries as messages

	mu       sync.Mutex
	payloads [][]byte
}

func newInbox(t Trial) *inbox { return &inbox{trial: t, full: make(chan struct{})} }

func (in *inbox) add(p []byte) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.payloads = append(in.payloads, p)
	if len(in.payloads) == len(in.trial.Messages) {
		close(in.full)
	}
}

// A workerQueue is an open peer that has a worker.
type workerQueue interface {
	Queue
	Worker
}

// run measures enqueueing the messages and waiting until q is empty. It calls
// flush, if set, after the last delivery.
func (in *inbox) run(ctx context.Context, q workerQueue, flush func(context.Context) error) error {
	return in.trial.Measure(func() error {
		err := parallel(in.trial.Concurrency, in.trial.Messages, func(m Message) error {
			added, err := q.Send(ctx, m)
			if err == nil && !added {
				return fmt.Errorf("the new unique key %q was refused", m.Unique)
			}
			return err
		})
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

// parallel divides the items among n goroutines, which call f for each.
func parallel[T any](n int, items []T, f func(T) error) error {
	var g errgroup.Group
	for first := range n {
		g.Go(func() error {
			for i := first; i < len(items); i += n {
				if err := f(items[i]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}
