package core

import (
	"strings"
	"testing"

	"example.com/holdfast/queue"
)

func TestClaimFailsDamagedPayloads(t *testing.T) {
	for _, damaged := range []int{1, MaxDamaged + 1} {
		f := newFixture(t)
		f.putFailed(0) // takes the name
		for i := range damaged {
			f.put(i, "k", 0)
			f.setPayload(i, &Payload{Object: "truncated", Size: 50})
		}
		f.put("a", "k", 0)
		f.put("b", "", 0)
		name, base := "0~"+f.front(0).Generation, f.tx.Base

		// Damaged messages count towards neither limit.
		got := must(f.Claim(ctx, "q", queue.ClaimOptions{Max: 2, MaxBytes: 2}))
		f.equal(len(got.Damaged), damaged)
		f.equal(*got.Damaged[0], queue.DamagedError{Queue: "q", ID: "0", FailedName: name, Reason: "truncated"})
		f.equal(got.Deliveries[0].Receipt.ID, "a")
		f.equal(f.counts(), Counts{Processing: 2, Failed: int64(damaged + 1)})
		f.equal(f.status().Counters.Damaged, uint64(damaged))
		f.equal(int(f.tx.Base-base), 1+damaged/MaxDamaged)
	}
}

func TestLoadFailsDamagedPayload(t *testing.T) {
	f := newFixture(t)
	f.put("a", "", 0)
	f.setPayload("a", &Payload{Object: "truncated", Size: 1})
	f.equal(strings.Contains(must(f.Peek(ctx, "q", 1))[0].Error, "truncated"), true)
	f.is(errOf(f.Load(ctx, "q", "a", queue.LoadOptions{})), queue.ErrDamaged)
	f.equal(f.counts(), Counts{Failed: 1})
}

// The deletion of a queue ends the finding at once, not at its last step.
func TestHealthIgnoresDamageInADeletedQueue(t *testing.T) {
	f := newFixture(t)
	f.put("a", "", 0)
	f.setPayload("a", &Payload{Object: "truncated", Size: 1})
	must(f.Claim(ctx, "q", queue.ClaimOptions{}))
	only := queue.HealthOptions{Queues: []string{"q"}}
	f.equal(must(f.Health(ctx, only)).Severity(), queue.Problem)

	stored, _ := f.tables.tree.Get(QueueKey("q"))
	q := stored.(Queue)
	q.Removal = deleteQueue
	f.tables.tree.Set(QueueKey("q"), q)
	f.equal(len(must(f.Health(ctx, only)).Findings), 0)
}

func TestClaimErrorsRollBack(t *testing.T) {
	for name, c := range map[string]struct {
		inject func(*fixture)
		want   error
	}{
		"unreadable payload": {func(f *fixture) { f.setPayload("b", &Payload{Object: "unreadable"}) }, errInjected},
		"no holder":          {func(f *fixture) { f.tx.Holder = func() (string, error) { return "", errInjected } }, errInjected},
		"attempt overflow":   {func(f *fixture) { f.front("b").Attempts = MaxNumber }, queue.ErrFull},
		"fence overflow":     {func(f *fixture) { f.tables.tree.Set(fenceKey, uint64(MaxNumber)) }, queue.ErrFull},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.put("a", "", 0)
			f.put("b", "", 0)
			c.inject(f)
			before := f.records()
			f.is(errOf(f.Claim(ctx, "q", queue.ClaimOptions{Max: 2})), c.want)
			f.is(errOf(f.Load(ctx, "q", "b", queue.LoadOptions{})), c.want)
			f.equal(f.records(), before)
		})
	}
}
