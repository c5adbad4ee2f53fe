package worker

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// A limitedStore refuses an Update whose payloads and claimed messages together
// exceed a limit.
type limitedStore struct {
	queue.Store
	limit   int
	refusal func(index int) error
	refused int
}

func (s *limitedStore) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	size := 0
	for i, c := range changes {
		switch c := c.(type) {
		case queue.EnqueueChange:
			size += len(c.Message.Payload)
		case queue.ClaimChange:
			size += c.Options.Max
		}
		if size > s.limit {
			s.refused++
			return nil, s.refusal(i)
		}
	}
	return s.Store.Update(ctx, changes...)
}

func sizedFollowUp(size int) queue.Change {
	return queue.EnqueueChange{Queue: "next", Message: queue.Message{Payload: []byte(`"` + strings.Repeat("x", size-2) + `"`)}}
}

func tooLarge(int) error { return queue.ErrTooLarge }

// Only the message that is refused in a commit of its own is affected.
func TestOversizedBatchIsSplit(t *testing.T) {
	for _, c := range []struct {
		name    string
		refusal func(int) error
		huge    string
	}{
		{"too large", tooLarge, "retried huge"},
		{"too large at an index", func(i int) error { return &queue.UpdateError{Index: i, Err: queue.ErrTooLarge} }, "retried huge"},
		{"too large at an ack", func(int) error { return &queue.UpdateError{Err: queue.ErrTooLarge} }, "retried huge"},
		{"full", func(int) error { return queue.ErrFull }, "store failed huge"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.tap.Store = &limitedStore{Store: s.store, limit: 100, refusal: c.refusal}
				w, commit := ackTogether(s, Options{}, []string{"a", "b", "huge", "c"}, func(m *Job[string]) error {
					if m.ID == "huge" {
						return onAck(m, sizedFollowUp(101))
					}
					return onAck(m, sizedFollowUp(100))
				})
				commit()
				s.pass(time.Millisecond)
				want(t, "completed", s.status("mail").Counters.Completed, 4)
				want(t, "events", s.seen(EventRetried, EventStoreFailed, EventLost), []string{c.huge})
				w.wantStop()
			})
		})
	}
}

// Large follow-ups need no refusal, and keep their leases while they wait.
func TestBatchIsBoundedByBytes(t *testing.T) {
	withFixture(t, func(s *fixture) {
		store := &limitedStore{Store: s.store, limit: maxBatchBytes, refusal: tooLarge}
		s.tap.Store = store
		big := sizedFollowUp(maxBatchBytes/2 + 1)
		w, commit := ackTogether(s, Options{Lease: 3 * time.Second, ReapEvery: time.Second}, strings.Fields("a b c d e f g"), func(m *Job[string]) error {
			return onAck(m, big)
		})
		s.tap.mu.Lock()
		s.tap.before = func(call string) error {
			if strings.HasPrefix(call, "ack") {
				time.Sleep(900 * time.Millisecond)
			}
			return nil
		}
		s.tap.mu.Unlock()
		commit()
		s.pass(time.Minute)
		w.wantStop()
		want(t, "refusals", store.refused, 0)
		s.wantCounters("claimed 8, completed 8")
	})
}

func TestOversizedClaimIsReduced(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.tap.Store = &limitedStore{Store: s.store, limit: 3, refusal: tooLarge}
		for i := range 20 {
			s.enqueue(fmt.Sprint(i))
		}
		w := s.start(Options{Concurrency: 20}, workFor(time.Second))
		s.pass(time.Second)
		s.wantCounters("claimed 20, completed 20")
		w.wantStop()
	})
}

// A store may deliver fewer messages than are ready, to limit its reply.
func TestShortClaimsFillAllSlots(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.tap.Store = shortClaimStore{s.store}
		for i := range 20 {
			s.enqueue(fmt.Sprint(i))
		}
		w := s.start(Options{Concurrency: 20}, workFor(time.Second))
		s.pass(time.Second)
		s.wantCounters("claimed 20, completed 20")
		w.wantStop()
	})
}

type shortClaimStore struct{ queue.Store }

func (s shortClaimStore) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	for i, c := range changes {
		if c, ok := c.(queue.ClaimChange); ok {
			c.Options.MaxBytes = 1
			changes[i] = c
		}
	}
	return s.Store.Update(ctx, changes...)
}
