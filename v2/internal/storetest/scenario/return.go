//go:build unix

package scenario

import (
	"context"
	"fmt"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

// withOverdue extends WithThree with expired leases on b and c.
func withOverdue(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
	storetest.WithThree(t, d, s)
	p := d.Process()
	o := storetest.SimOptions(p)
	early := storetest.SimClock.At
	early.Wall, early.Boot = early.Wall.Add(-time.Minute), early.Boot-time.Minute
	storetest.Seams(o).Clock = storetest.FixedClock{At: early}
	old, err := holdfast.Open(t.Context(), storetest.SimDir, o)
	storetest.Must(t, err)
	defer p.Kill()
	defer old.Close()
	for _, id := range []string{"b", "c"} {
		storetest.Must(t, storetest.Second(old.Load(t.Context(), "mail", id, queue.LoadOptions{Lease: time.Second, Label: "gone"})))
	}
}

// withReaped is withOverdue after b was reaped.
func withReaped(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
	withOverdue(t, d, s)
	storetest.Must(t, storetest.Second(s.Reap(t.Context(), queue.ReapOptions{Limit: 1})))
}

// withGroups has two groups under limits, and a message without one.
func withGroups(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
	storetest.Must(t, s.Configure(t.Context(), "mail", queue.ConfigureOptions{GroupConcurrency: new(1), GroupRate: &queue.Rate{Count: 1, Per: time.Hour}}))
	ms := storetest.Smalls(4)
	for i, group := range []string{"a", "a", "", "b"} {
		ms[i].Group = group
	}
	storetest.Must(t, storetest.Second(s.EnqueueBatch(t.Context(), "mail", ms)))
}

// settle returns a step that calls f with the receipt of message id.
func settle(id string, f func(ctx context.Context, s *holdfast.Store, r queue.Receipt) error) Step {
	return func(ctx context.Context, s *holdfast.Store, r Receipts) error { return f(ctx, s, r[id]) }
}

var returnScenarios = []Scenario{
	{Name: "retry", Setup: storetest.WithClaims, Steps: []Step{
		settle("a", func(ctx context.Context, s *holdfast.Store, r queue.Receipt) error {
			return storetest.Second(s.Retry(ctx, r, queue.RetryOptions{Delay: time.Minute, Error: "not yet"}))
		}),
		settle("b", func(ctx context.Context, s *holdfast.Store, r queue.Receipt) error {
			return storetest.Second(s.Retry(ctx, r, queue.RetryOptions{MaxFailures: 1, Error: "never"}))
		}),
	}},
	{Name: "release-delay", Setup: storetest.WithClaims, Steps: []Step{
		settle("a", func(ctx context.Context, s *holdfast.Store, r queue.Receipt) error {
			return s.Release(ctx, r, queue.ReleaseOptions{Delay: time.Hour})
		}),
	}},
	{Name: "extend", Setup: storetest.WithClaims, Steps: []Step{
		settle("a", func(ctx context.Context, s *holdfast.Store, r queue.Receipt) error {
			return storetest.Second(s.Extend(ctx, r, time.Hour))
		}),
	}},
	{Name: "reap", Setup: withOverdue, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			got, err := s.Reap(ctx, queue.ReapOptions{Limit: 1})
			if err == nil && len(got) != 1 {
				return fmt.Errorf("reaped %v", got)
			}
			return err
		},
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return storetest.Second(s.Reap(ctx, queue.ReapOptions{MaxExpiries: 1}))
		},
	}},
	{Name: "reap-named", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			receipt := r["c"]
			return storetest.Second(s.Reap(ctx, queue.ReapOptions{Receipt: &receipt}))
		},
	}},
	{Name: "extend-reaped", Setup: withReaped, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			shown, err := s.Show(ctx, queue.Ref{Queue: "mail", ID: "b"})
			if err != nil {
				return err
			}
			_, err = s.Extend(ctx, queue.Receipt{
				Store: s.ID(), Queue: "mail", ID: "b", Generation: shown.Generation, Attempt: shown.Attempts,
			}, time.Hour)
			return err
		},
	}},
	{Name: "reprocess", Setup: withFailed, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return s.Reprocess(ctx, queue.Ref{Queue: "mail", ID: "a"})
		},
	}},
	{Name: "pause", Setup: storetest.WithThree, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return s.Pause(ctx, "mail", queue.PauseOptions{})
		},
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return s.Resume(ctx, "mail", queue.ResumeOptions{})
		},
	}},
	{Name: "failed-namespace", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return s.Configure(ctx, "mail", queue.ConfigureOptions{FailedNamespace: new(storetest.OtherNamespace)})
		},
		settle("b", func(ctx context.Context, s *holdfast.Store, r queue.Receipt) error {
			return storetest.Second(s.Fail(ctx, r, queue.FailOptions{Error: "no"}))
		}),
	}},
	{Name: "groups", Setup: withGroups, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, _ Receipts) error {
			return s.Pause(ctx, "mail", queue.PauseOptions{Group: "b", For: time.Hour})
		},
		take(queue.ClaimOptions{Max: 3}),
		func(ctx context.Context, s *holdfast.Store, _ Receipts) error {
			return s.Configure(ctx, "mail", queue.ConfigureOptions{GroupConcurrency: new(2)})
		},
	}},
	{Name: "update", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			_, err := s.Update(ctx,
				queue.AckChange{Receipt: r["a"]},
				queue.RetryChange{Receipt: r["b"], Options: queue.RetryOptions{Error: "again"}},
				queue.ExtendChange{Receipt: r["c"], Lease: time.Hour},
				queue.EnqueueChange{Queue: "next", Message: storetest.Small("follow-up")},
				queue.ClaimChange{Queue: "next", Options: queue.ClaimOptions{Label: "same commit"}},
				queue.CursorChange{Queue: "next", Cursor: "offset 42"},
			)
			return err
		},
	}},
}
