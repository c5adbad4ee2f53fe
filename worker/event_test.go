package worker

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
)

// The worker survives a panic in the observer or the logger.
func TestObserverThatPanics(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b")
		o := s.options(Options{Observe: func(Event) { panic("metrics are down") }})
		var log bytes.Buffer
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		w := s.startOn(s.tap, o, succeed)
		synctest.Wait()
		w.wantStop()
		s.wantCounters("claimed 2, completed 2")
		if !strings.Contains(log.String(), "metrics are down") {
			t.Errorf("log: %s", log.String())
		}
	})
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		o := s.options(Options{})
		o.Logger = slog.New(panickingLogHandler{})
		w := s.startOn(s.tap, o, succeed)
		synctest.Wait()
		w.wantStop()
		want(t, "events", s.seen(), []string{"completed a", "draining"})
	})
}

type panickingLogHandler struct{ slog.Handler }

func (panickingLogHandler) Enabled(context.Context, slog.Level) bool  { return true }
func (panickingLogHandler) Handle(context.Context, slog.Record) error { panic("no log") }
func (a panickingLogHandler) WithAttrs([]slog.Attr) slog.Handler      { return a }
func (a panickingLogHandler) WithGroup(string) slog.Handler           { return a }

// The log has the expected lines and no payloads.
func TestLog(t *testing.T) {
	withFixture(t, func(s *fixture) {
		for _, id := range []string{"a", "b", "c", "d"} {
			m := queue.Message{ID: id, Group: "acme", Payload: []byte(`"secret-` + id + `"`)}
			must(s.store.Enqueue(t.Context(), "mail", m))
		}
		var log bytes.Buffer
		o := s.options(Options{})
		o.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelInfo, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		}}))
		w := s.startOn(s.tap, o, func(_ context.Context, m *Job[string]) error {
			switch m.Receipt.ID {
			case "b":
				return errFlaky
			case "c":
				return Fail(fmt.Errorf("no such user"))
			case "d":
				return Discard("too old")
			}
			return nil
		})
		synctest.Wait()
		w.wantStop()
		want(t, "log", log.String(), strings.Join([]string{
			`level=INFO msg="worker: retried" queue=mail id=b group=acme attempt=1 action=retry failures=1 delay=2s error="no answer from the server"`,
			`level=ERROR msg="worker: failed" queue=mail id=c group=acme attempt=1 action=fail failures=1 failed_name=c error="no such user"`,
			`level=INFO msg="worker: completed" queue=mail id=d group=acme attempt=1 action=discard error="discarded: too old"`,
			`level=INFO msg="worker: draining"`,
		}, "\n")+"\n")
	})
}

// A damaged message is reported, and its slot claims the next one.
func TestDamagedMessageIsReported(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("bad", "good")
		s.tap.after = func(call string, outs []queue.Applied, err error) ([]queue.Applied, error) {
			last := &outs[len(outs)-1].Claimed
			if len(last.Deliveries) == 1 && last.Deliveries[0].Receipt.ID == "bad" {
				*last = queue.Claimed{Damaged: []*queue.DamagedError{{Queue: "mail", ID: "bad", FailedName: "bad", Reason: "short"}}}
			}
			return outs, err
		}
		w := s.start(Options{}, succeed)
		synctest.Wait()
		want(t, "store calls", s.tap.takeCalls(), []string{"reap mail", "claim mail 1", "claim mail 1", "ack good, claim mail 1", "wait mail"})
		want(t, "events", s.seen(), []string{"damaged bad", "completed good"})
		want(t, "failed name", s.event(EventDamaged).FailedName, "bad")
		w.wantStop()
	})
}

