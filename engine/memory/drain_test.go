package memory_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// After any history, workers can finish every message, and nothing stays behind.
func TestDrain(t *testing.T) {
	seed, runs := testrun.Seed(t)&^1, testrun.Size(1, 3)
	if testrun.Exhaustive() {
		runs = 200
	}
	for range runs {
		if err := checkDrain(t.Context(), seed, func(s queue.Store) queue.Store { return s }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		seed += 2 // odd seeds make backlogs, which are slow to check at every step
	}
}

func checkDrain(ctx context.Context, seed uint64, wrap func(queue.Store) queue.Store) error {
	clock := history.NewClock()
	store := memory.New(&memory.Options{Now: clock.Now})
	s := &limitChecker{Store: wrap(store), clock: clock, claims: map[string][]time.Time{}}
	check := func(call string) {
		if err := store.Check(ctx); err != nil {
			s.errorf("after %.500s: %w", call, err)
		}
	}
	enginetest.Play(ctx, s, clock, seed, check)

	queues := func() map[string]queue.QueueStatus { return must(s.Status(ctx, queue.StatusOptions{})).Queues }
	for name := range queues() {
		must(0, s.Resume(ctx, name, queue.ResumeOptions{}))
		for _, g := range must(s.ListGroups(ctx, name, queue.ListGroupsOptions{Limit: rules.MaxClaim})).Groups {
			must(0, s.Resume(ctx, name, queue.ResumeOptions{Group: g.Name}))
		}
		for _, p := range must(s.ListPeriodic(ctx, name)) {
			must(0, s.DeletePeriodic(ctx, name, p.Name))
		}
		for _, e := range must(s.List(ctx, name, queue.ListOptions{State: queue.Live, Limit: rules.MaxClaim})).Entries {
			switch {
			case e.State == queue.Processing && e.Deadline.IsZero():
				must(s.Reap(ctx, queue.ReapOptions{Receipt: &e.Receipt}))
			case e.NotBefore.Year() == 9999:
				_, _ = s.Update(ctx, queue.RunNowChange{Ref: queue.Ref{Queue: name, ID: e.ID}}) // the reap of a child may have ended it
			}
		}
	}
	reap := func() {
		clock.Advance(rules.DefaultUniqueFor)
		must(s.Reap(ctx, queue.ReapOptions{}))
		check("draining")
	}
	for busy := true; busy; {
		busy = false
		reap()
		for name := range queues() {
			for _, d := range must(s.Claim(ctx, name, queue.ClaimOptions{Max: 100})).Deliveries {
				busy = must(true, s.Ack(ctx, d.Receipt))
			}
		}
	}
	for name, status := range queues() {
		if !status.Complete() {
			s.errorf("queue %s is stuck: %+v", name, status)
		}
	}
	for _, e := range must(s.List(ctx, "", queue.ListOptions{State: queue.Failed, Limit: rules.MaxClaim})).Entries {
		must(0, s.Purge(ctx, e.Ref()))
	}
	reap()
	// Only a key with queue.UniqueForever is still held.
	for name := range queues() {
		for _, key := range enginetest.UniqueKeys {
			if _, err := s.Update(ctx, queue.FreeUniqueChange{Queue: name, Unique: key}); !errors.Is(err, queue.ErrNotFound) {
				must(0, err)
			}
		}
	}
	for _, key := range store.Keys() {
		if key != "fence" && key != "created" && !strings.HasPrefix(key, "queue ") {
			s.errorf("record %q is left", key)
		}
	}
	return s.err
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// limitChecker compares the results of Claim with the queue's limits.
type limitChecker struct {
	queue.Store
	clock  *history.Clock
	claims map[string][]time.Time // since the queue was last configured
	err    error
}

func (s *limitChecker) errorf(format string, args ...any) {
	s.err = cmp.Or(s.err, fmt.Errorf(format, args...))
}

func (s *limitChecker) Configure(ctx context.Context, name string, o queue.ConfigureOptions) error {
	delete(s.claims, name)
	return s.Store.Configure(ctx, name, o)
}

func (s *limitChecker) Claim(ctx context.Context, name string, o queue.ClaimOptions) (queue.Claimed, error) {
	out, err := s.Store.Claim(ctx, name, o)
	q, now := must(s.Status(ctx, queue.StatusOptions{})).Queues[name], s.clock.Now()
	for range out.Deliveries {
		s.claims[name] = slices.DeleteFunc(append(s.claims[name], now), func(at time.Time) bool { return now.Sub(at) >= q.Settings.Rate.Per })
		if len(s.claims[name]) > q.Settings.Rate.Count {
			s.errorf("rate exceeded: %+v", q)
		}
		if limit := q.Settings.Concurrency; limit > 0 && int(q.Processing) > limit {
			s.errorf("concurrency exceeded: %+v", q)
		}
	}
	return out, err
}

// misconfigured claims and acks with other settings than it reports.
type misconfigured struct {
	queue.Store
	edit func(*queue.Settings)
}

func (s misconfigured) Claim(ctx context.Context, name string, o queue.ClaimOptions) (queue.Claimed, error) {
	defer s.swap(ctx, name)()
	return s.Store.Claim(ctx, name, o)
}

func (s misconfigured) Ack(ctx context.Context, r queue.Receipt) error {
	defer s.swap(ctx, r.Queue)()
	return s.Store.Ack(ctx, r)
}

func (s misconfigured) swap(ctx context.Context, name string) (restore func()) {
	settings := must(s.Status(ctx, queue.StatusOptions{})).Queues[name].Settings
	edited := settings
	s.edit(&edited)
	must(0, s.Configure(ctx, name, history.Replacing(edited)))
	return func() { must(0, s.Configure(ctx, name, history.Replacing(settings))) }
}

func TestDrainDetectsFaults(t *testing.T) {
	testrun.NeedFull(t, "tries many seeds")
	for want, edit := range map[string]func(*queue.Settings){
		"rate exceeded":        func(s *queue.Settings) { s.Rate.Count *= 9 },
		"concurrency exceeded": func(s *queue.Settings) { s.Concurrency = 0 },
		"is left":              func(s *queue.Settings) { s.Retention = rules.MaxLease },
		"is stuck":             func(s *queue.Settings) { s.Rate.Per *= 1e6 },
	} {
		if !slices.ContainsFunc([]uint64{2, 4, 6, 8, 10, 12, 14, 16}, func(seed uint64) bool {
			err := checkDrain(t.Context(), seed, func(s queue.Store) queue.Store { return misconfigured{s, edit} })
			return strings.Contains(fmt.Sprint(err), want)
		}) {
			t.Errorf("not detected: %s", want)
		}
	}
}
