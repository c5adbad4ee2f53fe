package worker

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
)

func TestRenewalsShareACommit(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c")
		w := s.start(Options{Concurrency: 4, ReapEvery: time.Hour}, workFor(70*time.Second))
		s.pass(10 * time.Second)
		s.enqueue("d") // claimed later, renewed with the others
		synctest.Wait()
		s.tap.takeCalls()
		s.pass(55 * time.Second)
		one := "extend a, extend b, extend c, extend d"
		want(t, "store calls from 10 s to 65 s", s.tap.takeCalls(), []string{one, one, one})
		w.wantStop()
		want(t, "lost", s.seen(EventLost, EventReaped), []string(nil))
		s.wantCounters("claimed 4, completed 4")
	})
}

// If one claim is lost, the others are renewed at once without it.
func TestRenewalRefusedByOne(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c")
		s.tap.watchErr = errDisk // leave it to the renewal
		w := s.start(Options{Concurrency: 3, ReapEvery: time.Hour}, workFor(50*time.Second))
		synctest.Wait()
		s.take("b")
		s.tap.takeCalls()
		s.pass(30 * time.Second)
		want(t, "store calls", s.tap.takeCalls(), []string{"extend a, extend b, extend c", "extend a, extend c", "claim mail 1", "wait mail"})
		s.pass(30 * time.Second)
		want(t, "events of the lost job", s.seen(EventLost, eventDropped), []string{"lost b", "dropped b"})
		want(t, "other jobs", len(s.seen(EventCompleted)), 2)
		w.wantStop()
	})
}

// A handler that ignores a lost lease blocks only its own slot.
func TestLostAndStuck(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		free := make(chan struct{})
		w := s.start(Options{}, func(context.Context, *Job[string]) error { <-free; return nil })
		synctest.Wait()
		taken := s.take("a")
		s.pass(time.Minute)
		want(t, "events", s.seen(), []string{"lost a", "stuck a"})
		want(t, "recorded cause", errors.Is(s.event(EventStuck).Err, queue.ErrLost), true)
		if err := s.store.Ack(t.Context(), taken); err != nil {
			t.Error(err)
		}
		close(free)
		synctest.Wait()
		want(t, "events", s.seen(), []string{"lost a", "stuck a", "dropped a"})
		w.wantStop()
	})
}

// The handler keeps running until the store reports that the lease is lost.
func TestRenewalFailsForAWhile(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		s.tap.before = func(call string) error {
			if call == "extend a" {
				return errDisk
			}
			return nil
		}
		w := s.start(Options{ReapEvery: time.Second}, workFor(5*time.Minute))
		s.pass(2 * time.Minute) // longer than the lease
		s.tap.heal()
		s.pass(4 * time.Minute)
		w.wantStop()
		for _, kind := range []EventKind{EventReaped, EventLost} { // it did not reap its own
			want(t, string(kind), s.seen(kind), []string(nil))
		}
		want(t, "final state", s.seen(EventCompleted), []string{"completed a"})
		if n := len(s.seen(EventStoreFailed)); n < 8 || n > 14 {
			t.Errorf("%d failures reported in 100 s, want about 10 because of the backoff", n)
		}
		s.wantCounters("claimed 1, completed 1")
	})
}

// Messages are settled even if a renewal is always due.
func TestRenewalsDoNotStarveSettlements(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("long", "short")
		s.tap.before = func(string) error { time.Sleep(25 * time.Second); return nil }
		w := s.start(Options{Concurrency: 2}, func(ctx context.Context, m *Job[string]) error {
			if m.Value == "short" {
				return nil
			}
			return sleep(ctx, 10*time.Minute)
		})
		s.pass(3 * time.Minute)
		want(t, "settled", s.seen(EventCompleted), []string{"completed short"})
		s.pass(10 * time.Minute)
		want(t, "finally settled", s.seen(EventCompleted, EventLost), []string{"completed short", "completed long"})
		s.tap.heal()
		w.wantStop()
	})
}

// A lease is timed from the start of the call, because the reply may be slow.
func TestLeaseIsTimedFromCallStart(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		var at []time.Duration
		s.tap.before = func(call string) error {
			switch call {
			case "extend a":
				s.locked(func() { at = append(at, s.at()) })
				fallthrough
			case "claim mail 1":
				time.Sleep(15 * time.Second)
			}
			return nil
		}
		w := s.start(Options{ReapEvery: time.Hour}, workFor(time.Minute))
		s.pass(70 * time.Second)
		want(t, "renewals begun", at, []time.Duration{20 * time.Second, 40 * time.Second, 60 * time.Second})
		s.tap.heal()
		w.wantStop()
	})
}

// A lease is renewed while its settlement is being retried.
func TestUnsettledJobIsRenewed(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		s.tap.before = func(call string) error {
			if strings.HasPrefix(call, "ack") {
				return errDisk
			}
			return nil
		}
		w := s.start(Options{ReapEvery: time.Second, StoreFailures: -1}, succeed)
		s.pass(3 * time.Minute)
		s.tap.heal()
		s.pass(time.Minute)
		want(t, "events", s.seen(EventReaped, EventLost, EventCompleted), []string{"completed a"})
		w.wantStop()
		s.wantCounters("claimed 1, completed 1")
	})
}

// A renewal can reveal that an uncertain settlement was committed.
func TestRenewalResolvesUncertainSettlement(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		acks := 0
		s.tap.before = func(call string) error {
			if strings.HasPrefix(call, "ack") {
				if acks++; acks > 1 {
					return errDisk
				}
			}
			return nil
		}
		s.tap.after = func(call string, outs []queue.Applied, err error) ([]queue.Applied, error) {
			if strings.HasPrefix(call, "ack") {
				return nil, &queue.UncertainError{Result: outs, Err: errDisk}
			}
			return outs, err
		}
		w := s.start(Options{}, succeed)
		s.pass(30 * time.Second)
		want(t, "events", s.seen(EventLost, EventCompleted), []string{"completed a"})
		w.wantStop()
	})
}