func TestEachClaimHasOneFinalEvent(t *testing.T) {
	withFixture(t, func(s *fixture) {
		for i := range 60 {
			s.enqueue(fmt.Sprint(i))
		}
		n := 0
		w := s.start(Options{Concurrency: 5, Timeout: 40 * time.Second, Retry: RetryPolicy{MaxFailures: 3}}, func(ctx context.Context, m *Job[string]) error {
			var turn int
			s.locked(func() { n++; turn = n % 7 })
			switch turn {
			case 0:
				return errFlaky
			case 1:
				panic("x")
			case 2:
				return Snooze(time.Second)
			case 3:
				return Fail(errFlaky)
			case 4:
				time.Sleep(150 * time.Second) // stuck, and lost
			}
			return sleep(ctx, time.Second)
		})
		s.pass(time.Hour)
		w.wantStop()
		ends := map[EventKind]bool{EventCompleted: true, EventRetried: true, EventFailed: true, EventReleased: true, EventLost: true, EventUnsettled: true}
		open := map[string]int{}
		for _, e := range s.events {
			claim := fmt.Sprint(e.ID, " ", e.Attempt)
			if e.Kind == EventClaimed {
				open[claim]++
			} else if ends[e.Kind] {
				open[claim]--
			}
		}
		for claim, n := range open {
			if n != 0 {
				t.Errorf("claim %s: %+d final events are missing", claim, n)
			}
		}
		if len(s.seen(EventStuck)) == 0 || len(s.seen(EventLost)) == 0 {
			t.Error("no job was both stuck and lost: the test is ineffective")
		}
		want(t, "left", s.status("mail").Unacked(), 0)
	})
}

// A panic's stack is logged only once. A drain logs its time limit only if
// handlers are running.
func TestLogOfAPanicAndADrain(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b")
		var log bytes.Buffer
		o := s.options(Options{Concurrency: 2, Drain: 30 * time.Second})
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		w := s.startOn(s.tap, o, func(ctx context.Context, m *Job[string]) error {
			if m.Value == "a" {
				panic("injected panic")
			}
			return sleep(ctx, 20*time.Second)
		})
		s.pass(time.Millisecond)
		w.wantStop()
		want(t, "stacks logged", strings.Count(log.String(), "event_test.go:"), 1)
		for _, line := range []string{
			`msg="worker: retried" queue=mail id=a attempt=1 action=retry failures=1 delay=2s error="the handler panicked: injected panic"` + "\n",
			`msg="worker: draining" count=1 delay=30s` + "\n",
		} {
			if !strings.Contains(log.String(), line) {
				t.Errorf("log:\n%s\nwant it to contain %s", log.String(), line)
			}
		}
	})
}

func TestLogAndHistoryNameAnEndingAlike(t *testing.T) {
	for name, c := range map[string]struct {
		result error
		ttl    time.Duration
		want   queue.AttemptEnd
	}{
		"ack":             {want: queue.AttemptCompleted},
		"discard":         {result: Discard("old"), want: queue.AttemptCompleted},
		"retry":           {result: RetryAfter(time.Hour, errFlaky), want: queue.AttemptRetried},
		"retry after TTL": {result: errFlaky, ttl: time.Second, want: queue.AttemptRetried},
		"fail":            {result: Fail(errFlaky), want: queue.AttemptFailed},
		"snooze":          {result: Snooze(time.Hour), want: queue.AttemptReleased},
		"pause":           {result: PauseQueue(time.Hour), want: queue.AttemptReleased},
		"unknown kind":    {result: ErrUnknownKind, want: queue.AttemptUnhandled},
		"cancel":          {result: errFlaky, want: queue.AttemptCancelled},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				mail := queue.New[string](s.store, "mail")
				ref := must(mail.Enqueue(t.Context(), "a", queue.EnqueueOptions{ID: "a", TTL: c.ttl, Retention: time.Hour})).Ref()
				var log bytes.Buffer
				o := s.options(Options{})
				o.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
				w := s.startOn(s.tap, o, func(ctx context.Context, _ *Job[string]) error {
					time.Sleep(2 * time.Second)
					if c.want == queue.AttemptCancelled {
						must(s.store.Cancel(ctx, ref))
					}
					return c.result
				})
				s.pass(2*time.Second + time.Millisecond)
				w.wantStop()

				want(t, "history", historyOf(s, ref)[0].Ended, c.want)
				want(t, "event", s.event(EventKind(c.want)).Attempt, 1)
				if !strings.Contains(log.String(), `msg="worker: `+string(c.want)) {
					t.Errorf("the log does not say %q:\n%s", c.want, &log)
				}
			})
		})
	}
}

// historyOf returns the attempts of a message in any state.
func historyOf(s *fixture, ref queue.Ref) []queue.Attempt {
	ctx := s.t.Context()
	return must(s.store.Show(ctx, ref)).History
}
