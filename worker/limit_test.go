package worker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

func TestLimitedQueueIsNotPolled(t *testing.T) {
	for _, limit := range []queue.ConfigureOptions{{Rate: &queue.Rate{Count: 1, Per: time.Hour}}, {Concurrency: new(1)}} {
		withFixture(t, func(s *fixture) {
			s.configure("mail", limit)
			s.enqueue("elsewhere", "a")
			held := must(s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Lease: queue.NoDeadline}))
			s.put("low", "b", "")
			w := s.pool(Options{}, []string{"mail", "low"})
			s.pass(time.Minute)
			s.tap.takeCalls()
			before := must(s.store.Status(t.Context(), queue.StatusOptions{}))
			s.pass(58 * time.Minute)
			want(t, "calls besides reaps", slices.Compact(s.tap.takeCalls()), []string{"reap mail low"})
			want(t, "revision", must(s.store.Status(t.Context(), queue.StatusOptions{})).Revision, before.Revision)
			must(s.store.Update(t.Context(), queue.AckChange{Receipt: held.Deliveries[0].Receipt}))
			s.pass(time.Minute)
			want(t, "handled", s.noted(), []string{"low/b", "mail/a"})
			w.wantStop()
		})
	}
}

// Commits are slower than handlers here, so every commit settles a message of
// the limited queue.
func TestLimitedQueueStarvesNoOther(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.configure("mail", queue.ConfigureOptions{Concurrency: new(2)})
		s.tap.before = func(call string) error {
			if strings.Contains(call, "claim") {
				time.Sleep(2 * time.Second)
			}
			return nil
		}
		s.enqueue("first")
		w := s.pool(Options{Concurrency: 8, StrictOrder: true}, []string{"mail", "low"})
		s.pass(6500 * time.Millisecond)
		held := must(s.store.Update(t.Context(),
			queue.EnqueueChange{Queue: "mail", Message: queue.Message{Payload: []byte("1")}}, queue.ClaimChange{Queue: "mail"},
		))
		for i := range 100 {
			s.enqueue(fmt.Sprint(i))
		}
		s.pass(2250 * time.Millisecond)
		must(s.store.Update(t.Context(), queue.AckChange{Receipt: held[1].Claimed.Deliveries[0].Receipt}))
		s.pass(20 * time.Second)
		s.put("low", "b", "")
		s.pass(20 * time.Second)
		want(t, "served", slices.Contains(s.noted(), "low/b"), true)
		w.wantStop()
	})
}

func TestPeriodicWhileIdleAndSaturated(t *testing.T) {
	withFixture(t, func(s *fixture) {
		w := s.start(Options{}, func(ctx context.Context, _ *Job[string]) error {
			s.note(s.at().String())
			return sleep(ctx, time.Hour)
		})
		s.pass(time.Second)
		must(s.store.SetPeriodic(t.Context(), queue.Periodic{
			Queue: "mail", Name: "tick", Every: time.Second, SkipMissed: true, KeepAll: true,
			Message: queue.Message{Payload: []byte(`""`)},
		}))
		s.pass(time.Minute + time.Millisecond)
		want(t, "started", s.noted(), []string{"2s"})
		w.wantStop()
		want(t, "pending", s.status("mail").Pending, 60)
	})
}
