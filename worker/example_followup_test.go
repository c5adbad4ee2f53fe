//go:build unix

package worker_test

import (
	"context"
	"fmt"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// Packing an order enqueues a confirmation mail. The ack and the follow-up
// share one commit, so after a crash exactly one of the two messages is in the
// store.
func Example_followUp() {
	store, done := openStore()
	defer done()
	orders, mails := queue.New[string](store, "orders"), queue.New[string](store, "mails")
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	if _, err := orders.Enqueue(ctx, "two hats", queue.EnqueueOptions{ID: "order-7"}); err != nil {
		fmt.Println(err)
		return
	}
	go stopWhenComplete(ctx, store, stop)

	pool := worker.NewPool(store, worker.Options{Logger: quick.Logger})
	worker.Add(pool, orders, func(_ context.Context, job *worker.Job[string]) error {
		fmt.Println("packing", job.Value)
		job.OnAck(mails.Change(job.Value+" are on their way", queue.EnqueueOptions{ID: job.ID}))
		return nil
	}, worker.Options{Retry: quick.Retry})
	worker.Add(pool, mails, func(_ context.Context, job *worker.Job[string]) error {
		fmt.Println("mail of", job.ID+":", job.Value)
		return nil
	}, worker.Options{Retry: quick.Retry})
	fmt.Println("ended:", pool.Run(ctx))
	// Output:
	// packing two hats
	// mail of order-7: two hats are on their way
	// ended: <nil>
}
