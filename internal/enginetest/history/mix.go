package history

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// A Mix generates random steps.
type Mix struct {
	Queues []string
	IDs    []string
	Keys   []string // may include ""
	Holder string   // the calling process; empty: leases have no holder

	// Unit is the length of one Advance. Leases and delays are small multiples
	// of it. With 0 the clock does not move, and they are absent or very long.
	Unit time.Duration

	// Features selects the optional rules to use. Zero: none.
	Features Features
}

// Standard is the mix of most tests.
var Standard = Mix{Queues: []string{"mail", "post"}, IDs: []string{"a", "b", "c"}, Keys: []string{"", "k", "k", "l"}}

// With returns a copy of x with Unit set.
func (x Mix) With(unit time.Duration) Mix {
	x.Unit = unit
	return x
}

func pick[T any](rng *rand.Rand, from ...T) T { return from[rng.IntN(len(from))] }

// A weight is the relative frequency of a step in mixes with some features.
type weight struct {
	op    string
	n     int
	needs Features
}

// weights lists the steps. Those that appear several times add up.
var weights = []weight{
	{Enqueue, 8, 0}, {Claim, 8, 0}, {Ack, 4, 0}, {Retry, 4, 0}, {Release, 2, 0}, {Extend, 2, 0}, {Fail, 2, 0},
	{Migrate, 1, 0}, {Reap, 4, 0}, {Load, 2, 0}, {Reprocess, 3, 0}, {Purge, 1, 0}, {Clear, 1, 0},
	{Pause, 1, 0}, {Resume, 2, 0}, {Namespace, 1, 0}, {Update, 8, 0}, {Status, 5, 0}, {List, 2, 0},
	{ListFailed, 1, 0}, {Peek, 1, 0}, {Show, 1, 0}, {Cursor, 1, 0}, {Advance, 3, 0}, {DeleteQueue, 1, 0},

	{EnqueueFlow, 8, Flows}, {Children, 2, Flows}, {Reprocess, 5, Flows}, {Claim, 6, Flows}, {Ack, 5, Flows},
	{Retry, 2, Flows}, {Fail, 3, Flows}, {Load, 2, Flows},
	{Enqueue, 8, UniqueKeys}, {Claim, 4, UniqueKeys}, {Ack, 4, UniqueKeys}, {Fail, 2, UniqueKeys}, {Reprocess, 2, UniqueKeys},
	{FreeUnique, 2, UniqueKeys},
	{Cancel, 7, Cancellation},
	{Advance, 6, Pressure}, {Pause, 3, Pressure}, {Configure, 3, Pressure}, {Enqueue, 3, Pressure},
	{SaveCheckpoint, 12, Checkpoints}, {Reap, 8, Checkpoints}, {Claim, 6, Checkpoints}, {Show, 2, Checkpoints},
	{Outcome, 3, Outcomes}, {Configure, 1, Outcomes}, {ListFinished, 1, Outcomes}, {Show, 2, Outcomes},
	{SetPeriodic, 4, Schedules}, {RunPeriodic, 2, Schedules}, {DeletePeriodic, 1, Schedules}, {FirePeriodic, 2, Schedules},
	{ListPeriodic, 2, Schedules}, {Advance, 7, Schedules}, {RunNow, 3, Schedules}, {Release, 3, Schedules},
	{Enqueue, 10, Groups}, {Claim, 4, Groups}, {Configure, 3, Groups}, {Pause, 2, Groups}, {Resume, 2, Groups},
	{ListGroups, 2, Groups}, {Peek, 2, Groups}, {Extend, 4, Groups}, {Load, 3, Groups}, {Reap, 3, Groups},
	{Configure, 3, Limits}, {Claim, 4, Limits}, {Extend, 5, Limits}, {Reap, 4, Limits}, {Enqueue, 4, Limits}, {Load, 5, Limits},
}

// Step returns a random step.
func (x Mix) Step(rng *rand.Rand, k *Known) Step {
	for {
		if st, ok := x.step(x.op(rng), rng, k); ok {
			return st
		}
	}
}

func (x Mix) op(rng *rand.Rand) string {
	var ops []string
	for _, w := range weights {
		if x.has(w.needs) {
			ops = append(ops, slices.Repeat([]string{w.op}, w.n)...)
		}
	}
	return pick(rng, ops...)
}

