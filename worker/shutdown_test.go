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

func TestDrainLetsHandlersFinish(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c")
		w := s.start(Options{Concurrency: 2}, workFor(15*time.Second))
		synctest.Wait()
		s.tap.takeCalls()
		w.wantStop()
		want(t, "took", s.at(), 15*time.Second)
		want(t, "events", len(s.seen(EventCompleted)), 2)
		for _, call := range s.tap.takeCalls() {
			if strings.Contains(call, "claim") || strings.Contains(call, "reap") {
				t.Errorf("call %q while draining", call)
			}
		}
		want(t, "handlers reported", s.event(eventDraining).Count, 2)
		s.wantCounters("claimed 2, completed 2")
		want(t, "left", s.status("mail").Pending, 1)
	})
}

// Unfinished messages are released when the drain ends.
func TestDrainEnds(t *testing.T) {
	unblock := make(chan struct{})
	for _, c := range []struct {
		name   string
		h      Handler[string]
		took   time.Duration
		events []string
	}{
		{"a handler that honours cancellation", func(ctx context.Context, _ *Job[string]) error {
			<-ctx.Done()
			if context.Cause(ctx) != ErrDraining {
				t.Errorf("cause %v, want ErrDraining", context.Cause(ctx))
			}
			return ctx.Err()
		}, 20 * time.Second, []string{"draining", "released a"}},
		{"a handler that fails on cancellation", func(ctx context.Context, _ *Job[string]) error {
			return Fail(sleep(ctx, time.Hour))
		}, 20 * time.Second, []string{"draining", "released a"}},
		{"a handler that finishes its work", func(ctx context.Context, _ *Job[string]) error {
			<-ctx.Done()
			time.Sleep(900 * time.Millisecond)
			return nil
		}, 20900 * time.Millisecond, []string{"draining", "completed a"}},
		{"a handler that ignores cancellation", func(ctx context.Context, _ *Job[string]) error {
			<-unblock
			return nil
		}, 21 * time.Second, []string{"draining", "released a"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				unblock = make(chan struct{})
				s.enqueue("a")
				w := s.start(Options{}, c.h)
				synctest.Wait()
				w.wantStop()
				want(t, "took", s.at(), c.took)
				want(t, "events", s.seen(), c.events)
				close(unblock)
				if st := s.status("mail"); c.events[1] == "released a" && (st.Ready != 1 || st.Counters.Released != 1) {
					t.Errorf("status %+v, want it ready again", st)
				}
				if c.events[1] == "released a" {
					e, err := s.store.Show(t.Context(), queue.Ref{Queue: "mail", ID: "a"})
					if err != nil {
						t.Fatal(err)
					}
					want(t, "attempts and uncounted", [2]uint64{e.Attempts, e.Uncounted}, [2]uint64{1, 1})
				}
			})
		})
	}
}

func TestDrainAtOnce(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		w := s.start(Options{Drain: -1}, workFor(time.Hour))
		synctest.Wait()
		w.wantStop()
		want(t, "took", s.at(), 0*time.Second)
		want(t, "events", s.seen(), []string{"draining", "released a"})
	})
}

// Renewals continue during a drain that is longer than a lease.
func TestDrainKeepsLeases(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		w := s.start(Options{Drain: 5 * time.Minute}, workFor(4*time.Minute))
		synctest.Wait()
		w.cancel()
		s.pass(3 * time.Minute)
		if reaped, err := s.store.Reap(t.Context(), queue.ReapOptions{}); len(reaped) > 0 || err != nil {
			t.Errorf("reaped %v, %v; want nothing to reap", reaped, err)
		}
		w.wantStop()
		s.wantCounters("claimed 1, completed 1")
	})
}

// The drain does not wait for a stuck handler.
func TestDrainWithStuckHandler(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		free := make(chan struct{})
		w := s.start(Options{Timeout: time.Second}, func(context.Context, *Job[string]) error { <-free; return nil })
		s.pass(12 * time.Second)
		w.wantStop()
		want(t, "took", s.at(), 12*time.Second)
		want(t, "events", s.seen(), []string{"stuck a", "draining", "released a"})
		close(free)
	})
}

// A claim that commits after the drain has started is released.
func TestDrainDuringAClaim(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b")
		var w *runningWorker
		known := make(chan struct{})
		s.tap.after = func(call string, outs []queue.Applied, err error) ([]queue.Applied, error) {
			if call == "ack a, claim mail 1" {
				<-known
				w.cancel()
				time.Sleep(time.Second)
			}
			return outs, err
		}
		w = s.start(Options{}, succeed)
		close(known)
		s.pass(2 * time.Second)
		w.wantStop()
		want(t, "events", s.seen(), []string{"draining", "completed a", "released b"})
		s.wantCounters("claimed 2, completed 1, released 1")
	})
}

// An ack that was cancelled together with a claim is repeated alone.
func TestFinalAckIsNotCancelled(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b")
		var w *runningWorker
		known := make(chan struct{})
		s.tap.before = func(call string) error {
			if call == "ack a, claim mail 1" {
				<-known
				w.cancel()
				time.Sleep(time.Second)
				return context.Canceled
			}
			return nil
		}
		w = s.start(Options{}, succeed)
		close(known)
		s.pass(2 * time.Second)
		w.wantStop()
		want(t, "store calls", s.tap.takeCalls(), []string{"reap mail", "claim mail 1", "ack a, claim mail 1", "ack a"})
		want(t, "events", s.seen(), []string{"draining", "completed a"})
	})
}

// Run retries settlements for ten seconds and then returns an error.
func TestDrainWithoutSettlement(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		s.tap.before = func(call string) error {
			if strings.HasPrefix(call, "ack") || strings.HasPrefix(call, "extend") {
				return errDisk
			}
			return nil
		}
		w := s.start(Options{}, workFor(time.Second))
		synctest.Wait()
		err := w.stop()
		var left *UnsettledError
		if !errors.As(err, &left) || !errors.Is(err, errDisk) || len(left.Receipts) != 1 || left.Receipts[0].ID != "a" || left.Cause != nil {
			t.Errorf("Run: %v, want an UnsettledError of a", err)
		}
		want(t, "took", s.at(), 11*time.Second)
		want(t, "unsettled", s.event(EventUnsettled).Action, ActionAck)
		if n := len(s.seen(EventStoreFailed)); n < 7 || n > 12 {
			t.Errorf("%d tries reported, want about 8 because of the backoff", n)
		}
	})
}

// A hanging call is cancelled after settleTimeout.
func TestDrainWithStoreThatHangs(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		w := s.startOn(hangingStore{s.tap}, s.options(Options{}), succeed)
		s.pass(time.Second)
		err := w.stop()
		var left *UnsettledError
		if !errors.As(err, &left) {
			t.Errorf("Run: %v, want an UnsettledError", err)
		}
		want(t, "took", s.at(), 11*time.Second)
	})
}

// hangingStore blocks settlements until their context ends.
type hangingStore struct{ *tap }

func (w hangingStore) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	if _, ok := changes[0].(queue.AckChange); ok {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return w.tap.Update(ctx, changes...)
}

func TestCancelledBeforeItBegins(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		err := Run(ctx, queue.New[string](s.tap, "mail"), succeed, s.options(Options{}))
		if err != nil {
			t.Error(err)
		}
		want(t, "store calls", s.tap.takeCalls(), []string(nil))
	})
}
