package history

import (
	"math/rand/v2"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Features is a set of optional rules.
type Features uint

const (
	Flows Features = 1 << iota
	UniqueKeys
	Cancellation
	Priorities
	Outcomes
	Limits
	Checkpoints
	Groups

	// Pressure adds expiry, MaxPending and timed pauses. It requires a Mix.Unit.
	Pressure

	// Schedules adds periodic messages and RunNow. It requires a Mix.Unit of one
	// minute, and a clock that does not move during a call: a store computes ticks
	// from the clock before it commits them.
	Schedules
)

// Themes lists the sets of features that tests use in turn. Calls collide more
// often with few features. The first is empty, because engines have shortcuts
// for queues that use none.
var Themes = []Features{
	0,
	Flows | Cancellation | Outcomes,
	UniqueKeys | Cancellation | Outcomes,
	Flows | UniqueKeys | Cancellation,
	Checkpoints,
	Limits | Priorities,
	Groups | Priorities,
	Schedules | Priorities | Cancellation,
	Pressure | Flows | UniqueKeys | Outcomes,
	Pressure | Schedules | Checkpoints,
	Flows | UniqueKeys | Cancellation | Priorities | Outcomes | Checkpoints | Limits | Groups | Pressure | Schedules,
}

// Theme returns a copy of x with the features of Themes[n], counted cyclically.
func (x Mix) Theme(n uint64) Mix {
	x.Features = Themes[n%uint64(len(Themes))]
	if x.Unit == 0 {
		x.Features &^= Pressure | Schedules
	}
	return x
}

func (x Mix) has(f Features) bool { return x.Features&f == f }

// primeFeatures returns steps that put the features to use, so that a short
// history can reach their rules.
func (x Mix) primeFeatures() (out []Step) {
	name := x.Queues[len(x.Queues)-1]
	load := func(id string) Step { return Step{Op: Load, Queue: name, IDs: []string{id}, Holder: x.Holder} }
	if x.has(Flows) {
		node := func(id string, children ...Step) Step {
			return Step{Op: EnqueueFlow, Queue: name, IDs: []string{id}, Children: children}
		}
		id := x.IDs[0]
		root := node(id, node(id+"1", node(id+"11"), node(id+"12")), node(id+"2"))
		if x.has(UniqueKeys) {
			root.Uniques = []string{"u"}
		}
		out = append(out, Step{Op: Clear, Queue: name, Leased: true}, root, Step{Op: Claim, Queue: name, Holder: x.Holder})
		if x.has(UniqueKeys) { // fails the root and leaves two leaves live
			out = append(out, Step{Op: Retry, Most: 1})
		}
	} else if x.has(UniqueKeys) {
		unique := func(id string) Step {
			return Step{Op: Enqueue, Queue: name, IDs: []string{id}, Uniques: []string{"u"}, UniqueFor: x.period(), IfExists: queue.Replace}
		}
		rejected := Step{Op: Enqueue, Queue: name, IDs: []string{"f"}, Uniques: []string{"v"}, UniqueFor: queue.UniqueForever}
		out = append(out, rejected, load("f"), Step{Op: Retry, Most: 1})
		fails, holds := x.IDs[1], x.IDs[2]
		out = append(out, unique(fails), load(fails), Step{Op: Retry, Most: 1}, unique(holds), load(holds))
	}
	if x.has(Checkpoints) { // leaves two leased messages: one has snoozed, and one has a checkpoint
		out = append(out, Step{Op: Enqueue, Queue: name, IDs: []string{"s"}}, load("s"), Step{Op: Release, Snooze: true}, load("s"))
		out = append(out, load(x.IDs[0]), Step{Op: SaveCheckpoint, Version: 1})
	}
	if x.has(Limits) {
		first := x.Queues[0]
		if x.Unit != 0 { // leaves a reaped lease in the queue that is at its limit
			expires := Step{Op: Load, Queue: first, IDs: x.IDs[1:2], Lease: x.Unit}
			out = append(out, expires, Step{Op: Advance, Delay: x.Unit}, Step{Op: Reap, Queues: x.Queues})
		}
		out = append(out,
			Step{Op: Configure, Queue: first, Settings: queue.ConfigureOptions{Concurrency: new(1)}},
			Step{Op: Configure, Queue: name, Settings: queue.ConfigureOptions{Rate: &queue.Rate{Count: 1, Per: x.period()}}})
	}
	if x.has(Pressure) { // leaves a leased message that is late after one Advance
		first, id := x.Queues[0], x.IDs[len(x.IDs)-1]
		out = append(out,
			Step{Op: Enqueue, Queue: first, IDs: []string{id}, TTL: x.Unit, IfExists: queue.Replace},
			Step{Op: Load, Queue: first, IDs: []string{id}, Holder: x.Holder})
	}
	if x.has(Groups) && !x.has(Limits) {
		ids := []string{"g1", "g2", "g3"}
		out = append(out, Step{Op: Enqueue, Queue: name, IDs: ids, Group: groupNames[0]}, load(ids[0]))
		if x.Unit != 0 { // leaves a reaped lease in a group that is at its limit
			expires := Step{Op: Load, Queue: name, IDs: ids[1:2], Lease: x.Unit}
			out = append(out, expires, Step{Op: Advance, Delay: x.Unit}, Step{Op: Reap, Queues: x.Queues})
		}
		out = append(out,
			Step{Op: Configure, Queue: name, Settings: queue.ConfigureOptions{GroupConcurrency: new(1)}},
			Step{Op: Configure, Queue: x.Queues[0], Settings: queue.ConfigureOptions{GroupRate: &queue.Rate{Count: 1, Per: x.period()}}},
			Step{Op: Enqueue, Queue: x.Queues[0], IDs: ids, Group: groupNames[0]})
	}
	if x.has(Schedules) {
		set := Step{Op: SetPeriodic, Queue: name, Schedule: Schedule{Name: "p", Every: x.Unit}}
		out = append(out, set, Step{Op: Advance, Delay: x.Unit})
	}
	return out
}

// period returns the shortest time that a mix can wait out, if there is one.
func (x Mix) period() time.Duration {
	if x.Unit == 0 {
		return far
	}
	return x.Unit
}

// id returns one of x.IDs, or sometimes the ID of a child in a flow.
func (x Mix) id(rng *rand.Rand) string {
	id := pick(rng, x.IDs...)
	if x.has(Flows) {
		id += pick(rng, "", "", "", "1", "2", "11")
	}
	return id
}

// ref selects a message for st, with or without its generation.
func (x Mix) ref(st *Step, rng *rand.Rand, k *Known) {
	r := k.ref(rng, x.has(Flows) && rng.IntN(2) == 0)
	if r.ID == "" || rng.IntN(4) == 0 {
		st.IDs = []string{pick(rng, x.IDs...)}
		return
	}
	st.Queue = r.Queue
	st.IDs = []string{r.ID}
	st.Gen = pick(rng, "", r.Generation)
}

// messageOptions sets the optional fields of the messages of st.
func (x Mix) messageOptions(st *Step, rng *rand.Rand) {
	if x.has(UniqueKeys) {
		for range st.IDs {
			st.Uniques = append(st.Uniques, pick(rng, "", "u", "u", "v"))
		}
		st.UniqueFor = pick(rng, queue.UniqueWhileLive, queue.UniqueWhileLive, x.period(), x.period(), 2*x.period(), 0, queue.UniqueForever, queue.UniqueForever)
		st.IfExists = pick(rng, queue.Refuse, queue.Keep, queue.Replace, queue.Replace)
	}
	if x.has(Groups) && rng.IntN(4) > 0 {
		st.Group = pick(rng, groupNames...)
	}
	if x.has(Priorities) {
		st.Priority = pick(rng, 0, 0, 1, rules.MaxPriority)
	}
	if x.has(Pressure) && rng.IntN(2) == 0 && st.Delay != far {
		st.TTL = st.Delay + pick(rng, x.Unit, x.Unit, 2*x.Unit)
	}
	if x.has(Outcomes) {
		st.Retention = pick(rng, 0, x.period(), far)
	}
}

// flow returns a tree of up to three levels. A child's ID extends its parent's,
// so that a flow collides with an earlier one that has the same root.
func (x Mix) flow(rng *rand.Rand, name, id string, depth int) Step {
	st := Step{Op: EnqueueFlow, Queue: name}
	x.messages(&st, rng, 1)
	st.IDs = []string{id}
	st.IfExists = queue.Refuse
	if depth == 0 {
		st.IfExists = pick(rng, queue.Refuse, queue.Keep)
	} else {
		st.Optional = rng.IntN(4) == 0
		if rng.IntN(8) > 0 { // mostly let the child be enqueued and run
			st.Uniques = nil
			st.NotBefore = 0
			st.Delay = 0
		}
	}
	if depth == 0 || depth == 1 && rng.IntN(3) == 0 {
		for _, suffix := range []string{"1", "2"}[:1+rng.IntN(2)] {
			st.Children = append(st.Children, x.flow(rng, pick(rng, name, pick(rng, x.Queues...)), id+suffix, depth+1))
		}
	}
	return st
}

func (x Mix) settings(st *Step, rng *rand.Rand) {
	var s queue.Settings
	if x.has(Outcomes) {
		s.Retention = pick(rng, 0, x.period(), 2*x.period())
	}
	if x.has(Pressure) {
		s.MaxPending = pick(rng, 0, 1, 3)
	}
	if x.has(Limits) {
		s.Concurrency = pick(rng, 0, 0, 1, 2)
		if rng.IntN(2) == 0 {
			s.Rate.Count = pick(rng, 1, 1, 2, 3)
			s.Rate.Per = pick(rng, x.period(), 2*x.period())
		}
	}
	if x.has(Groups) {
		s.GroupConcurrency = pick(rng, 0, 1, 2)
		if rng.IntN(2) == 0 {
			// With a longer period, claims would count again unless a reap has
			// removed their group. So the period never changes.
			s.GroupRate.Count = pick(rng, 1, 1, 2)
			s.GroupRate.Per = x.period()
		}
	}
	st.Settings = pick(rng, Replacing(s), Replacing(s),
		queue.ConfigureOptions{Rate: &s.Rate}, queue.ConfigureOptions{Retention: &s.Retention, Concurrency: &s.Concurrency})
}

// schedule returns a random schedule named "p" or "s". Only "s" sets SkipMissed.
// The option never changes for a name, because a store reads it before it
// commits a tick. "s" does not use a period of one minute, which is also the
// limit after which a tick counts as missed.
func (x Mix) schedule(rng *rand.Rand) Schedule {
	s := pick(rng,
		Schedule{Name: "p", Every: x.Unit}, Schedule{Name: "p", Every: x.Unit}, Schedule{Name: "p", Every: 2 * x.Unit},
		Schedule{Name: "p", Minutes: 1},
		Schedule{Name: "s", SkipMissed: true, Minutes: 2}, Schedule{Name: "s", SkipMissed: true, Every: 25 * time.Second},
	)
	s.KeepAll = rng.IntN(3) == 0
	s.ID = pick(rng, "", "", pick(rng, x.IDs...))
	s.Key = pick(rng, x.Keys...)
	if x.has(Priorities) {
		s.Priority = rng.IntN(2)
	}
	if x.has(Pressure) {
		s.TTL = pick(rng, 0, x.Unit)
	}
	return s
}
