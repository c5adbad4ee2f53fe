package worker

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// emptyError has no text, and panickingError panics when asked for it.
type (
	emptyError     struct{}
	panickingError struct{ why *string }
)

func (emptyError) Error() string       { return "" }
func (b panickingError) Error() string { return *b.why }

// followUp enqueues a message into "next".
func followUp(id string) queue.Change {
	return queue.EnqueueChange{Queue: "next", Message: queue.Message{ID: id, Payload: []byte(`"from ` + id + `"`)}}
}

var errFlaky = errors.New("no answer from the server")

// handlerResults lists handler results and their verdicts, for a Base of 2 s
// and a MaxFailures of 20.
var handlerResults = []struct {
	name   string
	h      func() error
	before uint64     // earlier failures
	want   Settlement // except Err
	event  EventKind
	cause  string // expected substring; empty: compare with want.Error
}{
	{name: "nil", h: func() error { return nil }, want: Settlement{Action: ActionAck}, event: EventCompleted},
	{name: "any error", h: func() error { return errFlaky },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Error: "no answer from the server"}, event: EventRetried},
	{name: "a third failure", h: func() error { return errFlaky }, before: 2,
		want: Settlement{Action: ActionRetry, DelayMax: 8 * time.Second, Error: "no answer from the server"}, event: EventRetried},
	{name: "the last failure", h: func() error { return errFlaky }, before: 19,
		want: Settlement{Action: ActionFail, Error: "no answer from the server"}, event: EventFailed},
	{name: "an error without a text", h: func() error { return emptyError{} },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Error: "an error of type worker.emptyError with an empty message"}, event: EventRetried},
	{name: "a long error", h: func() error { return errors.New(strings.Repeat("ä", 600)) },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Error: strings.Repeat("ä", 512)}, event: EventRetried},
	{name: "RetryAfter", h: func() error { return RetryAfter(90*time.Second, errFlaky) },
		want: Settlement{Action: ActionRetry, DelayMin: 90 * time.Second, DelayMax: 90 * time.Second, Error: "no answer from the server"}, event: EventRetried},
	{name: "RetryAfter at the cap", h: func() error { return RetryAfter(90*time.Second, errFlaky) }, before: 19,
		want: Settlement{Action: ActionFail, Error: "no answer from the server"}, event: EventFailed},
	{name: "RetryAfter a negative time, without a reason", h: func() error { return RetryAfter(-time.Second, nil) },
		want: Settlement{Action: ActionRetry, Error: "no reason given"}, event: EventRetried},
	{name: "Snooze", h: func() error { return Snooze(time.Hour) },
		want: Settlement{Action: ActionSnooze, DelayMin: time.Hour, DelayMax: time.Hour, Error: "snoozed for 1h0m0s"}, event: EventReleased},
	{name: "Snooze at the cap of failures", h: func() error { return Snooze(time.Hour) }, before: 19,
		want: Settlement{Action: ActionSnooze, DelayMin: time.Hour, DelayMax: time.Hour, Error: "snoozed for 1h0m0s"}, event: EventReleased},
	{name: "Snooze beyond the maximum delay", h: func() error { return Snooze(1<<63 - 1) },
		want: Settlement{Action: ActionSnooze, DelayMin: rules.MaxLease, DelayMax: rules.MaxLease, Error: "snoozed for 876000h0m0s"}, event: EventReleased},
	{name: "Fail", h: func() error { return Fail(errFlaky) },
		want: Settlement{Action: ActionFail, Error: "no answer from the server"}, event: EventFailed},
	{name: "Fail without a reason", h: func() error { return Fail(nil) },
		want: Settlement{Action: ActionFail, Error: "no reason given"}, event: EventFailed},
	{name: "Discard", h: func() error { return Discard("too old") },
		want: Settlement{Action: ActionDiscard, Error: "discarded: too old"}, event: EventCompleted},
	{name: "a wrapped directive", h: func() error { return fmt.Errorf("send: %w", Fail(errFlaky)) },
		want: Settlement{Action: ActionFail, Error: "send: no answer from the server"}, event: EventFailed},
	{name: "Snooze joined with an error", h: func() error { return errors.Join(errFlaky, Snooze(time.Minute)) },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second}, event: EventRetried, cause: "no answer"},
	{name: "Snooze with an error as its reason", h: func() error { return fmt.Errorf("%w: %w", errFlaky, Snooze(time.Minute)) },
		want: Settlement{Action: ActionSnooze, DelayMin: time.Minute, DelayMax: time.Minute}, event: EventReleased, cause: "no answer"},
	{name: "Discard wrapped with an error", h: func() error { return fmt.Errorf("%w: %w", errFlaky, Discard("old")) },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second}, event: EventRetried, cause: "no answer"},
	{name: "Discard joined with an error", h: func() error { return fmt.Errorf("send: %w", errors.Join(Discard("old"), errFlaky)) },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second}, event: EventRetried, cause: "no answer"},
	{name: "Discard joined with nil", h: func() error { return errors.Join(nil, Discard("old")) },
		want: Settlement{Action: ActionDiscard}, event: EventCompleted, cause: "old"},
	{name: "Fail joined with others", h: func() error { return fmt.Errorf("%w, %w, %w", Discard("old"), errFlaky, Fail(nil)) },
		want: Settlement{Action: ActionFail}, event: EventFailed, cause: "no answer"},
	{name: "nested directives", h: func() error { return RetryAfter(time.Second, Fail(errFlaky)) },
		want: Settlement{Action: ActionRetry, DelayMin: time.Second, DelayMax: time.Second, Error: "no answer from the server"}, event: EventRetried},
	{name: "its context's error without being cancelled", h: func() error { return context.Canceled },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Error: "context canceled"}, event: EventRetried},
	{name: "panic", h: func() error { panic("injected panic") },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Panicked: true}, event: EventRetried, cause: "the handler panicked: injected panic\nexample.com/holdfast/worker."},
	{name: "panic at the cap", h: func() error { panic("injected panic") }, before: 19,
		want: Settlement{Action: ActionFail, Panicked: true}, event: EventFailed, cause: "the handler panicked: injected panic\n"},
	{name: "panic with nil", h: func() error { panic(nil) },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Panicked: true}, event: EventRetried, cause: "the handler panicked: panic called with nil argument"},
	{name: "panic with a directive", h: func() error { panic(Discard("no")) },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Panicked: true}, event: EventRetried, cause: "the handler panicked: discarded: no"},
	{name: "panic with a long text", h: func() error { panic(strings.Repeat("ä", 5000)) },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Panicked: true}, event: EventRetried, cause: "verdict_test.go:"},
	{name: "Goexit", h: func() error { runtime.Goexit(); return nil },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Panicked: true}, event: EventRetried, cause: "the handler called runtime.Goexit\nexample.com/holdfast/worker."},
	{name: "an error that panics when it is read", h: func() error { return panickingError{} },
		want: Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Panicked: true}, event: EventRetried, cause: "nil pointer dereference"},
}