// Prime returns initial steps that create leased and failed messages. The
// caller fills in the latest receipt with [Step.With].
func (x Mix) Prime() []Step {
	var out []Step
	for _, name := range x.Queues {
		enqueue := Step{Op: Enqueue, Queue: name, IDs: x.IDs, Keys: x.Keys}
		claim := Step{Op: Claim, Queue: name, Holder: x.Holder}
		again := Step{Op: Enqueue, Queue: name, IDs: x.IDs[:1]}
		out = append(out, enqueue, claim, Step{Op: Fail}, again, claim)
	}
	return append(out, x.primeFeatures()...)
}

// step returns a random step of kind op, or false to choose another kind.
func (x Mix) step(op string, rng *rand.Rand, k *Known) (st Step, ok bool) {
	st = Step{Op: op, Queue: pick(rng, x.Queues...)}
	switch op {
	case Enqueue:
		x.messages(&st, rng, 1+rng.IntN(5)/4*2)
	case Claim:
		st.N = 1 + rng.IntN(3)/2
		if x.has(Groups) {
			st.N = 1 + rng.IntN(3)
		}
		x.lease(&st, rng)
	case Load:
		st.IDs = []string{x.id(rng)}
		x.lease(&st, rng)
	case Ack, Release, Retry, Extend, Fail, Migrate, SaveCheckpoint:
		return x.settlement(op, rng, k)
	case Reap:
		st.Queue = ""
		st.Most = pick[uint64](rng, 0, 0, 1, 2)
		if rng.IntN(2) == 0 {
			st.Receipt = k.receipt(rng)
		}
		if st.Receipt == "" {
			st.Queues = x.Queues
			st.N = pick(rng, 0, 0, 1)
		}
	case Reprocess, Purge:
		ref := k.failure(rng, st.Queue, x.IDs)
		if x.Unit == 0 { // on a real clock the model cannot tell which failure is the latest
			ref.Generation = cmp.Or(ref.Generation, "unknown")
		} else if rng.IntN(3) == 0 {
			ref.Generation = ""
		}
		st.Queue = ref.Queue
		st.IDs = []string{ref.ID}
		st.Gen = ref.Generation
		st.WithoutChildren = op == Reprocess && x.has(Flows) && rng.IntN(2) == 0
		st.FromStart = op == Reprocess && x.has(Checkpoints) && rng.IntN(2) == 0
	case Pause, Resume:
		if op == Pause && x.has(Pressure) {
			st.Delay = pick(rng, 0, x.Unit, x.Unit, 2*x.Unit, 2*x.Unit)
		}
		if x.has(Groups) && rng.IntN(4) > 0 {
			st.Group = pick(rng, groupNames...)
			st.Delay = pick(rng, 0, x.period(), 2*x.period())
		}
	case Clear:
		st.Leased = rng.IntN(3) == 0
	case Namespace, ListFailed:
		st.Space = pick(rng, "", otherNamespace)
	case Status:
		st.Queue = ""
		st.Queues = x.Queues
	case DeleteQueue:
		return st, rng.IntN(3) == 0 // rarely, so that queues can fill
	case List:
		st.State = pick(rng, "", queue.Ready, queue.Scheduled, queue.Blocked, queue.Processing)
		st.Key = pick(rng, x.Keys...)
	case Peek:
		st.N = 1 + rng.IntN(3)
	case ListFinished:
		st.State = pick(rng, "", "", queue.Completed, queue.Failed, queue.Cancelled, queue.Expired)
	case Show:
		x.ref(&st, rng, k)
	case Update:
		st.Queue = ""
		if x.has(Flows|Cancellation) && rng.IntN(3) == 0 { // leaves the descendants to a later call
			cancel, _ := x.step(Cancel, rng, k)
			st.Changes = []Step{cancel}
			break
		}
		if x.has(UniqueKeys) && rng.IntN(3) == 0 { // an ack with a follow-up
			ack, ok := x.settlement(Ack, rng, k)
			followUp := Step{Op: Enqueue, Queue: pick(rng, x.Queues...)}
			x.messages(&followUp, rng, 1)
			st.Changes = []Step{ack, followUp}
			return st, ok
		}
		for range 2 + rng.IntN(2) {
			if c, ok := x.change(rng, k); ok {
				st.Changes = append(st.Changes, c)
			}
		}
		return st, st.Changes != nil
	case Advance:
		return Step{Op: op, Delay: x.Unit}, x.Unit != 0
	case EnqueueFlow:
		st = x.flow(rng, st.Queue, pick(rng, x.IDs...), 0)
	case Cancel, RunNow, Outcome, Children:
		x.ref(&st, rng, k)
	case FreeUnique:
		st.Uniques = []string{pick(rng, "u", "u", "v")}
	case Configure:
		x.settings(&st, rng)
	case SetPeriodic, RunPeriodic, DeletePeriodic:
		st.Schedule = x.schedule(rng)
	}
	return st, true
}

