//go:build unix

package worker_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

type webhook struct {
	URL  string `json:"url"`
	Body string `json:"body"`
}

// Queued webhooks survive a crash and are retried until the receiver accepts
// them. A crash before the ack sends one twice, so the message ID serves as the
// idempotency key.
func Example_webhookSpool() {
	store, done := openStore()
	defer done()
	hooks := queue.New[webhook](store, "webhooks")
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	tries := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if tries++; tries == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		fmt.Println("received", r.Header.Get("Idempotency-Key"))
	}))
	defer server.Close()

	if _, err := hooks.Enqueue(ctx, webhook{URL: server.URL, Body: "paid"}, queue.EnqueueOptions{ID: "invoice-7"}); err != nil {
		fmt.Println(err)
		return
	}
	go stopWhenComplete(ctx, store, stop)

	err := worker.Run(ctx, hooks, func(ctx context.Context, job *worker.Job[webhook]) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, job.Value.URL, strings.NewReader(job.Value.Body))
		if err != nil {
			return worker.Fail(err) // retrying would not help
		}
		req.Header.Set("Idempotency-Key", job.ID)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		resp.Body.Close()
		switch {
		case resp.StatusCode < 300:
			return nil
		case resp.StatusCode < 500:
			return worker.Fail(errors.New(resp.Status))
		}
		fmt.Println("not yet:", resp.Status)
		return errors.New(resp.Status)
	}, quick)
	fmt.Println("ended:", err)
	// Output:
	// not yet: 503 Service Unavailable
	// received invoice-7
	// ended: <nil>
}
