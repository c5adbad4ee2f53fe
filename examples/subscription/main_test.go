//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/examples/internal/exampletest"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
	"example.com/holdfast/worker/workertest"
)

const day = 24 * time.Hour

// A fakeProvider loses its reply to every third call. The customer's card is
// declined once in the second month, and for good in the fourth.
type fakeProvider struct {
	now     func() time.Time
	start   time.Time
	cards   []bool          // the answers to the coming charges
	answers map[string]bool // by idempotency key
	calls   int
	effects []string
}

var wantEffects = []string{
	"day 14: paid",
	"day 44: declined", "day 44: please update your card", "day 47: paid",
	"day 77: paid",
	"day 107: declined", "day 107: please update your card",
	"day 110: declined", "day 110: your subscription has ended",
}

func newFakeProvider(now func() time.Time) *fakeProvider {
	return &fakeProvider{now: now, start: now(), cards: []bool{true, false, true, true}, answers: map[string]bool{}}
}

func (p *fakeProvider) call(key string, perform func() (effect string, answer bool)) (bool, error) {
	if _, seen := p.answers[key]; !seen {
		effect, answer := perform()
		p.answers[key] = answer
		p.effects = append(p.effects, fmt.Sprintf("day %d: %s", p.now().Sub(p.start)/day, effect))
	}
	p.calls++
	if p.calls%3 == 0 {
		return false, errors.New("HTTP 503")
	}
	return p.answers[key], nil
}

func (p *fakeProvider) Charge(_ context.Context, key, _ string) (bool, error) {
	return p.call(key, func() (string, bool) {
		paid := false
		if len(p.cards) > 0 {
			paid, p.cards = p.cards[0], p.cards[1:]
		}
		if paid {
			return "paid", true
		}
		return "declined", false
	})
}

func (p *fakeProvider) Mail(_ context.Context, key, _, text string) error {
	_, err := p.call(key, func() (string, bool) { return text, true })
	return err
}

func (p *fakeProvider) check(queue.Outcome) error {
	if !slices.Equal(p.effects, wantEffects) {
		return fmt.Errorf("the provider saw %q, want %q", p.effects, wantEffects)
	}
	return nil
}

func TestNoCrashChargesTwice(t *testing.T) {
	exampletest.Check(t, workertest.Crash(t.Context(), func(store queue.Store, now func() time.Time) workertest.World[Month] {
		provider := newFakeProvider(now)
		b := &Billing{queue.New[Month](store, "months"), provider, day}
		return workertest.World[Month]{
			Queue:   "months",
			Value:   Month{"ann", 1},
			Enqueue: queue.EnqueueOptions{Unique: "ann", UniqueFor: queue.UniqueWhileLive},
			Start:   func() worker.Handler[Month] { return b.bill },
			Check:   provider.check,
		}
	}))
}

// The customer signs up again every day, and the worker runs for a minute a day.
func TestRepeatedSignUpsStartOneSubscription(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memory.New(nil)
		defer store.Close()
		provider := newFakeProvider(time.Now)
		// Slightly short days keep retry delays from moving a wake-up past the day's run.
		b := &Billing{queue.New[Month](store, "months"), provider, day - time.Minute}
		for range 111 {
			exampletest.Check(t, b.Subscribe(t.Context(), "ann"))
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			exampletest.Check(t, b.Work(ctx))
			stop()
			time.Sleep(day - time.Minute)
		}
		exampletest.Check(t, provider.check(queue.Outcome{}))
		again, err := b.months.Enqueue(t.Context(), Month{"ann", 1}, queue.EnqueueOptions{Unique: "ann"})
		if err != nil {
			t.Errorf("got %+v, %v; want a free key after the subscription has ended", again, err)
		}
	})
}
