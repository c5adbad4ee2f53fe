// Sleeper runs the ready messages of the queue "sleep" up to their sleep, which
// the holdfast command cannot do. TestUpgrade builds it with the source of release
// 0.1.0, whose API it uses.
//
// Usage: sleeper STORE
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/sqlitedriver"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

func main() {
	ctx := context.Background()
	store, err := storeurl.Open(ctx, os.Args[1], &storeurl.Options{SQLiteDriver: sqlitedriver.Name})
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()
	if _, err := worker.RunUntilIdle(ctx, queue.New[int](store, "sleep"), handle, worker.Options{}); err != nil {
		log.Fatal(err)
	}
}

func handle(ctx context.Context, _ *queue.Received[int]) error {
	_, err := worker.Step(ctx, "before", func(context.Context) (string, error) {
		fmt.Println("sleeper before")
		return "old", nil
	})
	if err != nil {
		return err
	}
	return worker.Sleep(ctx, "nap", 24*time.Hour)
}
