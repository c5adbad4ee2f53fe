package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// saveStep finishes a step that is named after the attempt.
func saveStep(ctx context.Context, m *Job[string]) error {
	_, err := Step(ctx, fmt.Sprint(m.Attempt()), func(context.Context) (int, error) { return 0, nil })
	return err
}

// The third attempt would be the last, but it makes progress before it fails.
func TestProgressResetsTheRetries(t *testing.T) {
	for _, own := range []bool{false, true} {
		withFixture(t, func(s *fixture) {
			s.enqueue("a")
			w := s.start(Options{Retry: RetryPolicy{MaxFailures: 3}}, func(ctx context.Context, m *Job[string]) error {
				s.note(s.at().Round(time.Second).String())
				if m.Attempt() == 3 && own {
					want(t, "save", s.store.SaveCheckpoint(ctx, m.Receipt, []byte("1")), nil)
				} else if m.Attempt() == 3 {
					want(t, "step", saveStep(ctx, m), nil)
				}
				return errDisk
			})
			s.pass(time.Minute)
			w.wantStop()
			want(t, "starts", s.noted(), []string{"0s", "2s", "6s", "8s", "12s"})
			var ends []string
			for _, e := range s.events {
				if e.Kind == EventRetried || e.Kind == EventFailed {
					ends = append(ends, fmt.Sprint(e.Action, " ", e.Failures, " ", e.Delay))
				}
			}
			want(t, "events", ends, []string{"retry 1 2s", "retry 2 4s", "retry 1 2s", "retry 2 4s", "fail 3 0s"})
		})
	}
}

func TestRunAttemptSeesItsOwnProgress(t *testing.T) {
	for earlier, action := range map[uint64]Action{1979: ActionRetry, 1980: ActionFail} {
		d := queue.Delivery{Payload: []byte(`"a"`), Failures: 19, EarlierFailures: earlier}
		got := must(RunAttempt(t.Context(), &testHost{}, d, func(ctx context.Context, m *Job[string]) error {
			return errors.Join(saveStep(ctx, m), errDisk)
		}, Options{}))
		want(t, "action", got.Action, action)
		want(t, "the delay is that of a first failure", got.DelayMax <= 2*time.Second, true)
	}
}

func TestEveryAttemptKeepsItsReason(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		var log strings.Builder
		o := s.options(Options{})
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		w := s.startOn(s.store, o, func(ctx context.Context, m *Job[string]) error {
			switch m.Attempt() {
			case 1:
				return Sleep(ctx, "nap", time.Second)
			case 2:
				return fmt.Errorf("no such host: %w", Snooze(time.Second))
			case 3:
				return fmt.Errorf("HTTP 429: %w", PauseQueue(time.Second))
			case 4:
				return ErrUnknownKind
			}
			return sleep(ctx, time.Hour)
		})
		s.pass(time.Minute)
		w.wantStop()
		e := must(s.store.Show(t.Context(), queue.Ref{Queue: "mail", ID: "a"}))
		var reasons []string
		for _, a := range e.History {
			reasons = append(reasons, a.Error)
			want(t, "the log has "+a.Error, strings.Contains(log.String(), fmt.Sprintf("error=%q", a.Error)), true)
		}
		want(t, "reasons", reasons, []string{
			`sleeping for 1s in step "nap"`, "no such host: snoozed for 1s", "HTTP 429: paused for 1s",
			ErrUnknownKind.Error(), "the worker is shutting down: context canceled",
		})
		want(t, "snoozes", e.Snoozes, 1)
	})
}

// Each of the first messages is due again before the last of them has run.
func TestSlowSnoozesDoNotStarveTheQueue(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c", "reachable")
		w := s.start(Options{}, func(_ context.Context, job *Job[string]) error {
			if job.ID == "reachable" {
				return nil
			}
			time.Sleep(10 * time.Second)
			return Snooze(15 * time.Second)
		})
		s.pass(2 * time.Minute)
		w.wantStop()
		want(t, "completed", s.seen(EventCompleted), []string{"completed reachable"})
	})
}
