package worker

import (
	"context"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

func TestCancel(t *testing.T) {
	for name, c := range map[string]struct {
		result error
		event  string
		state  queue.State
	}{
		"error":   {context.Canceled, "cancelled a", queue.Cancelled},
		"fail":    {Fail(nil), "cancelled a", queue.Cancelled},
		"discard": {Discard("stopped"), "cancelled a", queue.Cancelled},
		"success": {nil, "completed a", queue.Completed},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.configure("mail", queue.ConfigureOptions{Retention: new(time.Hour)})
				s.enqueue("other")
				w := s.start(Options{Concurrency: 2}, func(ctx context.Context, m *Job[string]) error {
					if <-ctx.Done(); m.ID == "other" {
						return ctx.Err()
					}
					want(t, "cause", context.Cause(ctx), ErrCancelled)
					want(t, "cancelled at", s.at(), 2*time.Second)
					time.Sleep(3 * queue.DefaultLease)
					return c.result
				})
				s.pass(time.Second)
				s.enqueue("a") // joins a watch in progress
				s.pass(time.Second)
				s.cancel("a")
				s.pass(4 * queue.DefaultLease)
				want(t, "events", s.seen(), []string{c.event})
				want(t, "state", s.outcome("a").State, c.state)
				want(t, "watches", s.tap.watches.Load(), 3)
				w.wantStop()
			})
		})
	}
}

// Short handlers are not watched. Their settlement reveals the cancellation.
func TestCancelOfShortHandler(t *testing.T) {
	for _, result := range []error{errFlaky, Snooze(time.Hour)} {
		withFixture(t, func(s *fixture) {
			s.enqueue("a")
			w := s.start(Options{}, func(context.Context, *Job[string]) error {
				s.cancel("a")
				time.Sleep(watchAfter / 2)
				return result
			})
			s.pass(time.Second)
			want(t, "events", s.seen(), []string{"cancelled a"})
			want(t, "watches", s.tap.watches.Load(), 0)
			w.wantStop()
		})
	}
}

func TestRenewalCancelsIfTheWatchFails(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		s.tap.watchErr = errDisk
		w := s.start(Options{StoreFailures: 2}, func(ctx context.Context, _ *Job[string]) error {
			s.cancel("a")
			return sleep(ctx, time.Hour)
		})
		s.pass(queue.DefaultLease)
		want(t, "cancelled after", s.event(EventCancelled).Elapsed, queue.DefaultLease/3)
		w.wantStop()
	})
}
