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

// reapTimes gives a pending message n expiries.
func (s *fixture) reapTimes(name, id string, n int) {
	for range n {
		d := must(s.store.Load(s.t.Context(), name, id, queue.LoadOptions{}))
		must(s.store.Reap(s.t.Context(), queue.ReapOptions{Receipt: &d.Receipt, MaxExpiries: 100}))
	}
}

// addSuspect adds a message with n expiries that no worker sees before it has them.
func (s *fixture) addSuspect(id string, n int) {
	if err := s.store.Pause(s.t.Context(), "mail", queue.PauseOptions{}); err != nil {
		s.t.Fatal(err)
	}
	s.enqueue(id)
	s.reapTimes("mail", id, n)
	if err := s.store.Resume(s.t.Context(), "mail", queue.ResumeOptions{}); err != nil {
		s.t.Fatal(err)
	}
	synctest.Wait()
}

// timed returns a handler that notes when it starts, and works for the
// message's duration or else for a second.
func (s *fixture) timed(durations map[string]time.Duration) Handler[string] {
	return func(ctx context.Context, m *Job[string]) error {
		s.note(fmt.Sprint(m.ID, " ", s.at()))
		return sleep(ctx, max(durations[m.ID], time.Second))
	}
}

// A crash stops the worker's commits. Only the messages that cause one fail.
func TestOnlyCrashingMessagesFail(t *testing.T) {
	for _, maxExpiries := range []uint64{2, 3, 10} {
		for _, keys := range []int{0, 3} {
			for _, crashAfter := range []time.Duration{time.Millisecond, 3 * queue.DefaultLease} {
				t.Run(fmt.Sprintf("MaxExpiries %d, %d keys, after %s", maxExpiries, keys, crashAfter), func(t *testing.T) {
					withFixture(t, func(s *fixture) { s.crashRepeatedly(maxExpiries, keys, crashAfter) })
				})
			}
		}
	}
}

func (s *fixture) crashRepeatedly(maxExpiries uint64, keys int, crashAfter time.Duration) {
	names := []string{"mail", "post"}
	for i := range 20 {
		key := ""
		if keys > 0 {
			key = fmt.Sprint(i % keys)
		}
		s.put(names[i%2], fmt.Sprint(i), key)
	}
	for range 3*maxExpiries + 1 {
		store := &tap{Store: s.store}
		dead := make(chan struct{})
		store.before = func(string) error {
			select {
			case <-dead:
				return queue.ErrClosed
			default:
				return nil
			}
		}
		crashed := false
		h := func(ctx context.Context, m *Job[string]) error {
			if m.ID != "2" && m.ID != "3" && m.ID != "14" {
				return sleep(ctx, 2*crashAfter)
			}
			err := sleep(ctx, crashAfter)
			s.locked(func() {
				if !crashed {
					close(dead)
				}
				crashed = true
			})
			return err
		}
		o := s.options(Options{Concurrency: 8})
		pool := NewPool(store, o)
		for _, name := range names {
			Add(pool, queue.New[string](store, name), h, Options{Retry: RetryPolicy{MaxExpiries: maxExpiries}})
		}
		w := s.run(pool.Run)
		select {
		case <-dead:
		case <-time.After(50 * crashAfter):
		}
		_ = w.stop() // after a crash it reports the unsettled messages
		s.pass(2 * queue.DefaultLease)
		if must(s.store.Status(s.t.Context(), queue.StatusOptions{})).Complete() {
			break
		}
	}
	mail, post := s.status("mail").Counters, s.status("post").Counters
	want(s.t, "completed and failed", []uint64{mail.Completed + post.Completed, mail.Failed + post.Failed}, []uint64{17, 3})
}

// Suspects run in turn, and only the first claim takes more than one.
func TestSuspectsRunInTurn(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c", "d")
		for _, id := range []string{"a", "b", "c"} {
			s.reapTimes("mail", id, 2)
		}
		w := s.start(Options{Concurrency: 4}, s.timed(nil))
		s.pass(time.Minute)
		w.wantStop()
		want(t, "starts", s.noted(), []string{"a 0s", "b 1s", "c 2s", "d 3s"})
		want(t, "events", s.seen(eventAlone), []string{"alone a", "alone b", "alone c"})
		s.wantCounters("claimed 13, completed 4, released 3, reaped 6")
	})
}

// A worker that has reaped the suspects itself wastes no claim of a rate limit.
func TestReapedSuspectsAreClaimedSingly(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c")
		s.reapTimes("mail", "a", 1)
		must(s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 2, Lease: queue.DefaultLease}))
		s.pass(2 * queue.DefaultLease)
		w := s.start(Options{Concurrency: 4}, s.timed(nil))
		s.pass(time.Minute)
		w.wantStop()
		want(t, "events", s.seen(eventAlone, EventReleased), []string{"alone a"})
		want(t, "completed", s.status("mail").Counters.Completed, 3)
	})
}

