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
	double := func(_ context.Context, m *Job[int]) error { return m.SetResult(2 * m.Value) }
	want(t, "registration", Handle(&r, "double", double), nil)
	for _, err := range []error{Handle(&r, "double", double), Handle(&r, "\n", double), Handle[int](&r, "nil", nil)} {
		want(t, "refused", errors.Is(err, queue.ErrInvalid), true)
	}
	dispatch := func(kind, payload string) Settlement {
		return try(t.Context(), r.Dispatch, json.RawMessage(payload), queue.Delivery{Kind: kind}, Options{})
	}
	want(t, "result", string(dispatch("double", "2").Result), "4")
	want(t, "undecodable", dispatch("double", "{}").Action, ActionFail)
	unknown := dispatch("new", "2")
	want(t, "unknown kind", unknown.Action == ActionUnhandled && errors.Is(unknown.Err, ErrUnknownKind), true)
}

func TestMiddleware(t *testing.T) {
	appendDigit := func(digit byte) Middleware {
		return func(next Handler[json.RawMessage]) Handler[json.RawMessage] {
			return func(ctx context.Context, m *Job[json.RawMessage]) error {
				changed := *m
				changed.Value = append(changed.Value, digit)
				return next(ctx, &changed)
			}
		}
	}
	h := func(ctx context.Context, m *Job[int]) error {
		return errors.Join(m.SetResult(m.Value), m.SetProgress(len(must(m.ChildOutcomes(ctx)))))
	}
	host := &testHost{}
	o := Options{Middleware: []Middleware{appendDigit('2'), appendDigit('3')}}
	r := must(RunAttempt(t.Context(), host, queue.Delivery{Payload: []byte("1"), Children: 5}, h, o))
	want(t, "result", string(r.Result), "123")
	want(t, "progress", string(host.progress), "5")
	err := Run(t.Context(), queue.New[int](&stubStore{}, "mail"), h, Options{Middleware: []Middleware{nil}})
	want(t, "nil middleware", errors.Is(err, queue.ErrInvalid), true)
}
