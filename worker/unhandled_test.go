package worker

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
)

func unknown(context.Context, *Job[string]) error { return ErrUnknownKind }

func TestUnknownKindPrecedence(t *testing.T) {
	for _, c := range []struct {
		err  error
		want Action
	}{
		{fmt.Errorf("middleware: %w", ErrUnknownKind), ActionUnhandled},
		{Fail(ErrUnknownKind), ActionFail},
		{RetryAfter(time.Second, ErrUnknownKind), ActionRetry},
		{errors.Join(ErrUnknownKind, errDisk), ActionRetry},
		{errors.Join(Discard("x"), Snooze(0), ErrUnknownKind), ActionUnhandled},
	} {
		want(t, c.err.Error(), ActionFor(t.Context(), c.err), c.want)
	}
}

func TestUnknownKindDelay(t *testing.T) {
	for attempt, most := range map[uint64]time.Duration{4: time.Second, 6: 4 * time.Second, 1000: 10 * time.Minute} {
		d := queue.Delivery{Receipt: queue.Receipt{Attempt: attempt}, Failures: 2, Expiries: 1}
		got := try(t.Context(), unknown, "", d, Options{Retry: RetryPolicy{MaxFailures: 1}})
		want(t, "result", []any{got.Action, got.DelayMin, got.DelayMax}, []any{ActionUnhandled, most / 2, most})
	}
}

func TestWorkerThatKnowsTheKindClaimsFirst(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("first")
		old := s.start(Options{}, unknown)
		synctest.Wait()
		current := s.startOn(&tap{Store: s.store, before: func(string) error {
			time.Sleep(50 * time.Millisecond)
			return nil
		}}, s.options(Options{}), succeed)
		for i := range 10 {
			s.pass(time.Minute)
			s.enqueue(fmt.Sprint(i))
		}
		s.pass(time.Minute)
		old.wantStop()
		current.wantStop()
		s.wantCounters("claimed 12, completed 11, released 1")
	})
}

func TestKindsThatNobodyHandles(t *testing.T) {
	for _, c := range []struct{ kinds, linesPerHour int }{{2, 2}, {300, maxUnknownKinds}} {
		withFixture(t, func(s *fixture) {
			const messages = 300
			for i := range messages {
				must(s.store.Enqueue(t.Context(), "mail", queue.Message{Kind: fmt.Sprint(i % c.kinds), Payload: []byte(`""`)}))
			}
			o := s.options(Options{Concurrency: 50})
			log := s.logTo(&o)
			w := s.startOn(s.tap, o, unknown)
			s.pass(110 * time.Minute)
			w.wantStop()
			want(t, "warnings", log.count("no handler"), 2*c.linesPerHour)
			// Ten releases reach the longest delay, which takes 17 minutes.
			s.wantCounters(fmt.Sprintf("claimed %d, released %[1]d", 20*messages))
		})
	}
}
