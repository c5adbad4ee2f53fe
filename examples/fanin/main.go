//go:build unix

// Fanin counts the primes below one million in ten parts and adds up the
// results. The -store flag selects the engine.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	_ "github.com/ncruces/go-sqlite3/driver" // for sqlite:PATH

	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/worker"
)

const limit, partSize = 1_000_000, 100_000

// A Range is the integers from From up to, but not including, To.
type Range struct {
	From int `json:"from"`
	To   int `json:"to"`
}

func main() {
	url := flag.String("store", "fanin-store", "a directory, sqlite:PATH or redis://HOST")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	total, err := run(ctx, *url)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%d primes below %d\n", total, limit)
}

func run(ctx context.Context, url string) (int, error) {
	store, err := storeurl.OpenOrCreate(ctx, url, &storeurl.Options{
		File: &holdfast.Options{OnDeadOwner: holdfast.AutoRecover},
	})
	if err != nil {
		return 0, err
	}
	defer store.Close()
	parent, err := enqueue(ctx, store)
	if err != nil {
		return 0, err
	}

	// The workers could also run in other processes.
	pool := worker.NewPool(store, worker.Options{Concurrency: 4, CollectEvery: time.Hour})
	worker.Add(pool, queue.New[Range](store, "parts"), count, worker.Options{})
	worker.Add(pool, queue.New[struct{}](store, "totals"), sum, worker.Options{})
	ctx, stop := context.WithCancel(ctx)
	stopped := make(chan error)
	go func() {
		err := pool.Run(ctx)
		stop()
		stopped <- err
	}()

	outcome, err := store.WaitOutcome(ctx, parent)
	stop()
	if err := errors.Join(<-stopped, err); err != nil {
		return 0, err
	}
	return queue.ResultOf[int](outcome) // an error if the flow failed
}

// enqueue adds the whole flow in one commit and returns its parent. If an
// earlier run has added it, enqueue returns that parent instead.
func enqueue(ctx context.Context, store queue.Store) (queue.Ref, error) {
	parts := queue.New[Range](store, "parts")
	var children []queue.Flow
	for from := 0; from < limit; from += partSize {
		children = append(children, parts.Flow(Range{from, min(from+partSize, limit)}, queue.EnqueueOptions{}))
	}
	flow := queue.New[struct{}](store, "totals").Flow(struct{}{}, queue.EnqueueOptions{
		Unique:    fmt.Sprint("primes below ", limit),
		UniqueFor: time.Hour,
		IfExists:  queue.Keep,
		Retention: 2 * time.Hour, // the result must outlast the unique key
	}, children...)
	applied, err := store.Update(ctx, flow)
	if err != nil {
		return queue.Ref{}, err
	}
	return applied[0].Flow[0].Ref(), nil
}

// count handles one child. Its result is committed with the ack.
func count(_ context.Context, job *worker.Job[Range]) error {
	primes := 0
	for n := job.Value.From; n < job.Value.To; n++ {
		if isPrime(n) {
			primes++
		}
	}
	log.Printf("%d primes from %d to %d", primes, job.Value.From, job.Value.To)
	return job.SetResult(primes)
}

// sum handles the parent, which runs after all its children have completed.
func sum(ctx context.Context, job *worker.Job[struct{}]) error {
	children, err := job.ChildOutcomes(ctx)
	if err != nil {
		return err
	}
	total := 0
	for _, child := range children {
		primes, err := queue.ResultOf[int](child)
		if err != nil {
			return worker.Fail(err)
		}
		total += primes
	}
	return job.SetResult(total)
}

func isPrime(n int) bool {
	for d := 2; d*d <= n; d++ {
		if n%d == 0 {
			return false
		}
	}
	return n > 1
}
