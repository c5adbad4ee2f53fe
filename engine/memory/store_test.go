package memory

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
)

func TestStoresHaveDistinctIDs(t *testing.T) {
	if id := New(nil).ID(); id == New(nil).ID() {
		t.Errorf("two stores have the ID %q", id)
	}
}

func TestPayloadLimitOptions(t *testing.T) {
	s := New(&Options{MaxPayloadBytes: 5, MaxPayloadDepth: 1})
	for payload, want := range map[string]error{"[123]": nil, "[1234]": queue.ErrTooLarge, "[[]]": queue.ErrInvalidPayload} {
		if _, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte(payload)}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", payload, err, want)
		}
	}
}

// The conformance suite calls Recheck, so it does not depend on the timer.
func TestWaitDueWakesOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, reads := time.Now(), 0
		s := New(&Options{Now: func() time.Time { reads++; return time.Now() }})
		if _, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte("1"), Delay: time.Hour}); err != nil {
			t.Fatal(err)
		}
		reads = 0
		want := int(time.Hour/maxTimer) + 1 // it looks for a change of the clock, and no more often
		if err := s.WaitDue(t.Context()); err != nil || time.Since(start) != time.Hour || reads != want {
			t.Errorf("got %v after %s and %d clock reads, want nil after 1h and %d", err, time.Since(start), reads, want)
		}
	})
}

func TestWaiterNoticesCorrectedClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var behind atomic.Int64
		s := New(&Options{Now: func() time.Time { return time.Now().Add(-time.Duration(behind.Load())) }})
		defer s.Close()
		if _, err := s.Enqueue(t.Context(), "q", queue.Message{Payload: []byte("1"), Delay: time.Second}); err != nil {
			t.Fatal(err)
		}
		behind.Store(int64(24 * time.Hour))
		time.AfterFunc(time.Minute, func() { behind.Store(0) })
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if err := s.WaitDue(ctx, "q"); err != nil {
			t.Error(err)
		}
	})
}
