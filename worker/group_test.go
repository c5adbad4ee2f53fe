package worker

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

func (s *fixture) putInGroup(group string, n int) {
	values := make([]string, n)
	must(queue.New[string](s.store, "mail").EnqueueBatch(context.Background(), values, queue.EnqueueOptions{Group: group}))
}

func TestSmallGroupWaitsForOneJob(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.putInGroup("large", 1000)
		var smallBegan, lastEnded time.Duration
		w := s.start(Options{Concurrency: 20}, func(ctx context.Context, m *Job[string]) error {
			if m.Group == "small" {
				s.locked(func() { smallBegan = s.at() })
			}
			defer s.locked(func() { lastEnded = s.at() })
			return sleep(ctx, time.Second)
		})
		s.pass(time.Millisecond) // every slot is taken
		s.putInGroup("small", 1)
		s.pass(time.Minute)
		w.wantStop()
		t.Logf("the small group's job began at %v, and the last job ended at %v", smallBegan, lastEnded)
		want(t, "completed", s.status("mail").Counters.Completed, 1001)
		want(t, "start of the small group's job", smallBegan.Round(time.Second/10), time.Second)
		want(t, "end of the last job", lastEnded.Round(time.Second), 51*time.Second)
	})
}

func TestHeldGroupsAreNotPolled(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.configure("mail", queue.ConfigureOptions{GroupRate: &queue.Rate{Count: 1, Per: time.Hour}})
		must(0, s.store.Pause(t.Context(), "mail", queue.PauseOptions{Group: "paused", For: 2 * time.Hour}))
		s.putInGroup("paused", 1)
		s.putInGroup("limited", 2)
		w := s.start(Options{Concurrency: 4}, func(_ context.Context, m *Job[string]) error {
			s.note(fmt.Sprint(m.Group, " ", s.at().Round(time.Second)))
			return nil
		})
		s.pass(time.Minute)
		s.tap.takeCalls()
		s.pass(58 * time.Minute)
		want(t, "calls besides reaps", slices.Compact(s.tap.takeCalls()), []string{"reap mail"})
		s.pass(2 * time.Hour)
		w.wantStop()
		want(t, "handled", s.noted(), []string{"limited 0s", "limited 1h0m0s", "paused 2h0m0s"})
	})
}
