//go:build unix

package peer

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

const (
	queueName = "bench"
	lease     = time.Hour // long enough never to expire during a run
)

// A holdfastQueue adapts any engine.
type holdfastQueue struct {
	store queue.Store
	url   string // opens another handle
}

func (q *holdfastQueue) Enqueue(ctx context.Context, payloads ...[]byte) error {
	if len(payloads) == 1 {
		_, err := q.store.Enqueue(ctx, queueName, queue.Message{Payload: payloads[0]})
		return err
	}
	ms := make([]queue.Message, len(payloads))
	for i, p := range payloads {
		ms[i].Payload = p
	}
	_, err := q.store.EnqueueBatch(ctx, queueName, ms)
	return err
}

func (q *holdfastQueue) Send(ctx context.Context, m Message) (bool, error) {
	_, err := q.store.Enqueue(ctx, queueName, queue.Message{
		Payload: m.Payload, Retention: m.Retention, Kind: m.Kind, Unique: m.Unique, Group: m.Group,
	})
	if errors.Is(err, queue.ErrDuplicate) {
		return false, nil
	}
	return err == nil, err
}

func (q *holdfastQueue) Retained(ctx context.Context) ([]Message, error) {
	var list []Message
	o := queue.ListOptions{State: queue.Completed, Limit: 1000}
	for {
		page, err := q.store.List(ctx, queueName, o)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Entries {
			list = append(list, Message{Kind: e.Kind, Group: e.Group})
		}
		if page.Next == "" {
			return list, nil
		}
		o.After = page.Next
	}
}

func (q *holdfastQueue) Claim(ctx context.Context, n int) ([]Claim, error) {
	c, err := q.store.Claim(ctx, queueName, queue.ClaimOptions{Max: n, Lease: lease})
	if err != nil {
		return nil, err
	}
	return holdfastClaims(c)
}

func holdfastClaims(c queue.Claimed) ([]Claim, error) {
	if len(c.Damaged) > 0 {
		return nil, c.Damaged[0]
	}
	claims := make([]Claim, len(c.Deliveries))
	for i, d := range c.Deliveries {
		claims[i] = Claim{Payload: d.Payload, token: d.Receipt}
	}
	return claims, nil
}

func (q *holdfastQueue) Ack(ctx context.Context, claims []Claim) error {
	receipts, err := tokens[queue.Receipt](claims)
	if err != nil {
		return err
	}
	if len(receipts) == 1 {
		return q.store.Ack(ctx, receipts[0])
	}
	changes := make([]queue.Change, len(receipts))
	for i, r := range receipts {
		changes[i] = queue.AckChange{Receipt: r}
	}
	_, err = q.store.Update(ctx, changes...)
	return err
}

func (q *holdfastQueue) AckAndClaim(ctx context.Context, claims []Claim, n int) ([]Claim, error) {
	receipts, err := tokens[queue.Receipt](claims)
	if err != nil {
		return nil, err
	}
	changes := make([]queue.Change, 0, len(receipts)+1)
	for _, r := range receipts {
		changes = append(changes, queue.AckChange{Receipt: r})
	}
	changes = append(changes, queue.ClaimChange{Queue: queueName, Options: queue.ClaimOptions{Max: n, Lease: lease}})
	outcomes, err := q.store.Update(ctx, changes...)
	if err != nil {
		return nil, err
	}
	return holdfastClaims(outcomes[len(receipts)].Claimed)
}

func (q *holdfastQueue) Unacked(ctx context.Context) (int, error) {
	st, err := q.store.Status(ctx, queue.StatusOptions{Queues: []string{queueName}})
	if err != nil {
		return 0, err
	}
	return int(st.Queues[queueName].Unacked()), nil
}

func (q *holdfastQueue) Work(ctx context.Context, t Trial) ([][]byte, error) {
	return q.work(ctx, t, q.store)
}

// work enqueues through q and runs package worker on consumer.
func (q *holdfastQueue) work(ctx context.Context, t Trial, consumer queue.Store) ([][]byte, error) {
	in := newInbox(t)
	stop := startWorker(ctx, consumer, t.Concurrency, in.add)
	err := in.run(ctx, q, nil)
	err = errors.Join(err, stop())
	return in.payloads, err
}

func (q *holdfastQueue) Listen(ctx context.Context, concurrency int, handle func([]byte)) (func() error, error) {
	consumer, err := storeurl.Open(ctx, q.url, nil)
	if err != nil {
		return nil, err
	}
	stop := startWorker(ctx, consumer, concurrency, handle)
	return func() error { return errors.Join(stop(), consumer.Close()) }, nil
}

// startWorker runs package worker until stop is called.
func startWorker(ctx context.Context, s queue.Store, concurrency int, handle func([]byte)) (stop func() error) {
	handler := func(_ context.Context, m *worker.Job[json.RawMessage]) error {
		handle(m.Payload)
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	var g errgroup.Group
	g.Go(func() error {
		return worker.Run(ctx, queue.New[json.RawMessage](s, queueName), handler,
			worker.Options{Concurrency: concurrency, Logger: slog.New(slog.DiscardHandler)})
	})
	return func() error {
		cancel()
		return g.Wait()
	}
}

func (q *holdfastQueue) Close() error { return q.store.Close() }
