package workertest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

func want[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if g, w := fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want); g != w {
		t.Errorf("%s:\n got %s\nwant %s", what, g, w)
	}
}

func TestTryPassesTheValueThroughItsPayload(t *testing.T) {
	type value struct {
		N      int
		hidden string
	}
	var got value
	d := queue.Delivery{Key: "chat-42", Fence: 7, Receipt: queue.Receipt{ID: "a", Attempt: 3}}
	r := Try(t.Context(), func(_ context.Context, m *worker.Job[value]) error {
		got = m.Value
		want(t, "delivery", fmt.Sprint(m.Key, m.Fence, m.Receipt.ID, m.Attempt(), string(m.Payload)), `chat-427a3{"N":1}`)
		return nil
	}, value{1, "x"}, TryOptions{Delivery: d})
	ack := queue.AckChange{Receipt: withDefaults(d).Receipt}
	want(t, "result", r, Report{Settlement: worker.Settlement{Action: worker.ActionAck, Settle: ack}})
	want(t, "value", got, value{1, ""})
}

// Try fills in a delivery that is consistent with the given failures and expiries.
func TestTryDeliveryDefaults(t *testing.T) {
	before := time.Now()
	for _, c := range []struct {
		name           string
		d              queue.Delivery
		receipt        string
		attempt, fence uint64
	}{
		{"defaults", queue.Delivery{}, "try:try:try:try:1", 1, 1},
		{"after failures and expiries", queue.Delivery{Failures: 2, Expiries: 1}, "try:try:try:try:4", 4, 4},
		{"partly specified", queue.Delivery{Fence: 9, Receipt: queue.Receipt{Queue: "mail", ID: "a", Attempt: 3}}, "try:mail:a:try:3", 3, 9},
	} {
		t.Run(c.name, func(t *testing.T) {
			Try(t.Context(), func(_ context.Context, m *worker.Job[string]) error {
				want(t, "receipt", m.Receipt.String(), c.receipt)
				if r, err := queue.ParseReceipt(m.Receipt.String()); err != nil || r != m.Receipt {
					t.Errorf("ParseReceipt: %v, %v", r, err)
				}
				want(t, "attempt and fence", [2]uint64{m.Attempt(), m.Fence}, [2]uint64{c.attempt, c.fence})
				if lease := m.Deadline.Sub(before); lease < queue.DefaultLease || m.EnqueuedAt.IsZero() || m.EnqueuedAt.After(m.Deadline) {
					t.Errorf("lease %s, enqueued at %s", lease, m.EnqueuedAt)
				}
				return nil
			}, "a", TryOptions{Delivery: c.d})
		})
	}
}

// A report of ActionFail would pass a test that expects its handler to fail.
func TestTryPanicsOnInvalidArguments(t *testing.T) {
	succeed := func(context.Context, *worker.Job[any]) error { return nil }
	for _, c := range []struct {
		name  string
		h     worker.Handler[any]
		value any
		o     worker.Options
	}{
		{name: "no handler"},
		{name: "a negative timeout", h: succeed, o: worker.Options{Timeout: -1}},
		{name: "an inconsistent retry policy", h: succeed, o: worker.Options{Retry: worker.RetryPolicy{Base: time.Minute, Max: time.Second}}},
		{name: "nil middleware", h: succeed, o: worker.Options{Middleware: []worker.Middleware{nil}}},
		{name: "a value that does not encode", h: succeed, value: func() {}},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer func() {
				if err, _ := recover().(error); !errors.Is(err, queue.ErrInvalid) {
					t.Errorf("got %v, want a panic with ErrInvalid", err)
				}
			}()
			Try(t.Context(), c.h, c.value, TryOptions{Options: c.o})
		})
	}
}

func TestTryStandsInForTheStore(t *testing.T) {
	steps := 0
	h := func(ctx context.Context, job *worker.Job[int]) error {
		children, err := job.ChildOutcomes(ctx)
		if err != nil {
			return err
		}
		_, err = worker.Step(ctx, "once", func(context.Context) (int, error) {
			steps++
			return 0, nil
		})
		return errors.Join(err, job.SetProgress(0), job.SetProgress(len(children)))
	}
	o := TryOptions{Children: make([]queue.Outcome, 5)}
	for range 3 {
		r := Try(t.Context(), h, 1, o)
		want(t, "action and progress", fmt.Sprintf("%s %s", r.Action, r.Progress), "ack 5")
		o.Delivery.Checkpoint = r.Checkpoint
	}
	want(t, "runs of the step", steps, 1)
}
