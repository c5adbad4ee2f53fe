package worker

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

func TestInvalidResultFailsOnlyItsMessage(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.configure("mail", queue.ConfigureOptions{Retention: new(time.Hour)})
		values := map[string]any{"good": 7, "large": strings.Repeat("x", rules.MaxInlineBytes), "func": t.Log, "raw": json.RawMessage("{")}
		s.enqueue("large", "func", "raw", "good")
		w := s.start(Options{Concurrency: 4}, func(_ context.Context, m *Job[string]) error {
			_ = m.SetResult(t.Log) // the last call counts
			want(t, "refused "+m.ID, errors.Is(m.SetResult(values[m.ID]), queue.ErrInvalid), m.ID != "good")
			return nil
		})
		s.pass(time.Second)
		w.wantStop()
		s.wantCounters("claimed 4, completed 1, failed 3")
		want(t, "result", must(queue.ResultOf[int](s.outcome("good"))), 7)
		want(t, "names the field", strings.Contains(s.outcome("large").Error, "Result"), true)
		_, err := queue.ResultOf[int](s.outcome("large"))
		want(t, "no result", errors.Is(err, queue.ErrNotFound), true)
		want(t, "gives the reason", strings.HasSuffix(err.Error(), s.outcome("large").Error), true)
		_, err = queue.ResultOf[string](s.outcome("good"))
		want(t, "wrong type", errors.Is(err, queue.ErrInvalidPayload), true)
	})
}

func TestResultOnAFullDiskDelaysOnlyItsMessage(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("big", "plain")
		s.tap.before = func(call string) error {
			if strings.Contains(call, "ack big") {
				return queue.ErrFull
			}
			return nil
		}
		w := s.start(Options{Concurrency: 2}, func(ctx context.Context, m *Job[string]) error {
			if m.ID == "big" {
				return m.SetResult(1)
			}
			return sleep(ctx, time.Second)
		})
		s.pass(2 * time.Second)
		s.tap.heal()
		want(t, "while full", s.seen(EventCompleted), []string{"completed plain"})
		s.pass(time.Minute)
		w.wantStop()
		s.wantCounters("claimed 2, completed 2")
	})
}

func TestProgress(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		s.tap.before = func(call string) error {
			if call == "extend a" && s.at() == 3*time.Second {
				return errDisk // the last value must be sent again
			}
			return nil
		}
		w := s.start(Options{}, func(ctx context.Context, m *Job[string]) error {
			for i := range 2500 {
				want(t, "error", m.SetProgress(i), nil)
				time.Sleep(time.Millisecond)
			}
			want(t, "too large", errors.Is(m.SetProgress(make([]int, 1000)), queue.ErrTooLarge), true)
			return sleep(ctx, time.Hour)
		})
		s.pass(time.Second)
		want(t, "visible", s.outcome("a").Progress != nil, true)
		s.pass(10 * time.Second)
		want(t, "progress", string(s.outcome("a").Progress), "2499")
		want(t, "commits", len(s.seen(eventRenewed)), 4)
		w.wantStop()
	})
}
