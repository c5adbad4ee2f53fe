package core

import (
	"fmt"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

func (f *fixture) putIn(group string, id any, key string, delay time.Duration) {
	m := message(id, key, delay)
	m.Group = group
	must(f.Enqueue(ctx, "q", m))
}

// fillGroups adds n groups of messages like m, each with a priority.
func (f *fixture) fillGroups(n int, prefix string, m queue.Message) {
	for i := range n {
		m.ID = fmt.Sprint(prefix, i)
		m.Group = fmt.Sprint(i)
		m.Priority = 1 + i%1000
		must(f.Enqueue(ctx, "q", m))
	}
}

func (f *fixture) claimIDs(max int) (ids []string) {
	for _, d := range must(f.Claim(ctx, "q", queue.ClaimOptions{Max: max})).Deliveries {
		ids = append(ids, d.Receipt.ID)
	}
	return ids
}

// The same groups go through every state. In each, a claim and a check for due
// work touch as many records beside 100,000 groups as beside 1,000.
func TestClaimCostIsIndependentOfGroups(t *testing.T) {
	costs := func(n int) (lines []string) {
		f := newFixture(t)
		measure := func(state string) {
			if f.maxTouched > 20*removeStep {
				t.Errorf("before %q, one transaction touched %d records", state, f.maxTouched)
			}
			f.putIn("active", state, "", 0)
			base := f.tx.Base
			next, err := f.NextDue(ctx, "q")
			f.is(err, nil)
			f.equal(next.Ready, true)
			due := f.tables.touched
			got := must(f.Claim(ctx, "q", queue.ClaimOptions{})).Deliveries[0]
			f.equal(f.tx.Base, base+1)
			lines = append(lines, fmt.Sprintf("%s: due %d, claim %d", state, due, f.tables.touched))
			f.is(f.Ack(ctx, got.Receipt), nil)
		}
		configure := func(s queue.ConfigureOptions) { f.is(f.Configure(ctx, "q", s), nil) }

		f.fillGroups(n, "a", message("", "", time.Hour))
		measure("idle")
		configure(queue.ConfigureOptions{GroupRate: &queue.Rate{Count: 1, Per: time.Minute}})
		for i := range n {
			f.load(fmt.Sprint("a", i))
		}
		f.fillGroups(n, "b", message("", "", 0))
		measure("at-rate")
		configure(queue.ConfigureOptions{GroupRate: &queue.Rate{}})
		measure("rate-removed")
		configure(queue.ConfigureOptions{GroupConcurrency: new(1)})
		measure("concurrency-lowered")
		for i := range n {
			f.is(f.Pause(ctx, "q", queue.PauseOptions{Group: fmt.Sprint(i), For: time.Minute}), nil)
		}
		configure(queue.ConfigureOptions{GroupConcurrency: new(3)})
		measure("paused")
		f.advance(time.Minute)
		measure("pauses-ended")
		return lines
	}
	many := 100_000
	if !testrun.Full() || testing.Short() {
		many = 5000
	}
	got := costs(many)
	t.Logf("records touched beside %d groups: %q", many, got)
	newFixture(t).equal(got, costs(1000))
}

func TestClaimsFinishAnInterruptedReview(t *testing.T) {
	const n = 2 * removeStep
	f := newFixture(t)
	f.fillGroups(n, "a", message("", "", 0))
	f.fillGroups(n, "b", message("", "", 0))
	for i := range n {
		f.load(fmt.Sprint("a", i))
	}
	interrupted := func(concurrency int) {
		f.failWrite = 2
		f.isIncomplete(f.Configure(ctx, "q", queue.ConfigureOptions{GroupConcurrency: new(concurrency)}))
		f.equal(f.failWrite, 0)
		f.is(f.check(), nil)
	}
	interrupted(1)
	f.equal(len(f.claimIDs(n)), 0)
	f.equal(f.WaitDue(ctx, "q") != nil, true)

	interrupted(2)
	claimed := 0
	for f.WaitDue(ctx, "q") == nil {
		claimed += len(f.claimIDs(n))
	}
	f.equal(claimed, n)
}

func TestTurnsKeepKeyOrderWhileBehind(t *testing.T) {
	f := newFixture(t)
	f.putIn("first", "z", "z", time.Hour) // gives the group its turn
	for i := range 2 * maxPromote {
		f.putIn("backlog", i, "backlog", time.Second)
	}
	f.putIn("other", "not-due", "k", time.Hour)
	f.putIn("other", "due", "k", time.Second)
	f.advance(time.Minute)
	f.putIn("first", "new", "k", 0)
	f.equal(f.claimIDs(3), []string{"0", "due"})
}
