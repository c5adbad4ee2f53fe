package worker

import (
	"context"
	"errors"
	"testing"
	"time"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// Collection is opt-in, does not delay renewals, never overlaps and ends with Run.
func TestCollects(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("long")
		handled, collected := make(chan struct{}), make(chan struct{})
		store := &collectingStore{s.tap, func(ctx context.Context) error {
			s.note("begin")
			select {
			case <-collected:
				s.note("end")
				return errors.New("retried after the interval")
			case <-ctx.Done():
				s.note("cut off")
				return ctx.Err()
			}
		}}
		h := func(ctx context.Context, _ *Job[string]) error {
			select {
			case <-handled:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		w := s.startOn(store, s.options(Options{CollectEvery: time.Hour}), h)
		s.pass(time.Second)
		want(t, "at the start", s.noted(), []string{"begin"})
		s.pass(3 * time.Hour)
		want(t, "during a collection", s.noted(), []string{"begin"})
		want(t, "leases lost", s.seen(EventLost), []string(nil))
		close(handled)
		s.pass(time.Second)
		want(t, "acked during a collection", s.seen(EventCompleted), []string{"completed long"})
		collected <- struct{}{}
		s.pass(53 * time.Minute)
		want(t, "within the interval", s.noted(), []string{"begin", "end"})
		s.pass(14 * time.Minute)
		want(t, "an hour after its end", s.noted(), []string{"begin", "end", "begin"})
		w.wantStop()
		want(t, "after the drain", s.noted(), []string{"begin", "end", "begin", "cut off"})
	})
}

func TestCollectorReportsOnlyARepeatedPostponement(t *testing.T) {
	withFixture(t, func(s *fixture) {
		store := &collectingStore{s.tap, func(context.Context) error { return filestore.ErrDeferred }}
		stop := StartCollector(context.Background(), store, time.Hour, func(int64, error) { s.note("reported") })
		defer stop()
		s.pass(time.Second)
		want(t, "after one collection", s.noted(), []string(nil))
		s.pass(70 * time.Minute)
		want(t, "after two", s.noted(), []string{"reported"})
	})
}

type collectingStore struct {
	queue.Store
	collect func(context.Context) error
}

func (c *collectingStore) CollectGarbage(ctx context.Context) (int64, error) {
	return 0, c.collect(ctx)
}
