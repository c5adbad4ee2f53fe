package linearize

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
)

// at returns a call with its start and end times.
func at(begin, end int64, st history.Step, a history.Result) history.Operation {
	return history.Operation{Input: st, Output: a, Call: begin, Return: end}
}

// The calls of these tests: one queue, one message, one process that dies.
var (
	enqueueA      = history.Step{Op: history.Enqueue, Queue: "mail", IDs: []string{"a"}}
	accepted      = history.Result{Refs: []queue.Ref{{Queue: "mail", ID: "a", Generation: "g.0"}}, Kept: []bool{false}, Revision: 2}
	claimA        = history.Step{Op: history.Claim, Queue: "mail", N: 1, Holder: "p"}
	nothing       = history.Result{}
	unknown       = history.Result{Unknown: true}
	dieP          = history.Step{Op: history.Die, Holder: "p"}
	reapAll       = history.Step{Op: history.Reap}
	byWorkerDeath = history.Result{Reaped: []history.Reaped{{Queue: "mail", ID: "a", Attempt: 1, Cause: queue.ReapedByWorkerDeath, Expiries: 1}}}
	listMail      = history.Step{Op: history.List, Queue: "mail"}
)

// appended returns a copy of calls with rest added.
func appended(calls []history.Operation, rest ...history.Operation) []history.Operation {
	return append(slices.Clone(calls), rest...)
}

// delivered is the result of claiming attempt n of a generation.
func delivered(gen string, n uint64) history.Result {
	return history.Result{Deliveries: []history.Delivered{{Receipt: fmt.Sprintf("s:mail:a:%s:%d", gen, n), Fence: n}}}
}

// listed is the result of List while message a is ready.
func listed(gen string) history.Result {
	return history.Result{Entries: []history.Entry{{Queue: "mail", ID: "a", Gen: gen, State: queue.Ready}}}
}

func TestCheck(t *testing.T) {
	ack := history.Step{Op: history.Ack, Receipt: "s:mail:a:g.0:1"}
	stale := history.Result{Refused: queue.ErrStale.Error(), Current: 2}
	loadA := history.Step{Op: history.Load, Queue: "mail", IDs: []string{"a"}}
	second := history.Result{Deliveries: []history.Delivered{{Receipt: "s:mail:a:g.0:2", Fence: 2, Expiries: 1}}}
	type ops = []history.Operation
	there := ops{at(1, 2, enqueueA, accepted)}
	taken := append(there, at(3, 4, claimA, delivered("g.0", 1)))
	cutOff := ops{at(1, 2, enqueueA, unknown)}
	for _, tt := range []struct {
		name string
		ops  ops
		want bool
	}{
		{"one after another", appended(taken, at(5, 6, ack, nothing)), true},
		{"claimed before it was enqueued", ops{at(1, 2, claimA, delivered("g.0", 1)), at(3, 4, enqueueA, accepted)}, false},
		{"claimed while it was enqueued", ops{at(1, 3, claimA, delivered("g.0", 1)), at(2, 4, enqueueA, accepted)}, true},
		{"not claimed although it was there", appended(there, at(3, 4, claimA, nothing)), false},
		{"one claim issued twice", appended(there, at(3, 6, claimA, delivered("g.0", 1)), at(4, 5, claimA, delivered("g.0", 1))), false},
		{"acked twice", appended(taken, at(5, 8, ack, nothing), at(6, 7, ack, nothing)), false},
		{"a generation issued twice", appended(taken, at(5, 6, ack, nothing), at(7, 8, enqueueA, accepted)), false},
		{"a revision that is older", appended(there, at(3, 4, history.Step{Op: history.ListFailed}, history.Result{Revision: 1})), false},

		{"interrupted and committed", appended(cutOff, at(3, 4, claimA, delivered("g.7", 1))), true},
		{"interrupted and not committed", appended(cutOff, at(3, 4, claimA, nothing)), true},
		{"interrupted and committed after the process died", appended(cutOff, at(3, 4, claimA, nothing), at(5, 6, claimA, delivered("g.7", 1))), false},
		{"interrupted, visible and then missing", appended(cutOff, at(3, 4, listMail, listed("g.7")), at(5, 6, listMail, nothing)), false},
		{"interrupted, with two generations", appended(cutOff, at(3, 4, listMail, listed("g.7")), at(5, 6, listMail, listed("g.8"))), false},

		{"reaped before the death", appended(taken, at(5, 6, reapAll, byWorkerDeath), at(7, 8, dieP, nothing)), false},
		{"reaped while it died", appended(taken, at(5, 8, dieP, nothing), at(6, 7, reapAll, byWorkerDeath)), true},
		{"not reaped while it died", appended(taken, at(5, 8, dieP, nothing), at(6, 7, reapAll, nothing)), true},
		{"not reaped after the death", appended(taken, at(5, 6, dieP, nothing), at(7, 8, reapAll, nothing)), false},
		{"reaped twice", appended(taken, at(5, 6, dieP, nothing), at(7, 10, reapAll, byWorkerDeath), at(8, 9, reapAll, byWorkerDeath)), false},
		{"a claim that was interrupted, reaped", appended(there, at(3, 6, claimA, unknown), at(5, 7, dieP, nothing), at(8, 9, reapAll, byWorkerDeath)), true},
		{"a claim that was interrupted, not reaped", appended(there, at(3, 6, claimA, unknown), at(5, 7, dieP, nothing), at(8, 9, reapAll, nothing)), true},
		{"a late ack succeeds although the message is claimed again", appended(taken, at(5, 6, dieP, nothing), at(7, 8, reapAll, byWorkerDeath), at(9, 12, loadA, second), at(10, 13, ack, nothing)), false},
		{"a late ack is refused during the next claim", appended(taken, at(5, 6, dieP, nothing), at(7, 8, reapAll, byWorkerDeath), at(9, 12, loadA, second), at(10, 13, ack, stale)), true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if err := history.Check(tt.ops, &history.Model{RealClock: true}, Search); (err == nil) != tt.want {
				t.Errorf("linearizable: %t, want %t: %v", err == nil, tt.want, err)
			}
		})
	}
}

