package worker

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

func TestDefaults(t *testing.T) {
	o, err := Options{}.checked()
	if err != nil {
		t.Fatal(err)
	}
	want(t, "options", []any{o.Concurrency, o.Grace, o.Drain, o.ReapEvery, o.StoreFailures, o.Lease, o.Logger != nil},
		[]any{1, 10 * time.Second, 20 * time.Second, 15 * time.Second, 20, time.Minute, true})
	want(t, "retry", o.Retry, RetryPolicy{Base: 2 * time.Second, Max: time.Hour, MaxFailures: 20, MaxExpiries: 10})
	p, err := RetryPolicy{Base: 2 * time.Hour}.checked()
	if err != nil || p.Max != 2*time.Hour {
		t.Errorf("a base above the longest delay: got %+v, %v", p, err)
	}
}

func TestQueueOptionsReplaceThoseOfThePool(t *testing.T) {
	withFixture(t, func(s *fixture) {
		tag := func(text string) []Middleware {
			return []Middleware{func(next Handler[json.RawMessage]) Handler[json.RawMessage] {
				return func(ctx context.Context, m *Job[json.RawMessage]) error {
					s.note(text)
					return next(ctx, m)
				}
			}}
		}
		h := func(_ context.Context, m *Job[string]) error {
			s.note(m.Deadline.Sub(s.began).String())
			return nil
		}
		s.put("plain", "a", "")
		s.put("own", "b", "")
		pool := NewPool(s.tap, s.options(Options{Lease: 5 * time.Second, Middleware: tag("pool")}))
		Add(pool, queue.New[string](s.tap, "plain"), h, Options{})
		Add(pool, queue.New[string](s.tap, "own"), h, Options{Lease: 9 * time.Second, Middleware: tag("queue")})
		w := s.run(pool.Run)
		s.pass(time.Second)
		w.wantStop()
		want(t, "calls", s.noted(), []string{"pool", "5s", "pool", "queue", "9s"})
	})
}

func TestBadOptions(t *testing.T) {
	h := succeed
	for _, c := range []struct {
		o    Options
		want string
	}{
		{Options{Concurrency: -1}, "concurrency is -1"},
		{Options{Concurrency: rules.MaxConcurrency + 1}, "concurrency is 1001"},
		{Options{Lease: -1}, "lease"},
		{Options{Lease: rules.MinLease - 1}, "lease"},
		{Options{Lease: rules.MaxLease + 1}, "lease"},
		{Options{Timeout: -1}, "timeout"},
		{Options{CollectEvery: -1}, "CollectEvery"},
		{Options{Grace: -1}, "grace"},
		{Options{ReapEvery: -1}, "ReapEvery"},
		{Options{Retry: RetryPolicy{Base: -1}}, "Retry.Base"},
		{Options{Retry: RetryPolicy{Base: time.Minute, Max: time.Second}}, "Retry.Max"},
		{Options{Label: strings.Repeat("x", 129)}, "label"},
	} {
		err := Run(t.Context(), queue.New[string](memory.New(nil), "mail"), h, c.o)
		if !errors.Is(err, queue.ErrInvalid) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v, want ErrInvalid that names the %s", c.o, err, c.want)
		}
	}
}
