package worker

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"example.com/holdfast/queue"
)

func TestRouter(t *testing.T) {
	var r Router
	double := func(_ context.Context, m *queue.Received[int]) error { return m.SetResult(2 * m.Value) }
	want(t, "registration", Handle(&r, "double", double), nil)
	for _, err := range []error{Handle(&r, "double", double), Handle(&r, "\n", double), Handle[int](&r, "nil", nil)} {
		want(t, "refused", errors.Is(err, queue.ErrInvalid), true)
	}
	try := func(kind, payload string) Result {
		return Try(t.Context(), r.Dispatch, json.RawMessage(payload), TryOptions{Delivery: queue.Delivery{Kind: kind}})
	}
	want(t, "result", string(try("double", "2").Value), "4")
	want(t, "undecodable", try("double", "{}").Action, ActionFail)
	unknown := try("new", "2")
	want(t, "unknown kind", unknown.Action == ActionUnhandled && errors.Is(unknown.Err, ErrUnknownKind), true)
}

func TestMiddleware(t *testing.T) {
	appendDigit := func(digit byte) Middleware {
		return func(next Handler[json.RawMessage]) Handler[json.RawMessage] {
			return func(ctx context.Context, m *queue.Received[json.RawMessage]) error {
				changed := *m
				changed.Value = append(changed.Value, digit)
				return next(ctx, &changed)
			}
		}
	}
	h := func(ctx context.Context, m *queue.Received[int]) error {
		return errors.Join(m.SetResult(m.Value), m.SetProgress(len(must(m.ChildOutcomes(ctx)))))
	}
	r := Try(t.Context(), h, 1, TryOptions{Options: Options{Middleware: []Middleware{appendDigit('2'), appendDigit('3')}}, Children: make([]queue.Outcome, 5)})
	want(t, "result", string(r.Value), "123")
	want(t, "progress", string(r.Progress), "5")
	err := Run(t.Context(), queue.New[int](&stubStore{}, "mail"), h, Options{Middleware: []Middleware{nil}})
	want(t, "nil middleware", errors.Is(err, queue.ErrInvalid), true)
}
