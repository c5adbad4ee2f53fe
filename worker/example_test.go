package worker_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// Mail is the payload type of the queue "mail".
type Mail struct {
	To   string `json:"to"`
	Text string `json:"text"`
}

var errNoSuchUser = errors.New("no such user")

// send is the handler of the examples.
func send(_ context.Context, job *worker.Job[Mail]) error {
	switch {
	case job.Value.To == "":
		return worker.Fail(errNoSuchUser) // retrying would not help
	case !job.EnqueuedAt.IsZero() && time.Since(job.EnqueuedAt) > 24*time.Hour:
		return worker.Discard("older than a day")
	case job.Value.To == "busy":
		return worker.RetryAfter(5*time.Minute, errors.New("the server is busy"))
	}
	fmt.Printf("to %s: %s\n", job.Value.To, job.Value.Text)
	return nil
}

func ExampleRun() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	store := memory.New(nil)
	mail := queue.New[Mail](store, "mail")
	if _, err := mail.EnqueueBatch(ctx, []Mail{{"ann", "hello"}, {"", "nobody"}, {"bob", "good-bye"}}, queue.EnqueueOptions{}); err != nil {
		log.Fatal(err)
	}

	// A program would cancel on SIGTERM: see signal.NotifyContext.
	settled := 0
	err := worker.Run(ctx, mail, send, worker.Options{
		Timeout: time.Minute,
		Logger:  slog.New(slog.DiscardHandler),
		Observe: func(e worker.Event) {
			switch e.Kind {
			case worker.EventCompleted, worker.EventFailed:
				if settled++; settled == 3 {
					cancel()
				}
			}
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	st, err := store.Status(context.Background(), queue.StatusOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("sent:", st.Queues["mail"].Counters.Completed, "failed:", st.Queues["mail"].Failed)
	// Output:
	// to ann: hello
	// to bob: good-bye
	// sent: 2 failed: 1
}

// Four handlers share the queues, and urgent messages have priority.
func ExamplePool() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	store := memory.New(nil)
	pool := worker.NewPool(store, worker.Options{Concurrency: 4, StrictOrder: true, Logger: slog.New(slog.DiscardHandler)})
	worker.Add(pool, queue.New[Mail](store, "urgent"), send, worker.Options{})
	worker.Add(pool, queue.New[string](store, "log"), func(_ context.Context, job *worker.Job[string]) error {
		fmt.Println(job.Value)
		cancel()
		return nil
	}, worker.Options{Lease: 10 * time.Minute})
	if _, err := queue.New[string](store, "log").Enqueue(ctx, "nothing urgent", queue.EnqueueOptions{}); err != nil {
		log.Fatal(err)
	}
	if err := pool.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: nothing urgent
}
