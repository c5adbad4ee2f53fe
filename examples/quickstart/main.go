//go:build unix

// Quickstart is the program in the README. It enqueues a mail for each argument
// and sends mail until it is interrupted. After a kill, the next run sends
// whatever was left.
//
//	go run ./examples/quickstart ann bob eve
package main

import (
	"cmp"
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/worker"
)

type Mail struct{ To string }

func send(ctx context.Context, job *worker.Job[Mail]) error {
	time.Sleep(time.Second) // the real work goes here
	log.Println("sent mail to", job.Value.To)
	return nil // nil acks the message; an error retries it with back-off
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir := cmp.Or(os.Getenv("HOLDFAST_DIR"), "mail-store")
	store, err := holdfast.OpenOrCreate(ctx, dir, &holdfast.Options{
		OnDeadOwner: holdfast.AutoRecover, // recover after a kill
	})
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	mail := queue.New[Mail](store, "mail")
	for _, to := range os.Args[1:] {
		if _, err := mail.Enqueue(ctx, Mail{To: to}, queue.EnqueueOptions{}); err != nil {
			log.Fatal(err)
		}
	}
	// CollectEvery frees the disk space of finished messages.
	if err := worker.Run(ctx, mail, send, worker.Options{CollectEvery: time.Hour}); err != nil {
		log.Fatal(err)
	}
}
