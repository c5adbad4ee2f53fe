package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"example.com/holdfast/queue"
)

// A handler that passes on a literal must not be acked without its follow-ups.
func TestLiteralJobLosesNothingSilently(t *testing.T) {
	for name, use := range map[string]Handler[string]{
		"OnAck":       func(_ context.Context, job *Job[string]) error { return onAck(job, followUp("a")) },
		"SetResult":   func(_ context.Context, job *Job[string]) error { return job.SetResult(1) },
		"SetProgress": func(_ context.Context, job *Job[string]) error { return job.SetProgress(1) },
		"ChildOutcomes": func(ctx context.Context, job *Job[string]) error {
			_, err := job.ChildOutcomes(ctx)
			return err
		},
	} {
		got := try(t.Context(), func(ctx context.Context, job *Job[int]) error {
			return use(ctx, &Job[string]{Delivery: job.Delivery})
		}, 1, queue.Delivery{}, Options{})
		want(t, name, fmt.Sprint(got.Action, " ", errors.Is(got.Err, queue.ErrInvalid)), "retry true")
	}

	rebuild := func(next rawHandler) rawHandler {
		return func(ctx context.Context, job *Job[json.RawMessage]) error {
			return next(ctx, &Job[json.RawMessage]{Delivery: job.Delivery, Value: job.Value})
		}
	}
	got := try(t.Context(), succeed, "", queue.Delivery{}, Options{Middleware: []Middleware{rebuild}})
	want(t, "from middleware", errors.Is(got.Err, queue.ErrInvalid), true)
}
