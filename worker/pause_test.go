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

// Two workers share a backlog of 1,000 messages while the service answers 429 for
// a minute.
func TestOnlyCallsInFlightAreMadeDuringABan(t *testing.T) {
	for _, result := range []func(time.Duration) error{PauseQueue, PauseGroup} {
		withFixture(t, func(s *fixture) {
			for i := range 1000 {
				s.enqueue(fmt.Sprint(i))
			}
			call := func(context.Context, *Job[string]) error {
				banned := s.at() < time.Minute
				time.Sleep(100 * time.Millisecond)
				if !banned {
					return nil
				}
				s.note("refused")
				return result(time.Minute)
			}
			o := Options{Concurrency: 10, Retry: RetryPolicy{MaxFailures: 1}}
			first, second := s.start(o, call), s.start(o, call)
			s.pass(2 * time.Minute)
			first.wantStop()
			second.wantStop()
			want(t, "calls during the ban", len(s.noted()), 20)
			want(t, "releases", len(s.seen(EventReleased)), 20)
			s.wantCounters("claimed 1020, completed 1000, released 20")
		})
	}
}

// The claim that replaces "quick" is still in progress when "refused" returns.
func TestPauseStopsMessagesThatWereJustClaimed(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.tap.before = func(call string) error {
			if strings.Contains(call, "ack") {
				time.Sleep(5 * time.Second)
			}
			return nil
		}
		s.enqueue("quick", "refused", "claimed")
		w := s.start(Options{Concurrency: 2}, func(_ context.Context, m *Job[string]) error {
			s.note(m.Value)
			if m.Value == "quick" {
				return nil
			}
			time.Sleep(2 * time.Second)
			return PauseQueue(time.Hour)
		})
		s.pass(time.Minute)
		w.wantStop()
		want(t, "started", slices.Sorted(slices.Values(s.noted())), []string{"quick", "refused"})
		want(t, "events", s.seen(EventReleased), []string{"released refused", "released claimed"})
	})
}

func TestPauseGroupLeavesOtherGroupsRunning(t *testing.T) {
	withFixture(t, func(s *fixture) {
		for _, id := range []string{"a1", "a2", "b1", "b2"} {
			must(queue.New[string](s.store, "mail").Enqueue(t.Context(), id, queue.EnqueueOptions{Group: id[:1]}))
		}
		w := s.start(Options{}, func(_ context.Context, m *Job[string]) error {
			s.note(fmt.Sprint(m.Value, " ", s.at()))
			if m.Value == "a1" && m.Attempt() == 1 {
				return PauseGroup(time.Minute)
			}
			return nil
		})
		s.pass(2 * time.Minute)
		w.wantStop()
		want(t, "calls", s.noted(), []string{"a1 0s", "b1 0s", "b2 0s", "a1 1m0s", "a2 1m0s"})
	})
}

func TestPauseOutlivesTheClaim(t *testing.T) {
	cancel := func(s *fixture, _ queue.Receipt) { s.cancel("a") }
	lose := func(s *fixture, r queue.Receipt) { want(s.t, "ack", s.store.Ack(s.t.Context(), r), nil) }
	for name, c := range map[string]struct {
		end   func(*fixture, queue.Receipt)
		call  time.Duration // the worker notices the end during a long one
		event string
	}{
		"cancelled while running": {cancel, time.Second, "cancelled a"},
		"cancelled at the end":    {cancel, 0, "cancelled a"},
		"lost while running":      {lose, time.Second, "lost a"},
		"lost at the end":         {lose, 0, "lost a"},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				for _, id := range []string{"a", "b"} {
					must(queue.New[string](s.store, "mail").Enqueue(t.Context(), id, queue.EnqueueOptions{ID: id, Group: "g"}))
				}
				w := s.start(Options{}, func(_ context.Context, m *Job[string]) error {
					if m.ID == "b" {
						s.note(s.at().String())
						return nil
					}
					c.end(s, m.Receipt)
					time.Sleep(c.call)
					return PauseGroup(time.Minute)
				})
				s.pass(time.Hour)
				w.wantStop()
				want(t, "next call", s.noted(), []string{(c.call + time.Minute).String()})
				want(t, "events", s.seen(EventCancelled, EventLost, EventCompleted, EventStoreFailed), []string{c.event, "completed b"})
			})
		})
	}
}

func TestPauseLength(t *testing.T) {
	for given, length := range map[time.Duration]time.Duration{-1: time.Second, 0: time.Second, time.Hour: time.Hour} {
		h := func(context.Context, *Job[int]) error {
			return fmt.Errorf("HTTP 429: %w", PauseGroup(given))
		}
		got := try(t.Context(), h, 1, queue.Delivery{Receipt: queue.Receipt{Queue: "try"}}, Options{})
		want(t, "action", got.Action, ActionPause)
		want(t, "changes", got.Changes, []queue.Change{queue.PauseChange{Queue: "try", Options: queue.PauseOptions{For: length}}})
	}
}

func TestExpiryWhileHandling(t *testing.T) {
	withFixture(t, func(s *fixture) {
		must(queue.New[string](s.store, "mail").Enqueue(t.Context(), "a", queue.EnqueueOptions{ID: "a", TTL: time.Second}))
		w := s.start(Options{}, func(context.Context, *Job[string]) error {
			time.Sleep(2 * time.Second)
			return Snooze(0)
		})
		s.pass(time.Minute)
		w.wantStop()
		want(t, "events", s.seen(EventClaimed, EventReleased, EventExpired), []string{"claimed a", "released a", "expired a"})
	})
}
