package worker

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
)

// slowed delays every commit and records its contents and start time.
func (s *fixture) slowed(commit time.Duration) (commits func() []string) {
	var recorded []string
	s.tap.before = func(call string) error {
		if !strings.HasPrefix(call, "ack") && !strings.HasPrefix(call, "claim") {
			return nil
		}
		s.locked(func() {
			recorded = append(recorded, fmt.Sprintf("%s: %d, %d", s.at(), strings.Count(call, "ack "), strings.Count(call, "claim ")))
		})
		time.Sleep(commit)
		return nil
	}
	return func() (commits []string) {
		s.locked(func() { commits, recorded = recorded, nil })
		return commits
	}
}

// batch enqueues messages in one call.
func (s *fixture) batch(n int) {
	s.t.Helper()
	if _, err := queue.New[string](s.store, "mail").EnqueueBatch(s.t.Context(), make([]string, n), queue.EnqueueOptions{}); err != nil {
		s.t.Fatal(err)
	}
}

// In the steady state, one commit settles and refills all slots.
func TestCommitsOfTheSteadyState(t *testing.T) {
	const commit, rounds = 4 * time.Millisecond, 10
	for _, slots := range []int{1, 2, 8, 64} {
		for _, takes := range []time.Duration{0, time.Microsecond, commit / 4, commit * 3 / 8} {
			t.Run(fmt.Sprintf("%d slots, handlers take %s", slots, takes), func(t *testing.T) {
				withFixture(t, func(s *fixture) {
					s.batch(rounds * slots)
					commits := s.slowed(commit)
					w := s.start(Options{Concurrency: slots}, workFor(takes))
					s.pass(time.Second)
					// The last commit finds the queue empty.
					expected := []string{"0s: 0, 1"}
					for i := range rounds {
						expected = append(expected, fmt.Sprintf("%s: %d, 1", time.Duration(i+1)*(commit+takes), slots))
					}
					want(t, "commits", commits(), expected)
					w.wantStop()
					s.wantCounters(fmt.Sprintf("claimed %d, completed %[1]d", rounds*slots))
				})
			})
		}
	}
}

// The batching delay is at most half a commit and maxBatchDelay. It is skipped
// if handlers are usually slow.
func TestBatchingDelayIsLimited(t *testing.T) {
	const hour = time.Hour
	ms := func(n int) time.Duration { return time.Duration(n) * time.Millisecond }
	for _, c := range []struct {
		name   string
		commit time.Duration
		takes  []time.Duration // by message
		want   []string
	}{
		{"a straggler", ms(4), []time.Duration{0, hour, 0, 0}, []string{"0s: 0, 1", "6ms: 1, 1", "10ms: 1, 1", "14ms: 1, 1"}},
		{"a straggler on a slow store", time.Minute, []time.Duration{0, hour, 0}, []string{"0s: 0, 1", "1m0.01s: 1, 1", "2m0.01s: 1, 1"}},
		{"slow handlers", ms(4), []time.Duration{ms(3), ms(5), ms(30), ms(30)}, []string{"0s: 0, 1", "7ms: 1, 1", "11ms: 1, 1", "41ms: 1, 1", "45ms: 1, 1"}},
		{"a slow handler that is still running", ms(4), append([]time.Duration{0, ms(29)}, make([]time.Duration, 9)...),
			[]string{"0s: 0, 1", "6ms: 1, 1", "10ms: 1, 1", "14ms: 1, 1", "18ms: 1, 1", "22ms: 1, 1", "26ms: 1, 1", "30ms: 1, 1", "34ms: 2, 1", "38ms: 2, 1"}},
		{"one slow handler does not disable the delay", ms(4), []time.Duration{ms(1), hour, ms(1), ms(1)},
			[]string{"0s: 0, 1", "6ms: 1, 1", "11ms: 1, 1", "16ms: 1, 1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.batch(len(c.takes))
				commits := s.slowed(c.commit)
				n := 0
				w := s.start(Options{Concurrency: 2, Lease: 10 * hour}, func(ctx context.Context, _ *Job[string]) error {
					var takes time.Duration
					s.locked(func() { takes = c.takes[n]; n++ })
					return sleep(ctx, takes)
				})
				s.pass(5 * time.Minute)
				want(t, "commits", commits(), c.want)
				w.cancel()
				s.pass(2 * hour)
				<-w.done
			})
		})
	}
}

func TestDrainSkipsBatchingDelay(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.batch(2)
		commits := s.slowed(4 * time.Millisecond)
		n := 0
		w := s.start(Options{Concurrency: 2}, func(ctx context.Context, _ *Job[string]) error {
			var takes time.Duration
			s.locked(func() { takes = time.Duration(n) * time.Second; n++ })
			return sleep(ctx, takes)
		})
		s.pass(5 * time.Millisecond)
		want(t, "commits", commits(), []string{"0s: 0, 1"})
		w.cancel()
		synctest.Wait()
		want(t, "commits", commits(), []string{"5ms: 1, 0"})
		if err := <-w.done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
}
