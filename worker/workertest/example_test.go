package workertest_test

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/worker"
	"example.com/holdfast/worker/workertest"
)

func ExampleTry() {
	square := func(_ context.Context, job *worker.Job[int]) error {
		if job.Value > 1000 {
			return worker.Fail(errors.New("too large"))
		}
		return job.SetResult(job.Value * job.Value)
	}
	for _, n := range []int{7, 5000} {
		r := workertest.Try(context.Background(), square, n, workertest.TryOptions{})
		fmt.Printf("%s %q %v\n", r.Action, r.Result, r.Err)
	}
	// Output:
	// ack "49" <nil>
	// fail "" too large
}
