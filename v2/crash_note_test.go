//go:build unix

package holdfast

import (
	"context"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/queue"
)

// flowTo returns a flow of three levels whose leaves a and b are in one queue.
func flowTo(name string) queue.Flow {
	return queue.Flow{Queue: "roots", Message: small("root"), Children: []queue.Flow{
		{Queue: "parents", Message: small("parent"), Children: []queue.Flow{
			{Queue: name, Message: small("a")}, {Queue: name, Message: small("b")},
		}},
	}}
}

func everyMinute(name string) queue.Periodic {
	return queue.Periodic{Queue: name, Name: "tick", Every: time.Minute, Message: queue.Message{Payload: []byte(`"tick"`)}}
}

var (
	withEveryOption = queue.Message{
		ID: "unique", Payload: []byte(`1`), Unique: "https://example.com/1", UniqueFor: time.Minute,
		Retention: time.Minute, Priority: 7, Kind: "hook", Headers: map[string]string{"trace": "1"},
	}
	everySetting = queue.Settings{Retention: time.Minute, Concurrency: 5, Rate: 9, Per: time.Hour}
)

// withNotes gives a queue settings, a periodic message, outcomes, a unique key
// and a flow whose child b is still pending.
func withNotes(t testing.TB, s *Store, name string) {
	ctx := t.Context()
	mustDo(t, s.Configure(ctx, name, everySetting), second(s.SetPeriodic(ctx, everyMinute(name))),
		second(s.EnqueueFlow(ctx, flowTo(name))), second(s.Enqueue(ctx, name, withEveryOption)))
	for _, d := range mustClaim(t, s, name, queue.ClaimOptions{Max: 2, WithoutHolder: true}) {
		mustDo(t, s.AckWithResult(ctx, d.Receipt, []byte(`{"sent":true}`)))
	}
	again := withEveryOption
	again.Unique = "another"
	mustEnqueue(t, s, name, again)
	mustDo(t, second(s.Cancel(ctx, queue.Ref{Queue: name, ID: again.ID})))
	mustEnqueue(t, s, name, again)
}

// withFlow leaves the child a of a flow processing, and b pending.
func withFlow(t testing.TB, _ *simfs.Disk, s *Store) {
	mustDo(t, second(s.EnqueueFlow(t.Context(), flowTo("mail"))))
	mustClaim(t, s, "mail", queue.ClaimOptions{WithoutHolder: true})
}

var anHourAgo = fixedClock{instant{Wall: crashClock.at.Wall.Add(-time.Hour)}}

func changeStep(c queue.Change) crashStep {
	return func(ctx context.Context, s *Store, _ receipts) error { return second(s.Update(ctx, c)) }
}

// cancelStep is the first commit of Cancel. maintainStep does the rest.
func cancelStep(name, id string) crashStep {
	return changeStep(queue.CancelChange{Ref: queue.Ref{Queue: name, ID: id}})
}

func maintainStep(ctx context.Context, s *Store, _ receipts) error {
	return core.Maintain(ctx, backend{s})
}

func resultStep(id string) crashStep {
	return func(ctx context.Context, s *Store, r receipts) error {
		return s.AckWithResult(ctx, r[id], []byte(`[42]`))
	}
}

var noteScenarios = []crashScenario{
	{name: "outcome", steps: []crashStep{
		func(ctx context.Context, s *Store, _ receipts) error { return s.Configure(ctx, "mail", everySetting) },
		put(withEveryOption), take(queue.ClaimOptions{}), resultStep("unique"),
	}},
	{name: "run-now", setup: func(t testing.TB, _ *simfs.Disk, s *Store) {
		mustEnqueue(t, s, "mail", queue.Message{ID: "a", Payload: []byte(`1`), Delay: time.Hour})
	}, steps: []crashStep{changeStep(queue.RunNowChange{Ref: queue.Ref{Queue: "mail", ID: "a"}})}},
	{name: "flow-enqueue", index: alwaysFlush, steps: []crashStep{changeStep(queue.FlowChange{Flow: flowTo("mail")})}},
	{name: "flow-last-child", index: alwaysFlush, setup: func(t testing.TB, d *simfs.Disk, s *Store) {
		withFlow(t, d, s)
		mustDo(t, s.Ack(t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt))
	}, steps: []crashStep{resultStep("a")}},
	{name: "flow-fail", setup: withFlow, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return second(s.Fail(ctx, r["a"], queue.FailOptions{Cause: "no"}))
		},
		changeStep(queue.ReprocessChange{FailedName: "a"}),
	}},
	{name: "cancel-running", setup: withFlow, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return second(s.Update(ctx, queue.ExtendChange{Receipt: r["a"], Lease: time.Hour, Progress: []byte(`50`)}, queue.CancelChange{Ref: r["a"].Ref()}))
		},
		func(ctx context.Context, s *Store, r receipts) error {
			return s.Release(ctx, r["a"], queue.ReleaseOptions{})
		},
	}},
	{name: "flow-cancel", setup: withFlow, steps: []crashStep{cancelStep("roots", "root"), maintainStep}},
	{name: "periodic", steps: []crashStep{
		func(ctx context.Context, s *Store, _ receipts) error {
			return second(s.SetPeriodic(ctx, everyMinute("mail")))
		},
		func(ctx context.Context, s *Store, _ receipts) error { return s.DeletePeriodic(ctx, "mail", "tick") },
	}},
	{name: "tick", index: alwaysFlush, cold: true, setup: func(t testing.TB, _ *simfs.Disk, s *Store) {
		s.clock = anHourAgo
		mustDo(t, second(s.SetPeriodic(t.Context(), everyMinute("mail"))))
	}, steps: []crashStep{maintainStep}},
	{name: "sweep", index: alwaysFlush, cold: true, setup: func(t testing.TB, _ *simfs.Disk, s *Store) {
		s.clock = anHourAgo
		mustEnqueue(t, s, "mail", withEveryOption)
		mustDo(t, s.Ack(t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{WithoutHolder: true})[0].Receipt))
	}, steps: []crashStep{maintainStep}},
}