// RunAttempt and the real loop agree on every result.
func TestHandlerResults(t *testing.T) {
	for _, c := range handlerResults {
		t.Run(c.name, func(t *testing.T) {
			got := try(t.Context(), func(context.Context, *Job[string]) error { return c.h() }, "a",
				queue.Delivery{Failures: c.before}, Options{})
			tried := got
			if c.cause != "" {
				if !strings.Contains(got.Error, c.cause) || len(got.Error) > rules.MaxErrorBytes {
					t.Errorf("cause %q, want it to have %q", got.Error, c.cause)
				}
				got.Error = ""
			}
			if got.Panicked {
				var p *PanicError
				if !errors.As(got.Err, &p) || p.Stack == "" {
					t.Errorf("error %v, want a PanicError with a stack", got.Err)
				}
			}
			got.Err = nil
			want(t, "settlement", got, c.want)

			withFixture(t, func(s *fixture) { loopEquals(s, c.h, c.before, c.event, tried) })
		})
	}
}

// loopEquals runs a handler in a real worker and compares the outcome with
// that of RunAttempt.
func loopEquals(s *fixture, h func() error, before uint64, kind EventKind, tried Settlement) {
	t := s.t
	s.enqueue("a")
	for range before {
		b, err := s.store.Claim(t.Context(), "mail", queue.ClaimOptions{})
		if err != nil {
			t.Fatal(err)
		}
		must(s.store.Retry(t.Context(), b.Deliveries[0].Receipt, queue.RetryOptions{}))
	}
	calls := 0
	w := s.start(Options{}, func(_ context.Context, m *Job[string]) error {
		if calls++; calls > 1 {
			return Discard("seen")
		}
		m.OnAck(followUp("b"))
		return h()
	})
	synctest.Wait()
	if calls != 1 && (tried.DelayMax > 0 || tried.Action == ActionFail) {
		t.Errorf("%d calls at once, want one", calls)
	}
	w.wantStop()
	want(t, "follow-up enqueued", len(s.pendingFollowUps()) > 0, s.events[1].Action == ActionAck)
	e := s.events[1]
	if tried.Panicked {
		want(t, "event before", e.Kind, EventPanicked)
		e = s.events[2]
	}
	want(t, "event", e.Kind, kind)
	want(t, "action reported", e.Action, tried.Action)
	if kind == EventRetried || kind == EventReleased {
		want(t, "delay", e.Delay, tried.DelayMax) // the fixture picks the maximum
	}
	text := ""
	switch kind {
	case EventFailed:
		text = s.failed("a").Error
	case EventRetried:
		if tried.DelayMax == 0 {
			return
		}
		shown, err := s.store.Show(t.Context(), queue.Ref{Queue: "mail", ID: "a"})
		if err != nil {
			t.Fatal(err)
		}
		text = shown.Error
		want(t, "due", shown.NotBefore.Sub(s.began), tried.DelayMax)
	default:
		return
	}
	// The stacks differ only in their outer frames.
	if tried.Panicked {
		text, _, _ = strings.Cut(text, "\n")
		tried.Error, _, _ = strings.Cut(tried.Error, "\n")
	}
	want(t, "last error kept", text, tried.Error)
}

