//go:build unix

package worker_test

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// ledger simulates an application database with a table of processed messages:
//
//	CREATE TABLE done (message TEXT PRIMARY KEY)
type ledger struct {
	done    map[string]bool
	balance int
}

// book is one transaction of that database:
//
//	BEGIN;
//	INSERT INTO done (message) VALUES ($1) ON CONFLICT DO NOTHING;  -- no row: roll back, it is done
//	UPDATE account SET balance = balance + $2;
//	COMMIT;
func (l *ledger) book(message string, amount int) (booked bool) {
	if l.done[message] {
		return false
	}
	l.done[message] = true
	l.balance += amount
	return true
}

// The ack cannot be part of a transaction in your own database, and the process
// may die between the two commits. Commit to the database first, and record the
// message ID under a unique constraint in the same transaction. A repeated
// delivery then finds the row and only acks.
//
// Acking first would lose the booking if the process died in between.
func Example_yourOwnTransaction() {
	store, done := openStore()
	defer done()
	payments := queue.New[int](store, "payments")
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	if _, err := payments.Enqueue(ctx, 100, queue.EnqueueOptions{ID: "payment-1"}); err != nil {
		fmt.Println(err)
		return
	}
	go stopWhenComplete(ctx, store, stop)

	db := &ledger{done: map[string]bool{}}
	err := worker.Run(ctx, payments, func(_ context.Context, job *worker.Job[int]) error {
		booked := db.book(job.ID, job.Value)
		fmt.Printf("attempt %d booked: %v\n", job.Attempt(), booked)
		if job.Attempt() == 1 {
			return errors.New("the process dies here, before the ack") // simulates a crash
		}
		return nil
	}, quick)
	fmt.Println("balance", db.balance, "ended:", err)
	// Output:
	// attempt 1 booked: true
	// attempt 2 booked: false
	// balance 100 ended: <nil>
}
