//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/worker"
)

// A Mail is the payload of a message.
type Mail struct {
	To   string `json:"to"`
	Text string `json:"text"`
}

// run enqueues one mail, then sends queued mail until ctx ends or a signal arrives.
func run(ctx context.Context, dir string, send func(context.Context, Mail) error) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM) // drain on a signal
	defer stop()

	store, err := holdfast.OpenOrCreate(ctx, dir, &holdfast.Options{
		OnDeadOwner: holdfast.AutoRecover, // restart after a kill without an operator
	})
	if err != nil {
		return err
	}
	defer store.Close()
	mail := queue.New[Mail](store, "mail")

	m := Mail{To: "ann", Text: "hello"}
	_, err = mail.Enqueue(ctx, m, queue.EnqueueOptions{ID: "welcome-ann", IfExists: queue.Keep})
	if errors.Is(err, queue.ErrFull) {
		log.Print("mail not accepted: ", err) // keep going: the worker frees space
	} else if err != nil {
		return err
	}
	// An accepted mail survives SIGKILL and power loss.

	return worker.Run(ctx, mail, func(ctx context.Context, job *worker.Job[Mail]) error {
		return send(ctx, job.Value) // nil acks the message; an error retries it after a back-off
	}, worker.Options{
		Concurrency:  4,
		CollectEvery: 10 * time.Minute, // free the disk space of finished messages
	})
}

func Example() {
	parent, err := os.MkdirTemp("", "holdfast-example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(parent)

	ctx, stop := context.WithCancel(context.Background())
	err = run(ctx, filepath.Join(parent, "store"), func(_ context.Context, m Mail) error {
		fmt.Printf("%s: %s\n", m.To, m.Text)
		stop()
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// ann: hello
}