// change returns a random change for an update.
func (x Mix) change(rng *rand.Rand, k *Known) (Step, bool) {
	ops := []string{Enqueue, Enqueue, Enqueue, Claim, Claim, Ack, Ack, Retry, Release, Extend, Fail, Cursor}
	if x.has(Flows) {
		ops = append(ops, EnqueueFlow)
	}
	if x.has(Cancellation) {
		ops = append(ops, Cancel, Cancel)
	}
	if x.has(Schedules) {
		ops = append(ops, RunNow)
	}
	if x.has(Pressure) {
		ops = append(ops, Pause)
	}
	op := pick(rng, ops...)
	st, ok := x.step(op, rng, k)
	if op == Enqueue {
		x.messages(&st, rng, 1)
	}
	if op == Cursor {
		st.Cursor = pick(rng, "1", "2")
	}
	return st, ok
}

func (x Mix) messages(st *Step, rng *rand.Rand, n int) {
	*st = Step{Op: st.Op, Queue: st.Queue}
	for range n {
		st.IDs, st.Keys = append(st.IDs, x.id(rng)), append(st.Keys, pick(rng, x.Keys...))
	}
	st.IfExists = pick(rng, queue.Refuse, queue.Refuse, queue.Keep, queue.Replace)
	if rng.IntN(6) == 0 {
		st.NotBefore = Begin + (x.Unit * time.Duration(1+rng.IntN(3))).Milliseconds()
		if x.Unit == 0 {
			st.NotBefore = Begin + far.Milliseconds()
		}
	} else if rng.IntN(3) == 0 {
		st.Delay = x.delay(rng)
	}
	x.messageOptions(st, rng)
}

// settlement returns a random step with a receipt, which may be stale.
func (x Mix) settlement(op string, rng *rand.Rand, k *Known) (Step, bool) {
	st := Step{Op: op, Receipt: k.receipt(rng)}
	switch op {
	case Ack:
		if x.has(Outcomes) {
			st.Version = rng.IntN(3)
		}
	case Release:
		st.Delay = x.delay(rng)
		st.Unhandled = x.Features != 0 && rng.IntN(4) == 0
		st.Sleep = x.has(Schedules) && !st.Unhandled && rng.IntN(2) == 0
		if x.Features != 0 && st.Delay > 0 && !st.Unhandled && !st.Sleep {
			st.Snooze = true
			st.Error = "offline"
		}
	case Retry:
		st.Delay = x.delay(rng)
		st.Most = pick[uint64](rng, 0, 0, 1, 2)
		st.Error = pick(rng, "", "injected error", "another")
	case Extend:
		x.lease(&st, rng)
		st.Holder = ""
	case Fail:
		st.Error = pick(rng, "", "never")
		st.As = pick(rng, "", "", pick(rng, x.IDs...))
	case Migrate, SaveCheckpoint:
		st.Version = 1 + rng.IntN(3)
	}
	return st, st.Receipt != ""
}

// far is longer than any test.
const far = 50 * 365 * 24 * time.Hour

func (x Mix) delay(rng *rand.Rand) time.Duration {
	if x.Unit == 0 {
		return pick(rng, 0, 0, 0, far)
	}
	return pick(rng, 0, 0, 0, x.Unit, 2*x.Unit, far)
}

func (x Mix) lease(st *Step, rng *rand.Rand) {
	st.Lease = pick(rng, 0, 0, far)
	if x.Unit != 0 {
		st.Lease = pick(rng, 0, x.Unit, x.Unit, 2*x.Unit)
	}
	if rng.IntN(4) > 0 {
		st.Holder = x.Holder
	}
}
