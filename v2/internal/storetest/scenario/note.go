//go:build unix

package scenario

import (
	"context"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

var anHourAgo = storetest.FixedClock{At: core.Instant{Wall: storetest.SimClock.At.Wall.Add(-time.Hour)}}

func changeStep(c queue.Change) Step {
	return func(ctx context.Context, s *holdfast.Store, _ Receipts) error {
		return storetest.Second(s.Update(ctx, c))
	}
}

// cancelStep is the first commit of Cancel. maintainStep does the rest.
func cancelStep(name, id string) Step {
	return changeStep(queue.CancelChange{Ref: queue.Ref{Queue: name, ID: id}})
}

func maintainStep(ctx context.Context, s *holdfast.Store, _ Receipts) error {
	return core.Maintain(ctx, storetest.Inside(s).Backend)
}

func resultStep(id string) Step {
	return func(ctx context.Context, s *holdfast.Store, r Receipts) error {
		return storetest.Second(s.Update(ctx, queue.AckChange{Receipt: r[id], Result: []byte(`[42]`)}))
	}
}

var noteScenarios = []Scenario{
	{Name: "outcome", Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, _ Receipts) error {
			return s.Configure(ctx, "mail", storetest.EverySetting)
		},
		put(storetest.WithEveryOption), take(queue.ClaimOptions{}), resultStep("unique"),
	}},
	{Name: "history", Index: storetest.AlwaysFlush, Steps: []Step{
		put(queue.Message{ID: "a", Payload: []byte(`1`), Retention: time.Hour}), take(queue.ClaimOptions{}),
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return storetest.Second(s.Retry(ctx, r["a"], queue.RetryOptions{Error: "501"}))
		},
		cancelStep("mail", "a"), changeStep(queue.ForgetChange{Ref: queue.Ref{Queue: "mail", ID: "a"}}),
	}},
	{Name: "run-now", Setup: func(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
		storetest.MustEnqueue(t, s, "mail", queue.Message{ID: "a", Payload: []byte(`1`), Delay: time.Hour})
	}, Steps: []Step{changeStep(queue.RunNowChange{Ref: queue.Ref{Queue: "mail", ID: "a"}})}},
	{Name: "flow-enqueue", Index: storetest.AlwaysFlush, Steps: []Step{changeStep(storetest.FlowTo("mail"))}},
	{Name: "flow-last-child", Index: storetest.AlwaysFlush, Setup: func(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
		storetest.WithFlow(t, d, s)
		storetest.Must(t, s.Ack(t.Context(), storetest.MustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt))
	}, Steps: []Step{resultStep("a")}},
	{Name: "flow-fail", Setup: storetest.WithFlow, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return storetest.Second(s.Fail(ctx, r["a"], queue.FailOptions{Error: "no"}))
		},
		changeStep(queue.ReprocessChange{Ref: queue.Ref{Queue: "mail", ID: "a"}}),
	}},
	{Name: "cancel-running", Setup: storetest.WithFlow, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return storetest.Second(s.Update(ctx, queue.ExtendChange{Receipt: r["a"], Lease: time.Hour, Progress: []byte(`50`)}, queue.CancelChange{Ref: r["a"].Ref()}))
		},
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return s.Release(ctx, r["a"], queue.ReleaseOptions{})
		},
	}},
	{Name: "flow-cancel", Setup: storetest.WithFlow, Steps: []Step{cancelStep("roots", "root"), maintainStep}},
	{Name: "periodic", Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, _ Receipts) error {
			return storetest.Second(s.SetPeriodic(ctx, storetest.EveryMinute("mail")))
		},
		func(ctx context.Context, s *holdfast.Store, _ Receipts) error {
			return storetest.Second(s.RunPeriodic(ctx, "mail", "tick"))
		},
		func(ctx context.Context, s *holdfast.Store, _ Receipts) error {
			return s.DeletePeriodic(ctx, "mail", "tick")
		},
	}},
	{Name: "tick", Index: storetest.AlwaysFlush, Cold: true, Setup: func(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
		storetest.Inside(s).Options.Clock = anHourAgo
		storetest.Must(t, storetest.Second(s.SetPeriodic(t.Context(), storetest.EveryMinute("mail"))))
	}, Steps: []Step{maintainStep}},
	{Name: "release-and-pause", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			pause := queue.PauseChange{Queue: "mail", Options: queue.PauseOptions{For: time.Minute}}
			return storetest.Second(s.Update(ctx, queue.ReleaseChange{Receipt: r["b"]}, pause))
		},
	}},
	// The enqueue ends a late child and fails its parent. It fits under the cap
	// only because of that.
	{Name: "expire", Index: storetest.AlwaysFlush, Cold: true, Setup: func(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
		storetest.Inside(s).Options.Clock = anHourAgo
		f := queue.Flow{Queue: "roots", Message: storetest.Small("root"), Children: []queue.Flow{{Queue: "mail", Message: storetest.Small("a")}}}
		f.Children[0].Message.TTL = time.Minute
		storetest.Must(t, storetest.Second(s.Update(t.Context(), f)))
		storetest.Must(t, s.Configure(t.Context(), "mail", queue.ConfigureOptions{MaxPending: new(1)}))
	}, Steps: []Step{put(storetest.Small("b"))}},
	{Name: "sweep", Index: storetest.AlwaysFlush, Cold: true, Setup: func(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
		storetest.Inside(s).Options.Clock = anHourAgo
		storetest.MustEnqueue(t, s, "mail", storetest.WithEveryOption)
		storetest.Must(t, s.Ack(t.Context(), storetest.MustClaim(t, s, "mail", queue.ClaimOptions{WithoutHolder: true})[0].Receipt))
	}, Steps: []Step{maintainStep}},
}
