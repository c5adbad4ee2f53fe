package worker_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// One queue carries three kinds of message. "split" starts a flow, whose parent
// adds up the results of its children.
func ExampleRouter() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	store := memory.New(nil)
	jobs := queue.New[json.RawMessage](store, "jobs")
	sums, squares := queue.New[struct{}](store, "jobs"), queue.New[int](store, "jobs")

	split := func(_ context.Context, job *worker.Job[[]int]) error {
		flow := sums.Flow(struct{}{}, queue.EnqueueOptions{Kind: "sum"})
		for _, n := range job.Value {
			flow.Children = append(flow.Children, squares.Flow(n, queue.EnqueueOptions{Kind: "square"}))
		}
		job.OnAck(flow)
		return nil
	}
	square := func(_ context.Context, job *worker.Job[int]) error {
		return job.SetResult(job.Value * job.Value)
	}
	sum := func(ctx context.Context, job *worker.Job[struct{}]) error {
		defer stop()
		children, err := job.ChildOutcomes(ctx)
		if err != nil {
			return err
		}
		total := 0
		for _, child := range children {
			n, err := queue.ResultOf[int](child)
			if err != nil {
				return worker.Fail(err)
			}
			total += n
		}
		fmt.Println("total:", total)
		return nil
	}
	logging := func(next worker.Handler[json.RawMessage]) worker.Handler[json.RawMessage] {
		return func(ctx context.Context, job *worker.Job[json.RawMessage]) error {
			err := next(ctx, job)
			fmt.Println(job.Kind, worker.ActionFor(ctx, err))
			return err
		}
	}

	var r worker.Router
	err := errors.Join(worker.Handle(&r, "split", split), worker.Handle(&r, "square", square), worker.Handle(&r, "sum", sum))
	if err != nil {
		log.Fatal(err)
	}
	if _, err := jobs.Enqueue(ctx, json.RawMessage("[3, 4]"), queue.EnqueueOptions{Kind: "split"}); err != nil {
		log.Fatal(err)
	}
	fmt.Println("ended:", worker.Run(ctx, jobs, r.Dispatch, worker.Options{Middleware: []worker.Middleware{logging}}))
	// Output:
	// split ack
	// square ack
	// square ack
	// total: 25
	// sum ack
	// ended: <nil>
}
