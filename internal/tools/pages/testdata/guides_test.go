// This file is compiled with the guides' Go blocks and runs what they declare.
package docs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
	"example.com/holdfast/worker/workertest"
)

func TestResultsAndFlows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		store := memory.New(nil)
		go worker.Run(ctx, queue.New[int](store, "squares"), square, worker.Options{})
		go worker.Run(ctx, queue.New[struct{}](store, "sums"), sum, worker.Options{})

		if n, err := askSquare(ctx, store, 7); n != 49 || err != nil {
			t.Errorf("square: got %d, %v; want 49", n, err)
		}
		flow, err := enqueueSum(ctx, store)
		if err != nil {
			t.Fatal(err)
		}
		if total, err := store.WaitOutcome(ctx, flow[0].Flow[0].Ref()); string(total.Result) != "25" || err != nil {
			t.Errorf("sum: got %s, %v; want 25", total.Result, err)
		}
	})
}

func TestFollowUpThroughMiddleware(t *testing.T) {
	got := workertest.Try(t.Context(), signUp(queue.New[Mail](nil, "mail")), "ann", workertest.TryOptions{Options: worker.Options{Middleware: []worker.Middleware{logTenant}}})
	if got.Action != worker.ActionAck || len(got.Changes) != 1 {
		t.Errorf("got %+v, want an ack with one follow-up", got)
	}
}
