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

func TestTimeLimit(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("obeys", "done-all-the-same")
		var cause error
		w := s.start(Options{Timeout: time.Second, Retry: RetryPolicy{Base: time.Hour}}, func(ctx context.Context, m *Job[string]) error {
			deadline, ok := ctx.Deadline()
			if want := time.Now().Add(time.Second); !ok || !deadline.Equal(want) {
				t.Errorf("deadline %s, want %s", deadline, want)
			}
			<-ctx.Done()
			cause = context.Cause(ctx)
			if m.Value == "obeys" {
				return ctx.Err()
			}
			return nil
		})
		s.pass(3 * time.Second)
		w.wantStop()
		want(t, "events", s.seen(), []string{"retried obeys", "completed done-all-the-same", "draining"})
		want(t, "cause of the context", cause, ErrTimeout)
		e, err := s.store.Show(t.Context(), queue.Ref{Queue: "mail", ID: "obeys"})
		if err != nil {
			t.Fatal(err)
		}
		want(t, "last error", e.Error, "the handler timed out: context deadline exceeded")
		want(t, "elapsed", s.event(EventRetried).Elapsed, time.Second)
	})
}

// A handler that ignores its timeout keeps its slot but loses its lease.
// Another slot then processes the message.
func TestStuckHandler(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("wedge")
		free := make(chan struct{})
		calls := 0
		w := s.start(Options{Concurrency: 2, Timeout: 30 * time.Second}, func(_ context.Context, m *Job[string]) error {
			first := false
			s.locked(func() { calls++; first = calls == 1 })
			if first {
				<-free
				return errors.New("too late")
			}
			return nil
		})
		s.pass(40*time.Second - 1)
		want(t, "events during the grace period", s.seen(), []string(nil))
		s.pass(1)
		want(t, "events after the grace period", s.seen(), []string{"stuck wedge"})
		want(t, "recorded cause", s.event(EventStuck).Err, ErrTimeout)
		want(t, "renewals before it", len(s.seen(eventRenewed)), 1)
		s.tap.takeCalls()
		s.pass(2 * time.Minute)
		want(t, "events after lease expiry", s.seen(), []string{"stuck wedge", "reaped wedge", "completed wedge"})
		for _, call := range s.tap.takeCalls() {
			if strings.Contains(call, "extend") || strings.HasSuffix(call, "claim mail 2") && !strings.HasPrefix(call, "ack") {
				t.Errorf("call %q after the handler was found stuck", call)
			}
		}
		close(free)
		synctest.Wait()
		want(t, "final events", s.seen(), []string{"stuck wedge", "reaped wedge", "completed wedge", "lost wedge"})
		want(t, "action of the late result", s.event(EventLost).Action, ActionRetry)
		s.enqueue("next-1", "next-2")
		synctest.Wait()
		want(t, "both slots are free", len(s.seen(EventCompleted)), 3)
		w.wantStop()
		s.wantCounters("claimed 4, completed 3, reaped 1")
	})
}

// A stuck handler's result is used if the lease is still valid.
func TestStuckHandlerThatReturns(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("slow")
		w := s.start(Options{Timeout: time.Second}, func(context.Context, *Job[string]) error {
			time.Sleep(15 * time.Second)
			return nil
		})
		s.pass(20 * time.Second)
		want(t, "events", s.seen(), []string{"stuck slow", "completed slow"})
		w.wantStop()
	})
}

// A renewal or a settlement finds that another worker has the message.
func TestLostLease(t *testing.T) {
	for _, c := range []struct {
		name   string
		h      Handler[string]
		events []string
	}{
		{"found by the renewal", func(ctx context.Context, _ *Job[string]) error {
			<-ctx.Done()
			if !errors.Is(context.Cause(ctx), queue.ErrStale) {
				t.Errorf("cause %v, want ErrStale", context.Cause(ctx))
			}
			return errFlaky
		}, []string{"lost a", "dropped a", "completed b"}},
		{"found by the settlement", func(context.Context, *Job[string]) error {
			time.Sleep(watchAfter / 2)
			return errFlaky
		}, []string{"lost a", "completed b"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("a")
				w := s.start(Options{}, func(ctx context.Context, m *Job[string]) error {
					if m.Value == "b" {
						return nil
					}
					return c.h(ctx, m)
				})
				synctest.Wait()
				taken := s.take("a")
				s.enqueue("b")
				s.pass(time.Minute)
				want(t, "events", s.seen(), c.events)
				want(t, "lost to", errors.Is(s.event(EventLost).Err, queue.ErrStale), true)
				if err := s.store.Ack(t.Context(), taken); err != nil {
					t.Errorf("ack of the other worker: %v", err)
				}
				w.wantStop()
				s.wantCounters("claimed 3, completed 2, reaped 1")
			})
		})
	}
}

// take claims a leased message on behalf of another worker.
func (s *fixture) take(id string) queue.Receipt {
	s.t.Helper()
	e, err := s.store.Show(s.t.Context(), queue.Ref{Queue: "mail", ID: id})
	if err != nil {
		s.t.Fatal(err)
	}
	must(s.store.Reap(s.t.Context(), queue.ReapOptions{Receipt: &e.Receipt}))
	d, err := s.store.Load(s.t.Context(), "mail", id, queue.LoadOptions{Lease: time.Hour})
	if err != nil {
		s.t.Fatal(err)
	}
	return d.Receipt
}

// A handler is reported as stuck if Grace ends during shutdown.
func TestStuckInDrain(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		free := make(chan struct{})
		w := s.start(Options{Grace: 500 * time.Millisecond}, func(context.Context, *Job[string]) error { <-free; return nil })
		synctest.Wait()
		w.wantStop()
		want(t, "events", s.seen(), []string{"draining", "stuck a", "released a"})
		want(t, "recorded cause", s.event(EventStuck).Err, ErrDraining)
		close(free)
	})
}
