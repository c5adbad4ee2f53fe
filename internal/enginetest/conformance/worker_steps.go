package conformance

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// stepsResume loses the lease after each step, more often than MaxExpiries, and
// then sleeps.
func stepsResume(t *testing.T, e Engine) {
	const steps = rules.DefaultMaxExpiries + 2
	enqueueKind(t, e.Store, 1, "")
	var ran, want []int
	for i := range steps {
		want = append(want, i)
	}
	began := e.Now()
	o := worker.Options{Concurrency: 1, Observe: func(event worker.Event) {
		if event.Kind == worker.EventReleased {
			e.Advance(event.Delay)
		}
	}}
	err := untilComplete(t.Context(), e.Store, o, func(ctx context.Context, m *received) error {
		for i := range steps {
			before := len(ran)
			got, err := worker.Step(ctx, fmt.Sprint("step ", i), func(context.Context) (int, error) {
				ran = append(ran, i)
				return i, nil
			})
			if err != nil || got != i {
				return worker.Fail(fmt.Errorf("step %d returned %d, %v", i, got, err))
			}
			if len(ran) > before {
				return loseLease(ctx, e.Store, m.Receipt)
			}
		}
		return worker.Sleep(ctx, "sleep", time.Hour)
	})
	if err != nil || !slices.Equal(ran, want) || e.Now().Sub(began) != time.Hour {
		t.Errorf("ran %v and slept %v, with the error %v; want each step once and an hour", ran, e.Now().Sub(began), err)
	}
	wantCounts(t, e.Store, 1, 0)
}

// loseLease counts an expiry and makes the receipt invalid, so that the worker
// cannot undo that by settling.
func loseLease(ctx context.Context, store queue.Store, r queue.Receipt) error {
	applied, err := store.Update(ctx, queue.ReapChange{Receipt: r}, queue.LoadChange{Queue: r.Queue, ID: r.ID})
	if err != nil {
		return err
	}
	return store.Release(ctx, applied[1].Claimed.Deliveries[0].Receipt, queue.ReleaseOptions{})
}

// sleepingTicks runs a daily job that works and then sleeps for a week.
func sleepingTicks(t *testing.T, e Engine) {
	const days = 32
	daily := queue.Periodic{Queue: workerQueue, Name: "daily", Every: day, Message: queue.Message{Payload: []byte("1")}}
	if _, err := e.Store.SetPeriodic(t.Context(), daily); err != nil {
		t.Fatal(err)
	}
	runs := 0
	job := func(ctx context.Context, _ *received) error {
		_, err := worker.Step(ctx, "work", func(context.Context) (int, error) {
			runs++
			return runs, nil
		})
		if err != nil {
			return err
		}
		return worker.Sleep(ctx, "week", 7*day)
	}
	o := worker.Options{Concurrency: 1, Logger: slog.New(slog.DiscardHandler)}
	for range days {
		e.Advance(day)
		if _, err := worker.RunUntilIdle(t.Context(), queue.New[json.RawMessage](e.Store, workerQueue), job, o); err != nil {
			t.Fatal(err)
		}
	}
	if runs != days {
		t.Errorf("the job ran %d times in %d days", runs, days)
	}
	wantCounts(t, e.Store, days-7, 0)
}