func TestInterruptedAttempts(t *testing.T) { synctest.Test(t, interruptedAttempts) }

func interruptedAttempts(t *testing.T) {
	wait := func(ctx context.Context, _ *Job[string]) error {
		<-ctx.Done()
		return fmt.Errorf("send: %w", ctx.Err())
	}
	drained, cancel := context.WithCancelCause(t.Context())
	cancel(ErrDraining)
	gone, leave := context.WithCancel(t.Context())
	leave()
	for _, c := range []struct {
		name string
		ctx  context.Context
		h    Handler[string]
		want Settlement
	}{
		{"drained", drained, wait, Settlement{Action: ActionRelease, Error: "the worker is shutting down: send: context canceled"}},
		{"drained, inside of a Fail", drained, func(ctx context.Context, m *Job[string]) error { return Fail(wait(ctx, m)) },
			Settlement{Action: ActionRelease, Error: "the worker is shutting down: send: context canceled"}},
		{"drained, the cause returned", drained, func(ctx context.Context, m *Job[string]) error { return context.Cause(ctx) },
			Settlement{Action: ActionRelease, Error: "the worker is shutting down"}},
		{"drained, another error", drained, func(context.Context, *Job[string]) error { return errFlaky },
			Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Error: "no answer from the server"}},
		{"drained, but finished", drained, succeed, Settlement{Action: ActionAck}},
		{"cancelled by the caller", gone, wait, Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Error: "send: context canceled"}},
		{"time limit", t.Context(), wait,
			Settlement{Action: ActionRetry, DelayMax: 2 * time.Second, Error: "the handler timed out: send: context deadline exceeded"}},
	} {
		got := try(c.ctx, c.h, "a", queue.Delivery{}, Options{Timeout: time.Millisecond})
		got.Err = nil
		want(t, c.name, got, c.want)
	}
}
