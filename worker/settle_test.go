package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
)

// One stale claim in a batch does not prevent the other settlements.
func TestUpdateRefusedByOneStaleClaim(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c", "d")
		open := make(chan struct{})
		s.tap.before = func(call string) error {
			if strings.HasPrefix(call, "ack a") {
				<-open
			}
			return nil
		}
		gates := map[string]chan struct{}{}
		for _, id := range []string{"a", "b", "c", "d"} {
			gates[id] = make(chan struct{})
		}
		w := s.start(Options{Concurrency: 4}, func(_ context.Context, m *Job[string]) error {
			<-gates[m.Value]
			return nil
		})
		for _, id := range []string{"a", "b", "c", "d"} {
			synctest.Wait()
			close(gates[id])
		}
		synctest.Wait()
		s.tap.takeCalls()
		taken := s.take("c")
		close(open)
		synctest.Wait()
		calls := slices.DeleteFunc(s.tap.takeCalls(), func(call string) bool { return call == "wait mail" })
		want(t, "store calls", calls, []string{"ack b, ack c, ack d, claim mail 4", "ack b, ack d, claim mail 4"})
		want(t, "events", s.seen(), []string{"completed a", "lost c", "completed b", "completed d"})
		want(t, "the lost result", s.event(EventLost).Action, ActionAck)
		if err := s.store.Ack(t.Context(), taken); err != nil {
			t.Error(err)
		}
		w.wantStop()
		s.wantCounters("claimed 5, completed 4, reaped 1")
	})
}

// Every message is settled once despite transient errors in each kind of call.
func TestTransientErrors(t *testing.T) {
	for _, op := range []string{"claim", "ack", "retry", "release", "extend", "reap", "wait"} {
		t.Run(op, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				var fails int
				s.tap.before = func(call string) (err error) {
					s.locked(func() {
						if strings.Contains(call, op) && fails < 3 {
							fails++
							err = errDisk
						}
					})
					return err
				}
				for i := range 6 {
					s.enqueue(fmt.Sprint(i))
				}
				first := map[string]bool{}
				w := s.start(Options{Concurrency: 2}, func(ctx context.Context, m *Job[string]) error {
					var again bool
					s.locked(func() { again, first[m.Value] = first[m.Value], true })
					if again {
						return nil
					}
					switch m.Value {
					case "1":
						return errFlaky
					case "2":
						return Snooze(time.Minute)
					case "3":
						return sleep(ctx, 30*time.Second)
					}
					return nil
				})
				s.pass(5 * time.Minute)
				want(t, "faults", fails, 3)
				if n := len(s.seen(EventStoreFailed)); n < 2 || n > 3 {
					t.Errorf("%d failures reported, want one per fault, except for cancelled claims", n)
				}
				w.wantStop()
				s.wantCounters("claimed 8, completed 6, retried 1, released 1")
				want(t, "lost or reaped", s.seen(EventLost, EventReaped, EventUnsettled), []string(nil))
			})
		})
	}
}

// The worker stops after a limited number of failed calls.
func TestWorkerGivesUp(t *testing.T) {
	for _, op := range []string{"claim", "ack", "extend", "wait"} {
		t.Run(op, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.tap.before = func(call string) error {
					if strings.HasPrefix(call, op) {
						return errDisk
					}
					return nil
				}
				s.enqueue("a")
				w := s.start(Options{StoreFailures: 5}, func(ctx context.Context, _ *Job[string]) error {
					if op == "extend" {
						return sleep(ctx, time.Hour)
					}
					return nil
				})
				err := <-w.done
				var storeErr *storeError
				if !errors.As(err, &storeErr) || !errors.Is(err, errDisk) || storeErr.Failures != 5 {
					t.Fatalf("Run: %v, want a storeError after 5 failures", err)
				}
				op := strings.NewReplacer("ack", "settle", "extend", "renew").Replace(op)
				want(t, "call", storeErr.Op, Op(op))
				var left *UnsettledError
				if got := errors.As(err, &left); got != (op == "settle") {
					t.Errorf("unsettled: %v, want it only where settling fails", err)
				}
				if op == "renew" {
					want(t, "released", s.seen(EventReleased), []string{"released a"})
				}
			})
		})
	}
}

