package worker

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A running worker reaps a dead one's messages, in several calls if needed.
func TestReapsWhileRunning(t *testing.T) {
	withFixture(t, func(s *fixture) {
		for i := range 250 {
			s.enqueue(fmt.Sprint(i))
		}
		dead, err := s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 250, Lease: 20 * time.Second})
		if err != nil || len(dead.Deliveries) != 250 {
			t.Fatal(err)
		}
		w := s.start(Options{Concurrency: 10}, succeed)
		s.pass(rules.DefaultReapEvery * 3 / 2)
		want(t, "reaped before the deadline", s.seen(EventReaped), []string(nil))
		s.tap.takeCalls()
		s.pass(rules.DefaultReapEvery)
		want(t, "reaped after the deadline", len(s.seen(EventReaped)), 250)
		reapings := 0
		for _, call := range s.tap.takeCalls() {
			if call == "reap mail" {
				reapings++
			}
		}
		want(t, "reapings", reapings, 3)
		w.wantStop()
		s.wantCounters("claimed 500, completed 250, reaped 250")
	})
}

// A message that keeps crashing its worker is failed.
func TestMaxExpiries(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("killer")
		for range 3 {
			must(s.store.Load(t.Context(), "mail", "killer", queue.LoadOptions{Lease: time.Second}))
			s.pass(2 * time.Second)
		}
		w := s.start(Options{Retry: RetryPolicy{MaxExpiries: 3}}, succeed)
		synctest.Wait()
		w.wantStop()
		want(t, "failed name", s.event(EventReaped).FailedName, "killer")
		want(t, "expiries", s.event(EventReaped).Expiries, 3)
		want(t, "failed", s.status("mail").Failed, 1)
	})
}

// A worker that reaps its own lease renews it at once.
func TestReapsItsOwnLeases(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		w := s.startOn(&earlyReapStore{tap: s.tap}, s.options(Options{Concurrency: 2}), workFor(30*time.Second))
		synctest.Wait()
		s.tap.takeCalls()
		s.pass(16 * time.Second)
		calls := s.tap.takeCalls()
		want(t, "store calls", calls[:2], []string{"reap mail", "extend a"})
		s.pass(time.Minute)
		want(t, "events", s.seen(EventReaped, EventLost, EventCompleted), []string{"reaped a", "completed a"})
		w.wantStop()
	})
}

// earlyReapStore ends an unexpired lease in its second Reap call.
type earlyReapStore struct {
	*tap
	n int
}

func (h *earlyReapStore) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	returned, err := h.tap.Reap(ctx, o)
	if h.n++; h.n != 2 {
		return returned, err
	}
	e, err := h.tap.Show(ctx, queue.Ref{Queue: "mail", ID: "a"})
	if err != nil {
		return nil, err
	}
	return h.tap.Store.Reap(ctx, queue.ReapOptions{Receipt: &e.Receipt})
}

// Jitter keeps workers that started together from reaping together.
func TestReapingIsJittered(t *testing.T) {
	for _, c := range []struct {
		draw time.Duration
		want time.Duration
	}{{0, 13500 * time.Millisecond}, {1 << 62, 16500 * time.Millisecond}} {
		withFixture(t, func(s *fixture) {
			o := s.options(Options{})
			o.Random = func(most time.Duration) time.Duration { return min(most, c.draw) }
			var at []time.Duration
			s.tap.before = func(call string) error {
				if call == "reap mail" {
					at = append(at, s.at())
				}
				return nil
			}
			w := s.startOn(s.tap, o, succeed)
			s.pass(20 * time.Second)
			w.wantStop()
			want(t, "reapings", at, []time.Duration{0, c.want})
		})
	}
}

func TestLongReapDelaysNothing(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b")
		s.tap.before = func(call string) error {
			if call == "reap mail" {
				s.note(call)
				time.Sleep(time.Hour)
			}
			return nil
		}
		w := s.start(Options{}, workFor(70*time.Second))
		s.pass(141 * time.Second)
		want(t, "events", s.seen(EventCompleted, EventLost, eventJumped), []string{"completed a", "completed b"})
		want(t, "renewals", len(s.seen(eventRenewed)), 6)
		want(t, "reaps", len(s.noted()), 1)
		w.wantStop()
	})
}

// While a reap waits for the store, other workers cannot renew either.
func TestReapThatWaits(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("live", "dead")
		theirs := must(s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 2, Lease: time.Minute}))
		s.tap.before = func(call string) error {
			if call == "reap mail" && s.at() == 0 {
				time.Sleep(2 * time.Minute)
			}
			return nil
		}
		w := s.start(Options{}, succeed)
		s.pass(2*time.Minute + 59*time.Second)
		want(t, "events", s.seen(eventStalled, EventReaped), []string{"stalled"})
		must(s.store.Extend(t.Context(), theirs.Deliveries[0].Receipt, time.Minute))
		s.pass(2 * time.Second)
		want(t, "reaped", s.seen(EventReaped), []string{"reaped dead"})
		w.wantStop()
	})
}

func TestAlwaysSlowStoreIsReaped(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("dead")
		must(s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Lease: time.Second}))
		s.tap.before = func(call string) error {
			if call == "reap mail" {
				time.Sleep(30 * time.Second)
			}
			return nil
		}
		w := s.start(Options{}, succeed)
		s.pass(rules.MaxReapDelays*90*time.Second + 31*time.Second)
		want(t, "events", s.seen(eventStalled, EventReaped), []string{"stalled", "stalled", "stalled", "reaped dead"})
		w.wantStop()
	})
}

// incompleteReapStore fails the step that follows the end of a lease.
type incompleteReapStore struct{ *tap }

func (s incompleteReapStore) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	returned, err := s.tap.Reap(ctx, o)
	if len(returned) > 0 {
		err = &queue.IncompleteError{Step: "sweeping", Err: errDisk}
	}
	return returned, err
}

func TestIncompleteReapReportsLeasesAndError(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("dead")
		must(s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Lease: time.Second}))
		w := s.startOn(incompleteReapStore{s.tap}, s.options(Options{}), succeed)
		s.pass(20 * time.Second)
		want(t, "reaped", s.seen(EventReaped), []string{"reaped dead"})
		want(t, "failures", len(s.seen(EventStoreFailed)), 1)
		w.wantStop()
	})
}
