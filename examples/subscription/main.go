//go:build unix

// Subscription bills customers every 30 days after a free trial. A subscription
// spends nearly all of its life asleep in the store. See README.md.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/worker"
)

// A Provider charges and mails customers. It ignores a call whose idempotency key
// it has seen, and repeats its earlier answer.
type Provider interface {
	// Charge returns false for a declined card, and an error if it does not know.
	Charge(ctx context.Context, key, customer string) (paid bool, err error)
	Mail(ctx context.Context, key, customer, text string) error
}

// A Month is one billing period. Each has a message of its own, so that the steps
// of a subscription never outgrow a checkpoint.
type Month struct {
	Customer string `json:"customer"`
	Number   int    `json:"number"` // from 1
}

// Billing runs subscriptions.
type Billing struct {
	months   queue.Queue[Month]
	provider Provider
	day      time.Duration // shorter in the demo
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	store, err := holdfast.OpenOrCreate(ctx, "subscription-store", &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	if err != nil {
		log.Fatal(err)
	}
	b := &Billing{queue.New[Month](store, "months"), demoProvider{}, 200 * time.Millisecond}
	for _, customer := range os.Args[1:] {
		if err := b.Subscribe(ctx, customer); err != nil {
			log.Fatal(err)
		}
	}
	if err := errors.Join(b.Work(ctx), store.Close()); err != nil {
		log.Fatal(err)
	}
}

// Subscribe starts a subscription, unless the customer has one.
func (b *Billing) Subscribe(ctx context.Context, customer string) error {
	_, err := b.months.Enqueue(ctx, Month{customer, 1}, queue.EnqueueOptions{
		Unique:    customer,
		UniqueFor: queue.UniqueWhileLive,
		IfExists:  queue.Keep,
	})
	return err
}

// Work bills customers until ctx ends.
func (b *Billing) Work(ctx context.Context) error {
	return worker.Run(ctx, b.months, b.bill, worker.Options{CollectEvery: time.Hour})
}

func (b *Billing) bill(ctx context.Context, job *worker.Job[Month]) error {
	customer := job.Value.Customer
	// An interrupted step runs again, so each passes an idempotency key.
	charge := func(step string) (bool, error) {
		return worker.Step(ctx, step, func(ctx context.Context) (bool, error) {
			return b.provider.Charge(ctx, job.ID+"/"+step, customer)
		})
	}
	mail := func(step, text string) error {
		_, err := worker.Step(ctx, step, func(ctx context.Context) (struct{}, error) {
			return struct{}{}, b.provider.Mail(ctx, job.ID+"/"+step, customer, text)
		})
		return err
	}

	if job.Value.Number == 1 {
		if err := worker.Sleep(ctx, "trial", 14*b.day); err != nil {
			return err
		}
	}
	// A declined card is a value. As an error, it would not be saved, and the step
	// would charge again after each sleep.
	paid, err := charge("charge")
	if err != nil {
		return err
	}
	if !paid {
		if err := mail("remind", "please update your card"); err != nil {
			return err
		}
		if err := worker.Sleep(ctx, "grace", 3*b.day); err != nil {
			return err
		}
		paid, err = charge("charge again")
		if err != nil {
			return err
		}
	}
	if !paid {
		return mail("end", "your subscription has ended")
	}
	if err := worker.Sleep(ctx, "paid period", 30*b.day); err != nil {
		return err
	}

	// The next month takes over the unique key, in the same commit as this ack.
	next := Month{customer, job.Value.Number + 1}
	job.OnAck(b.months.Change(next, queue.EnqueueOptions{Unique: customer, UniqueFor: queue.UniqueWhileLive}))
	return nil
}

// demoProvider prints its calls, and declines the card of "bob".
type demoProvider struct{}

func (demoProvider) Charge(_ context.Context, _, customer string) (bool, error) {
	paid := customer != "bob"
	log.Printf("charging %s: paid is %t", customer, paid)
	return paid, nil
}

func (demoProvider) Mail(_ context.Context, _, customer, text string) error {
	log.Printf("mail to %s: %s", customer, text)
	return nil
}