// Fatal errors stop the worker without a retry.
func TestFatalErrors(t *testing.T) {
	for _, c := range []struct {
		name string
		err  error
		at   bool // at once
	}{
		{"closed", queue.ErrClosed, true},
		{"invalid", &queue.UpdateError{Index: 0, Err: fmt.Errorf("x: %w", queue.ErrInvalid)}, true},
		{"unsupported", fmt.Errorf("update: %w", errors.ErrUnsupported), true},
		{"needs operator", fmt.Errorf("state.json: %w", queue.ErrNeedsOperator), true},
		{"uncertain", &queue.UncertainError{Err: queue.ErrNeedsOperator}, false},
		{"other", errDisk, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.tap.before = func(call string) error {
					if strings.HasPrefix(call, "claim") {
						return c.err
					}
					return nil
				}
				w := s.start(Options{}, succeed)
				synctest.Wait()
				select {
				case err := <-w.done:
					if !c.at || !errors.Is(err, c.err) {
						t.Errorf("Run: %v", err)
					}
				default:
					if c.at {
						t.Error("the worker is still running")
					}
					w.wantStop()
				}
			})
		})
	}
}

func TestClosedStore(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		w := s.start(Options{}, workFor(time.Minute))
		s.pass(time.Second)
		s.store.Close()
		err := <-w.done
		var left *UnsettledError
		if !errors.Is(err, queue.ErrClosed) || !errors.As(err, &left) {
			t.Errorf("Run: %v, want ErrClosed and the unsettled messages", err)
		}
		if s.at() > 21*time.Second { // noticed by the reap at 15 s or the renewal at 20 s
			t.Errorf("Run took %s", s.at())
		}
	})
}

// After an unexpected refusal, only that settlement is retried. It is finally
// reported as lost.
func TestUnexpectedRefusal(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("odd", "b", "c")
		s.tap.before = func(call string) error {
			if i := strings.Index(call, "ack odd"); i >= 0 {
				return &queue.UpdateError{Index: strings.Count(call[:i], ","), Err: errDisk}
			}
			return nil
		}
		w := s.start(Options{Concurrency: 2, StoreFailures: 4}, succeed)
		s.pass(10 * time.Second)
		want(t, "events", s.seen(EventCompleted, EventLost), []string{"completed b", "completed c", "lost odd"})
		want(t, "why", s.event(EventLost).Err, errDisk)
		want(t, "reported before", len(s.seen(EventStoreFailed)), 3)
		w.wantStop()
	})
}

// Fail finds a name that is free.
func TestFailNeverCollides(t *testing.T) {
	withFixture(t, func(s *fixture) {
		w := s.start(Options{}, func(context.Context, *Job[string]) error { return Fail(errFlaky) })
		for range 2 {
			s.enqueue("a")
			synctest.Wait()
		}
		w.wantStop()
		s.wantCounters("claimed 2, failed 2")
		want(t, "events", s.seen(EventFailed), []string{"failed a", "failed a"})
		want(t, "the first name", s.events[1].FailedName, "a")
		if name := s.events[3].FailedName; !strings.HasPrefix(name, "a~") {
			t.Errorf("the second name: got %q, want a~ and the generation", name)
		}
	})
}

// Failed reaps stop the worker only if the error is fatal.
func TestReapingNeverGivesUp(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.tap.before = func(call string) error {
			if strings.HasPrefix(call, "reap") {
				return errDisk
			}
			return nil
		}
		w := s.start(Options{StoreFailures: 2}, succeed)
		s.pass(time.Second)
		s.enqueue("a")
		s.pass(5 * time.Minute)
		want(t, "events", s.seen(EventCompleted), []string{"completed a"})
		last := s.events[len(s.events)-1]
		want(t, "last failure", fmt.Sprint(last.Kind, " ", last.Op, " ", last.Delay), "store failed reap 15s")
		if n := last.Count; n < 10 || n > 40 {
			t.Errorf("%d reap calls failed in 5 minutes, want the interval to reach 15 s", n)
		}
		w.wantStop()
	})
	withFixture(t, func(s *fixture) {
		s.tap.before = func(call string) error {
			if strings.HasPrefix(call, "reap") {
				return queue.ErrClosed
			}
			return nil
		}
		w := s.start(Options{}, succeed)
		var storeErr *storeError
		if err := <-w.done; !errors.As(err, &storeErr) || storeErr.Op != "reap" || storeErr.Failures != 1 {
			t.Errorf("Run: %v, want a storeError of the first reaping", err)
		}
	})
}
