package worker

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A testLog holds the lines above debug level. Read it after the worker has stopped.
type testLog struct{ bytes.Buffer }

func (l *testLog) count(text string) (lines int) {
	for line := range strings.Lines(l.String()) {
		if strings.Contains(line, text) {
			lines++
		}
	}
	return lines
}

func (s *fixture) logTo(o *Options) *testLog {
	log := &testLog{}
	o.Logger = slog.New(slog.NewTextHandler(log, nil))
	return log
}

// An idle worker behind a stopped writer says so, at growing intervals.
func TestSlowStoreIsLogged(t *testing.T) {
	withFixture(t, func(s *fixture) {
		resumed := make(chan struct{})
		s.tap.before = func(string) error {
			if s.at() > 0 {
				<-resumed
			}
			return nil
		}
		o := s.options(Options{})
		log := s.logTo(&o)
		w := s.startOn(s.tap, o, succeed)
		s.pass(rules.DefaultReapEvery + slowAfter)
		want(t, "call", s.event(eventStoreSlow).Op, "reap")
		s.pass(3 * time.Hour)
		close(resumed)
		s.pass(time.Hour)
		w.wantStop()
		want(t, "warnings", log.count("holdfast health"), 11)
		want(t, "recoveries", log.count("slow store call has returned"), 1)
		want(t, "duration", s.event(eventStoreAnswered).Elapsed, 3*time.Hour+slowAfter)
	})
}

// A temporary condition neither ends Run nor floods the log.
func TestLongTemporaryFault(t *testing.T) {
	for _, fault := range []error{queue.ErrUnavailable, queue.ErrFull, queue.ErrImporting} {
		t.Run(fault.Error(), func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("a", "b")
				s.tap.before = func(string) error {
					if s.at() > 0 && s.at() < 3*time.Hour {
						return fault
					}
					return nil
				}
				o := s.options(Options{})
				log := s.logTo(&o)
				w := s.startOn(s.tap, o, workFor(time.Second))
				s.pass(3*time.Hour + 2*time.Minute)
				w.wantStop()
				want(t, "completed", s.status("mail").Counters.Completed, 2)
				lines, events := log.count("store failed"), len(s.seen(EventStoreFailed))
				if lines < 10 || lines > 50 || events < 1000 {
					t.Errorf("got %d lines and %d events, want about 12 lines for each kind of call, and every event", lines, events)
				}
			})
		})
	}
}

// The memory engine's WaitDue keeps its timer when the clock is set.
func TestJumpRestartsTheWait(t *testing.T) {
	withFixture(t, func(s *fixture) {
		must(s.store.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte(`""`), Delay: 24 * time.Hour}))
		w := s.start(Options{}, succeed)
		synctest.Wait()
		s.skew.Add(int64(24 * time.Hour))
		s.pass(rules.DefaultReapEvery)
		s.wantCounters("claimed 1, completed 1")
		w.wantStop()
	})
}

// While only WaitDue fails, the worker still claims and reaps.
func TestNotificationsAreUnavailable(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("abandoned")
		must(s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Lease: queue.DefaultLease}))
		s.tap.before = func(call string) error {
			if strings.HasPrefix(call, "wait") {
				return queue.ErrUnavailable
			}
			return nil
		}
		w := s.start(Options{}, succeed)
		s.pass(10 * time.Second)
		s.enqueue("a")
		s.pass(outagePause)
		want(t, "events", s.seen(EventCompleted), []string{"completed a"})
		s.pass(2 * queue.DefaultLease)
		s.wantCounters("claimed 3, completed 2, reaped 1")
		w.wantStop()
	})
}

// Failures of WaitDue that are far apart are not consecutive.
func TestRareWaitFailuresDoNotEndRun(t *testing.T) {
	withFixture(t, func(s *fixture) {
		w := s.startOn(hourlyWaitFailure{s.store}, s.options(Options{StoreFailures: 2}), succeed)
		s.pass(5 * time.Hour)
		w.wantStop()
	})
}

type hourlyWaitFailure struct{ queue.Store }

func (hourlyWaitFailure) WaitDue(ctx context.Context, _ ...string) error {
	if err := sleep(ctx, time.Hour); err != nil {
		return err
	}
	return errDisk
}

func TestFailingReapDoesNotStopOtherQueues(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("abandoned")
		must(s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Lease: queue.DefaultLease}))
		s.tap.before = func(call string) error {
			if call == "reap other" {
				return queue.ErrImporting
			}
			return nil
		}
		pool := NewPool(s.tap, s.options(Options{}))
		Add(pool, queue.New[string](s.tap, "other"), succeed, Options{Retry: RetryPolicy{MaxExpiries: 3}})
		Add(pool, queue.New[string](s.tap, "mail"), succeed, Options{})
		w := s.run(pool.Run)
		s.pass(2 * queue.DefaultLease)
		s.wantCounters("claimed 2, completed 1, reaped 1")
		w.wantStop()
	})
}