// Other calls may come between the commits of one call, but all of them happen
// before it returns.
func TestCheckCallsOfSeveralCommits(t *testing.T) {
	type ops = []history.Operation
	ref := func(id, gen string) queue.Ref { return queue.Ref{Queue: "mail", ID: id, Generation: gen} }
	outcomeOf := func(id string) history.Step {
		return history.Step{Op: history.Outcome, Queue: "mail", IDs: []string{id}}
	}
	is := func(r queue.Ref, state queue.State) history.Result {
		return history.Result{Outcomes: []history.Fate{{Ref: r, State: state}}}
	}
	gone := func(id string) history.Result { return is(ref(id, ""), queue.Unknown) }

	tree := history.Step{Op: history.EnqueueFlow, Queue: "mail", IDs: []string{"p"}, Children: []history.Step{enqueueA}}
	flow := ops{at(1, 2, tree, history.Result{Refs: []queue.Ref{ref("p", "g.0"), ref("a", "g.1")}, Kept: []bool{false, false}})}
	cancel := history.Step{Op: history.Cancel, Queue: "mail", IDs: []string{"p"}}
	parentWaits, childReady := is(ref("p", "g.0"), queue.Blocked), is(ref("a", "g.1"), queue.Ready)

	set := history.Step{Op: history.SetPeriodic, Queue: "mail", Schedule: history.Schedule{Name: "s", Every: time.Minute, ID: "a"}}
	due := ops{at(1, 2, set, history.Result{Until: 60000}), at(3, 4, history.Step{Op: history.Advance, Delay: time.Minute}, nothing)}
	tickReady := is(ref("a", "g.0"), queue.Ready)
	tick := delivered("g.0", 1)
	tick.Deliveries[0].Content.Source, tick.Deliveries[0].EnqueuedAt = "s", 60000

	for _, tt := range []struct {
		name string
		ops  ops
		want bool
	}{
		{"a child outlives its parent during Cancel", appended(flow, at(3, 8, cancel, nothing), at(4, 5, outcomeOf("p"), gone("p")), at(6, 7, outcomeOf("a"), childReady)), true},
		{"a child outlives Cancel", appended(flow, at(3, 4, cancel, nothing), at(5, 6, outcomeOf("a"), childReady)), false},
		{"a child is cancelled before its parent", appended(flow, at(3, 8, cancel, nothing), at(4, 5, outcomeOf("a"), gone("a")), at(6, 7, outcomeOf("p"), parentWaits)), false},
		{"a child outlives an interrupted Cancel", appended(flow, at(3, 4, cancel, unknown), at(5, 6, outcomeOf("p"), gone("p")), at(7, 8, outcomeOf("a"), childReady)), true},
		{"a child outlives the next Reap too", appended(flow, at(3, 4, cancel, unknown), at(5, 6, outcomeOf("p"), gone("p")), at(7, 8, reapAll, nothing), at(9, 10, outcomeOf("a"), childReady)), false},

		{"a tick is ready during the Claim that fires it", appended(due, at(5, 8, claimA, tick), at(6, 7, outcomeOf("a"), tickReady)), true},
		{"a tick fires without a call", appended(due, at(5, 6, outcomeOf("a"), tickReady)), false},
		{"Claim leaves a due tick", appended(due, at(5, 6, claimA, nothing)), false},
		{"Reap leaves a due tick", appended(due, at(5, 6, reapAll, nothing), at(7, 8, outcomeOf("a"), gone("a"))), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if err := history.Check(tt.ops, &history.Model{}, Search); (err == nil) != tt.want {
				t.Errorf("linearizable: %t, want %t: %v", err == nil, tt.want, err)
			}
		})
	}
}
