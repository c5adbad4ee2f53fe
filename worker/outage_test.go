package worker

import (
	"context"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// The worker resumes promptly, and leaves another worker time to renew its lease.
func TestOutage(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("other", "a", "b")
		must(s.store.Claim(context.Background(), "mail", queue.ClaimOptions{Max: 1}))
		s.tap.before = func(string) error {
			if s.at() > 0 && s.at() < time.Hour {
				return queue.ErrUnavailable
			}
			return nil
		}
		w := s.start(Options{}, workFor(time.Second))
		s.pass(time.Hour + 4*time.Second)
		s.wantCounters("claimed 3, completed 2")
		s.pass(queue.DefaultLease / 2)
		s.wantCounters("claimed 3, completed 2")
		s.pass(queue.DefaultLease)
		s.wantCounters("claimed 4, completed 3, reaped 1")
		w.wantStop()
	})
}

func TestUncertainAckOfMessageThatWasTakenOver(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		s.tap.before = func(call string) error {
			if !strings.HasPrefix(call, "ack") {
				return nil
			}
			s.tap.heal()
			time.Sleep(2 * queue.DefaultLease)
			if _, err := s.store.Load(context.Background(), "mail", "a", queue.LoadOptions{Lease: time.Hour}); err != nil {
				s.t.Error(err)
			}
			return &queue.UncertainError{Err: errDisk}
		}
		w := s.start(Options{}, succeed)
		s.pass(3 * queue.DefaultLease)
		w.wantStop()
		want(s.t, "events", s.seen(EventCompleted, EventLost), []string{"lost a"})
	})
}
