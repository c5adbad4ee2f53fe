//go:build unix

package holdfast

import (
	"context"
	"fmt"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/queue"
)

// withOverdue extends withThree with expired leases on b and c.
func withOverdue(t testing.TB, d *simfs.Disk, s *Store) {
	withThree(t, d, s)
	p := d.Process()
	o := crashOptions(p)
	early := crashClock.at
	early.Wall, early.Boot = early.Wall.Add(-time.Minute), early.Boot-time.Minute
	o.clock = fixedClock{early}
	old, err := Open(t.Context(), simDir, o)
	mustDo(t, err)
	defer p.Kill()
	defer old.Close()
	for _, id := range []string{"b", "c"} {
		mustDo(t, second(old.Load(t.Context(), "mail", id, queue.LoadOptions{Lease: time.Second, Label: "gone"})))
	}
}

// withReaped is withOverdue after b was reaped.
func withReaped(t testing.TB, d *simfs.Disk, s *Store) {
	withOverdue(t, d, s)
	mustDo(t, second(s.Reap(t.Context(), queue.ReapOptions{Limit: 1})))
}

// withKeys is a store with messages of two keys and one without.
func withKeys(t testing.TB, _ *simfs.Disk, s *Store) {
	var ms []queue.Message
	for _, m := range []struct{ id, key string }{{"a1", "a"}, {"a2", "a"}, {"free", ""}, {"b1", "b"}} {
		ms = append(ms, queue.Message{ID: m.id, Key: m.key, Payload: []byte(`"` + m.id + `"`)})
	}
	mustDo(t, second(s.EnqueueBatch(t.Context(), "mail", ms)))
}

// settle returns a step that calls f with the receipt of message id.
func settle(id string, f func(ctx context.Context, s *Store, r queue.Receipt) error) crashStep {
	return func(ctx context.Context, s *Store, r receipts) error { return f(ctx, s, r[id]) }
}

var returnScenarios = []crashScenario{
	{name: "retry", setup: withClaims, steps: []crashStep{
		settle("a", func(ctx context.Context, s *Store, r queue.Receipt) error {
			return second(s.Retry(ctx, r, queue.RetryOptions{Delay: time.Minute, Cause: "not yet"}))
		}),
		settle("b", func(ctx context.Context, s *Store, r queue.Receipt) error {
			return second(s.Retry(ctx, r, queue.RetryOptions{MaxFailures: 1, Cause: "never"}))
		}),
	}},
	{name: "release-delay", setup: withClaims, steps: []crashStep{
		settle("a", func(ctx context.Context, s *Store, r queue.Receipt) error {
			return s.Release(ctx, r, queue.ReleaseOptions{Delay: time.Hour})
		}),
	}},
	{name: "extend", setup: withClaims, steps: []crashStep{
		settle("a", func(ctx context.Context, s *Store, r queue.Receipt) error {
			return second(s.Extend(ctx, r, time.Hour))
		}),
	}},
	{name: "reap", setup: withOverdue, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			got, err := s.Reap(ctx, queue.ReapOptions{Limit: 1})
			if err == nil && len(got) != 1 {
				return fmt.Errorf("reaped %v", got)
			}
			return err
		},
		func(ctx context.Context, s *Store, r receipts) error {
			return second(s.Reap(ctx, queue.ReapOptions{MaxExpiries: 1}))
		},
	}},
	{name: "reap-named", setup: withClaims, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			receipt := r["c"]
			return second(s.Reap(ctx, queue.ReapOptions{Receipt: &receipt}))
		},
	}},
	{name: "extend-reaped", setup: withReaped, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			shown, err := s.Show(ctx, "mail", "b")
			if err != nil {
				return err
			}
			_, err = s.Extend(ctx, queue.Receipt{
				Store: s.ID(), Queue: "mail", ID: "b", Generation: shown[0].Generation, Attempt: shown[0].Attempts,
			}, time.Hour)
			return err
		},
	}},
	{name: "reprocess", setup: withFailed, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return s.Reprocess(ctx, "a", queue.ReprocessOptions{})
		},
	}},
	{name: "pause", setup: withThree, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error { return s.Pause(ctx, "mail") },
		func(ctx context.Context, s *Store, r receipts) error { return s.Resume(ctx, "mail") },
	}},
	{name: "failed-namespace", setup: withClaims, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return s.SetFailedNamespace(ctx, "mail", otherNamespace)
		},
		settle("b", func(ctx context.Context, s *Store, r queue.Receipt) error {
			return second(s.Fail(ctx, r, queue.FailOptions{Cause: "no"}))
		}),
	}},
	{name: "claim-fair", setup: withKeys, steps: []crashStep{
		take(queue.ClaimOptions{Fair: true}),
		take(queue.ClaimOptions{Fair: true, Max: 3}),
	}},
	{name: "update", setup: withClaims, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			_, err := s.Update(ctx,
				queue.AckChange{Receipt: r["a"]},
				queue.RetryChange{Receipt: r["b"], Options: queue.RetryOptions{Cause: "again"}},
				queue.ExtendChange{Receipt: r["c"], Lease: time.Hour},
				queue.EnqueueChange{Queue: "next", Message: small("follow-up")},
				queue.ClaimChange{Queue: "next", Options: queue.ClaimOptions{Label: "same commit"}},
				queue.CursorChange{Queue: "next", Cursor: "offset 42"},
			)
			return err
		},
	}},
}