func TestSuspectBesideLongHandlers(t *testing.T) {
	for _, c := range []struct {
		name          string
		expiries      int
		long, suspect time.Duration
		starts        []string
	}{
		{"one expiry changes nothing", 1, time.Hour, 0, []string{"long 0s", "suspect 0s", "next 1s"}},
		{"waits for the handler", 2, 10 * time.Second, 0, []string{"long 0s", "suspect 10s", "next 11s"}},
		{"waits for one lease at most", 2, time.Hour, 0, []string{"long 0s", "suspect 1m0s", "next 1m1s"}},
		{"runs alone for one lease at most", 2, 10 * time.Second, time.Hour, []string{"long 0s", "suspect 10s", "next 1m10s"}},
		{"the last attempt waits longer", 9, 330 * time.Second, time.Hour, []string{"long 0s", "suspect 5m30s", "next 1h5m30s"}},
		{"but not for a very long handler", 9, time.Hour, 0, []string{"long 0s", "suspect 10m0s", "next 10m1s"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("long")
				w := s.start(Options{Concurrency: 4}, s.timed(map[string]time.Duration{"long": c.long, "suspect": c.suspect}))
				synctest.Wait()
				s.addSuspect("suspect", c.expiries)
				s.pass(time.Second)
				s.enqueue("next")
				s.pass(2 * time.Hour)
				w.wantStop()
				want(t, "starts", s.noted(), c.starts)
				want(t, "lost or reaped", s.seen(EventLost, EventReaped), []string(nil))
				if n := len(s.seen(EventReleased)); n > 11 {
					t.Errorf("%d releases, want at most one for each lease", n)
				}
			})
		})
	}
}

func TestHeldSuspectEndsWithoutRunning(t *testing.T) {
	for name, c := range map[string]struct {
		end   func(*fixture, *runningWorker)
		event EventKind
	}{
		"drain":        {func(_ *fixture, w *runningWorker) { w.cancel() }, EventReleased},
		"cancellation": {func(s *fixture, _ *runningWorker) { s.cancel("suspect") }, EventCancelled},
		"takeover":     {func(s *fixture, _ *runningWorker) { s.take("suspect") }, EventLost},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("long")
				w := s.start(Options{Concurrency: 2}, s.timed(map[string]time.Duration{"long": 10 * time.Second}))
				synctest.Wait()
				s.addSuspect("suspect", 2)
				c.end(s, w)
				s.pass(time.Second)
				want(t, "ended", s.event(c.event).ID, "suspect")
				s.pass(20 * time.Second)
				w.wantStop()
				want(t, "starts", s.noted(), []string{"long 0s"})
			})
		})
	}
}

func TestHeldSuspectDoesNotStartAfterItsNotAfter(t *testing.T) {
	for name, c := range map[string]struct {
		ttl, jump time.Duration
		state     queue.State
		starts    []string
	}{
		"in time":         {11 * time.Second, 0, queue.Completed, []string{"long 0s", "suspect 10s"}},
		"late":            {10 * time.Second, 0, queue.Expired, []string{"long 0s"}},
		"after a suspend": {20 * time.Second, 30 * time.Second, queue.Expired, []string{"long 0s"}},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.configure("mail", queue.ConfigureOptions{Retention: new(time.Hour)})
				s.enqueue("long")
				w := s.start(Options{Concurrency: 2}, s.timed(map[string]time.Duration{"long": 10 * time.Second}))
				synctest.Wait()
				o := queue.EnqueueOptions{ID: "suspect", Delay: time.Second, TTL: c.ttl}
				must(queue.New[string](s.store, "mail").Enqueue(t.Context(), "", o))
				want(t, "pause", s.store.Pause(t.Context(), "mail", queue.PauseOptions{For: 2 * time.Second}), nil)
				s.pass(time.Second)
				s.reapTimes("mail", "suspect", 2)
				s.pass(2 * time.Second)
				want(t, "claims", s.seen(EventClaimed), []string{"claimed long", "claimed suspect"})
				s.jump(c.jump)
				s.pass(time.Minute)
				w.wantStop()
				want(t, "starts", s.noted(), c.starts)
				want(t, "state", s.outcome("suspect").State, c.state)
			})
		})
	}
}

func TestSuspectIgnoresStuckHandlers(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("stuck")
		free := make(chan struct{})
		w := s.start(Options{Concurrency: 2, Timeout: time.Second}, func(_ context.Context, m *Job[string]) error {
			if m.ID == "stuck" {
				<-free
			}
			return nil
		})
		synctest.Wait()
		s.addSuspect("suspect", 9)
		s.pass(time.Second + rules.DefaultGrace)
		want(t, "events", s.seen(EventStuck, EventCompleted), []string{"stuck stuck", "completed suspect"})
		close(free)
		w.wantStop()
	})
}

// The expiries stay with a message, but it does not stop the worker every time.
func TestSnoozingSuspectRunsAloneOnce(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.addSuspect("a", 2)
		w := s.start(Options{Concurrency: 2}, func(context.Context, *Job[string]) error { return Snooze(time.Minute) })
		s.pass(150 * time.Second)
		w.wantStop()
		want(t, "events", s.seen(eventAlone, EventReleased), []string{"alone a", "released a", "released a", "released a"})
	})
}
