//go:build unix

package transfer_test

import (
	"context"
	"fmt"
	"log"

	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
)

func ExampleSalvage() {
	ctx := context.Background()
	damaged, err := holdfast.OpenDamaged(ctx, "jobs", nil)
	if err != nil {
		log.Fatal(err)
	}
	defer damaged.Close()
	store, err := holdfast.OpenOrCreate(ctx, "jobs-new", nil) // it exists after an interruption
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	report, err := transfer.Salvage(ctx, damaged, store, "lost-and-found.ndjson", transfer.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(report.Proven.Pending, "pending,", report.Doubtful, "to review")
	for _, q := range report.Queues {
		fmt.Println(q.Name, "is paused")
	}
}
