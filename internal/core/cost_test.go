package core

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

func TestClaimOfDamagedMessagesIsLinear(t *testing.T) {
	const n = 500
	f := newFixture(t)
	for i := range n {
		f.put(i, "", 0)
		f.setPayload(i, &Payload{Object: "missing", Size: 1})
	}
	f.equal(len(must(f.Claim(ctx, "q", queue.ClaimOptions{Max: n})).Damaged), n)
	if f.maxTouched > 20*n {
		t.Errorf("touched %d records for %d messages", f.maxTouched, n)
	}
}

// steppingBackend calls step where Await would block.
type steppingBackend struct {
	*fixture
	step func()
}

func (b steppingBackend) Await(ctx context.Context, check func(*Tx) (bool, int64)) error {
	for b.fixture.Await(ctx, check) != nil {
		b.step()
	}
	return nil
}

func TestWaitRechecksOnlyABusyQueue(t *testing.T) {
	const queues = 50
	f := newFixture(t)
	for i := range queues {
		f.is(f.Pause(ctx, fmt.Sprint("idle", i), queue.PauseOptions{}), nil)
	}
	f.put("a", "", 0)
	steps := []func(){
		func() {},
		func() {
			f.equal(f.tables.touched, 2) // the copy marker and the queue
			must(f.Enqueue(ctx, "r", message("b", "", 0)))
			f.is(f.Ack(ctx, f.load("a")), nil)
		},
		func() { must(f.Clear(ctx, "r", queue.ClearOptions{})) },
	}
	s := NewStore(steppingBackend{f, func() {
		steps[0]()
		steps = steps[1:]
	}}, 0, 0)
	f.equal(len(must(s.Wait(ctx, queue.WaitOptions{})).Queues), queues+2)
	f.equal(len(steps), 0)
}

// Half of the failures have one ID, and the others are newer.
func TestFailuresAreFoundWithoutAScan(t *testing.T) {
	const n = 300
	f := newFixture(t)
	var refs []queue.Ref
	for i := range 2 * n {
		id := fmt.Sprint("other", i)
		if i < n {
			id = "same"
		}
		f.put(id, "", 0)
		r := f.load(id)
		must(f.Retry(ctx, r, queue.RetryOptions{MaxFailures: 1}))
		refs = append(refs, r.Ref())
	}
	f.put("other300", "", 0)
	f.is(f.Ack(ctx, f.load("other300")), nil)
	touchesAtMost := func(limit int, what string, err error) {
		t.Helper()
		f.is(err, nil)
		if f.tables.touched > limit {
			t.Errorf("%s touched %d records, want at most %d", what, f.tables.touched, limit)
		}
	}

	const byID = 3 * recentFailures
	touchesAtMost(10, "Show of the oldest failure", errOf(f.Show(ctx, refs[0])))
	touchesAtMost(byID, "Show of an ID that has completed since", errOf(f.Show(ctx, queue.Ref{Queue: "q", ID: "other300"})))
	f.is(errOf(f.Show(ctx, queue.Ref{Queue: "q", ID: "missing"})), queue.ErrNotFound)
	touchesAtMost(byID, "Show of a missing ID", nil)
	f.equal(len(must(f.List(ctx, "", queue.ListOptions{FailedName: "same"})).Entries), 1)
	touchesAtMost(10, "List by failed name", nil)

	changes := []queue.Change{queue.ReprocessChange{Ref: refs[0]}}
	for _, ref := range refs[1:100] {
		changes = append(changes, queue.PurgeChange{Ref: ref})
	}
	for _, ref := range refs[n:] {
		changes = append(changes, queue.ReprocessChange{Ref: ref})
	}
	touchesAtMost(40*len(changes), "an Update by generation", errOf(f.Update(ctx, changes...)))
	for range n - 100 {
		touchesAtMost(byID, "Purge by ID", f.Purge(ctx, queue.Ref{Queue: "q", ID: "same"}))
	}
	f.equal(f.counts().Failed, int64(0))
}

// The stuck groups are the last by name, age and turn.
func TestHealthFindsStuckGroupsWithoutAScan(t *testing.T) {
	const n = 1000
	f := newFixture(t)
	f.is(f.Configure(ctx, "q", queue.ConfigureOptions{GroupConcurrency: new(1)}), nil)
	put := func(id any, group string) {
		m := message(id, "", 0)
		m.Group = group
		must(f.Enqueue(ctx, "q", m))
	}
	pause := func(group string, length time.Duration) {
		f.is(f.Pause(ctx, "q", queue.PauseOptions{Group: group, For: length}), nil)
	}
	for i := range n {
		put(fmt.Sprint("backlog", i), "backlog")
		put(i, fmt.Sprint("resting", i))
		pause(fmt.Sprint("resting", i), time.Hour)
		pause(fmt.Sprint("idle", i), 0)
	}
	for _, group := range []string{"x-hung", "y-paused", "z-renewed"} {
		put(group+"1", group)
		put(group+"2", group)
	}
	must(f.Load(ctx, "q", "x-hung1", queue.LoadOptions{Lease: time.Hour}))
	pause("y-paused", 0)
	pause("z-renewed", time.Minute)
	f.advance(10 * time.Minute)
	pause("z-renewed", 2*time.Hour)
	f.is(f.Ack(ctx, f.load("backlog0")), nil)

	f.maxTouched = 0
	findings := must(f.Health(ctx, queue.HealthOptions{})).Findings
	f.equal(len(findings), 3)
	for i, group := range []string{"z-renewed", "x-hung", "y-paused"} {
		if !strings.Contains(findings[i].Detail, group) {
			t.Errorf("%+v does not name %s", findings[i], group)
		}
	}
	if f.maxTouched > 3*sampleSize {
		t.Errorf("one read touched %d records", f.maxTouched)
	}
}

// Release 0.1.0 stored no time with a pause.
func TestHealthFindsAPauseWithoutATime(t *testing.T) {
	f := newFixture(t)
	m := message("a", "", 0)
	m.Group = "g"
	must(f.Enqueue(ctx, "q", m))
	f.is(f.Pause(ctx, "q", queue.PauseOptions{Group: "g"}), nil)
	f.is(f.write(func(tx *Tx) error {
		g := tx.queue("q").group("g")
		g.Pauses = PauseSeries{}
		tx.queue("q").writeGroup("g", g)
		return nil
	}), nil)
	f.equal(len(must(f.Health(ctx, queue.HealthOptions{})).Findings), 0)
	f.advance(time.Hour)
	for _, id := range []string{"b", "c"} { // before and after the group is stored again
		findings := must(f.Health(ctx, queue.HealthOptions{})).Findings
		f.equal(len(findings), 1)
		f.equal(findings[0].Code, queue.FindingPaused)
		m.ID = id
		must(f.Enqueue(ctx, "q", m))
	}
}

// The message has a unique key and a group, and is retained.
func TestRecordsTouchedByAMessageWithFeatures(t *testing.T) {
	f := newFixture(t)
	put := func(id string) {
		m := message(id, "", 0)
		m.Unique = id
		m.Group = "g"
		m.Retention = time.Hour
		must(f.Enqueue(ctx, "q", m))
	}
	put("a")
	put("b")
	put("c")
	touched := []int{f.tables.touched}
	claimed := must(f.Claim(ctx, "q", queue.ClaimOptions{Max: 1}))
	touched = append(touched, f.tables.touched)
	f.is(f.Ack(ctx, claimed.Deliveries[0].Receipt), nil)
	touched = append(touched, f.tables.touched)
	f.equal(touched, []int{11, 17, 19})
}
