package worker

import (
	"context"
	"log/slog"
	"runtime"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// stubStore delivers a fixed number of messages and accepts every settlement.
type stubStore struct {
	queue.Store
	left int
}

func (*stubStore) ID() string { return "stub" }

func (s *stubStore) Reap(context.Context, queue.ReapOptions) ([]queue.Returned, error) {
	return nil, nil
}

func (s *stubStore) FirePeriodic(context.Context) (time.Duration, error) { return 0, nil }

func (s *stubStore) WaitDue(ctx context.Context, _ ...string) error {
	<-ctx.Done()
	return ctx.Err()
}

func (s *stubStore) Update(_ context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	outs := make([]queue.Applied, len(changes))
	for i, c := range changes {
		if c, ok := c.(queue.ClaimChange); ok {
			ds := make([]queue.Delivery, min(c.Options.Max, s.left))
			for i := range ds {
				s.left--
				ds[i] = queue.Delivery{Receipt: queue.Receipt{Queue: c.Queue, ID: "m", Attempt: 1}, Payload: []byte("1")}
			}
			outs[i].Claimed.Deliveries = ds
		}
	}
	return outs, nil
}

// The count includes the handler and decoding, but not a real store.
func TestAllocationsForEachMessage(t *testing.T) {
	const messages = 6400
	for _, c := range []struct {
		slots, most int
	}{{1, 39}, {64, 32}} {
		ctx, cancel := context.WithCancel(t.Context())
		acked := 0
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := Run(ctx, queue.New[int](&stubStore{left: messages}, "mail"), func(context.Context, *Job[int]) error { return nil }, Options{
			Concurrency: c.slots,
			Logger:      slog.New(slog.DiscardHandler),
			Observe: func(e Event) {
				if e.Kind == EventCompleted {
					if acked++; acked == messages {
						cancel()
					}
				}
			},
		})
		runtime.ReadMemStats(&after)
		cancel()
		each := (after.Mallocs - before.Mallocs) / messages
		if t.Logf("%d slots: %d allocations for each message", c.slots, each); err != nil || each > uint64(c.most) {
			t.Errorf("%d slots: %d allocations for each message, want %d at most; %v", c.slots, each, c.most, err)
		}
	}
}
