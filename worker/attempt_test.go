package worker

import (
	"context"
	"encoding/json"
	"errors"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
)

// A panic or Goexit counts as one failure and frees the slot.
func TestHandlersThatDoNotReturn(t *testing.T) {
	for _, c := range []struct {
		name  string
		h     func()
		cause string
	}{
		{"panic", func() { panic(errors.New("injected panic")) }, "the handler panicked: injected panic\n"},
		{"nil panic", func() { panic(nil) }, "the handler panicked: panic called with nil argument"},
		{"Goexit", runtime.Goexit, "the handler called runtime.Goexit\n"},
		{"Goexit while panicking", func() { defer runtime.Goexit(); panic("x") }, "the handler called runtime.Goexit\n"},
		{"panic with a value that panics when it is read", func() { panic(panickingError{}) }, "the handler panicked: %!v(PANIC="},
		{"panic while panicking", func() { defer func() { panic("second") }(); panic("first") }, "the handler panicked: second"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("bad", "good")
				calls := 0
				w := s.start(Options{Retry: RetryPolicy{MaxFailures: 3}}, func(_ context.Context, m *Job[string]) error {
					if m.Value == "bad" {
						calls++
						c.h()
					}
					return nil
				})
				synctest.Wait()
				want(t, "initial events", s.seen(), []string{"panicked bad", "retried bad", "completed good"})
				s.pass(time.Minute)
				w.wantStop()
				want(t, "calls", calls, 3)
				e := s.failed("bad")
				if !strings.HasPrefix(e.Error, c.cause) || !strings.Contains(e.Error, "attempt_test.go:") {
					t.Errorf("last error %q, want %q and a stack trace", e.Error, c.cause)
				}
				s.wantCounters("claimed 4, completed 1, retried 2, failed 1")
			})
		})
	}
}

// The slot is freed even if formatting the panic value calls Goexit.
func TestPanicWithValueThatCannotBeRead(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("bad", "good")
		w := s.start(Options{}, func(_ context.Context, m *Job[string]) error {
			if m.Value == "bad" {
				panic(goexitError{})
			}
			return nil
		})
		synctest.Wait()
		w.wantStop()
		want(t, "events", s.seen(), []string{"panicked bad", "retried bad", "completed good", "draining"})
	})
}

type goexitError struct{}

func (goexitError) Error() string { runtime.Goexit(); return "" }

// A panic while the lease is being extended.
func TestPanicDuringRenewal(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		boom, disk := make(chan struct{}), make(chan struct{})
		s.tap.before = func(call string) error {
			if call == "extend a" {
				close(boom)
				<-disk
			}
			return nil
		}
		calls := 0
		w := s.start(Options{Retry: RetryPolicy{Base: time.Hour}}, func(context.Context, *Job[string]) error {
			if calls++; calls == 1 {
				<-boom
				panic("boom")
			}
			return nil
		})
		s.pass(queue.DefaultLease / 3)
		want(t, "events while the store is busy", s.seen(), []string{"panicked a"})
		close(disk)
		synctest.Wait()
		want(t, "events", s.seen(), []string{"panicked a", "retried a"})
		s.tap.heal()
		s.pass(2 * time.Hour)
		want(t, "final events", s.seen(EventCompleted, EventLost), []string{"completed a"})
		w.wantStop()
		s.wantCounters("claimed 2, completed 1, retried 1")
	})
}

func TestPayloadThatDoesNotDecode(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("good")
		odd := `{"n": 9007199254740993}`
		must(s.store.Enqueue(t.Context(), "mail", queue.Message{ID: "odd", Payload: []byte(odd)}))
		s.enqueue("good-2")
		called := 0
		w := s.start(Options{}, func(context.Context, *Job[string]) error { called++; return nil })
		synctest.Wait()
		w.wantStop()
		want(t, "handler calls", called, 2)
		want(t, "events", s.seen(), []string{"completed good", "failed odd", "completed good-2", "draining"})
		e := s.failed("odd")
		want(t, "payload kept", string(e.Payload), odd)
		fault := s.event(EventFailed).Err
		if !errors.Is(fault, queue.ErrInvalidPayload) {
			t.Fatalf("event's error %v, want ErrInvalidPayload", fault)
		}
		want(t, "cause", e.Error, fault.Error())
	})
}

type panickingValue struct{}

func (*panickingValue) UnmarshalJSON([]byte) error { panic("cannot read") }

func TestDecoderThatPanics(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		w := s.run(func(ctx context.Context) error {
			return Run(ctx, queue.New[panickingValue](s.tap, "mail"), func(context.Context, *Job[panickingValue]) error { return nil }, s.options(Options{}))
		})
		synctest.Wait()
		w.wantStop()
		want(t, "events", s.seen(), []string{"panicked a", "retried a", "draining"})
	})
}

func TestRawPayloadIsUnchanged(t *testing.T) {
	withFixture(t, func(s *fixture) {
		raw := `{ "b":9007199254740993, "a":1.0, "z":-0, "e":1e400, "s":"<a&b>` + "\u2028" + `" }`
		must(s.store.Enqueue(t.Context(), "mail", queue.Message{ID: "a", Payload: []byte(raw)}))
		var got string
		w := s.run(func(ctx context.Context) error {
			return Run(ctx, queue.New[json.RawMessage](s.tap, "mail"), func(_ context.Context, m *Job[json.RawMessage]) error {
				got = string(m.Value)
				return Fail(errFlaky)
			}, s.options(Options{}))
		})
		synctest.Wait()
		w.wantStop()
		want(t, "value", got, raw)
		want(t, "payload of the failed message", string(s.failed("a").Payload), raw)
	})
}
