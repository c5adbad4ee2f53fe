package worker_test

import (
	"context"
	"fmt"
	"time"

	"example.com/holdfast/worker"
	"example.com/holdfast/worker/workertest"
)

// The second attempt skips the step and the sleep that the first has recorded.
func ExampleStep() {
	signUp := func(ctx context.Context, job *worker.Job[string]) error {
		account, err := worker.Step(ctx, "create account", func(context.Context) (int, error) {
			fmt.Println("creating an account for", job.Value)
			return 42, nil
		})
		if err != nil {
			return err
		}
		if err := worker.Sleep(ctx, "trial", 14*24*time.Hour); err != nil {
			return err
		}
		fmt.Println("ending the trial of account", account)
		return nil
	}

	var o workertest.TryOptions
	for range 2 {
		result := workertest.Try(context.Background(), signUp, "ann", o)
		fmt.Println(result.Action, result.DelayMax)
		o.Delivery.Checkpoint = result.Checkpoint
	}
	// Output:
	// creating an account for ann
	// snooze 336h0m0s
	// ending the trial of account 42
	// ack 0s
}
