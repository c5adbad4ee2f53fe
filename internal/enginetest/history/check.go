package history

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
)

// An Operation is a call with the logical times of its start and end.
type Operation struct {
	Caller        int
	Input, Output any
	Call, Return  int64
}

// A Spec describes the legal sequences of operations. Step returns the states
// that an operation's input can lead to, and none if it is illegal.
type Spec struct {
	Init  any
	Step  func(state, input any) []any
	Equal func(a, b any) bool
	Hash  func(state any) uint64
}

// A Search reports whether ops have an order that obeys both their times and
// spec. Package linearize provides it.
type Search func(spec Spec, ops []Operation) bool

// Check calls [Check] on the recorded calls.
func (r *Record) Check(begin *Model, search Search) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Check(r.ops, begin, search)
}

// Check returns an error that lists the calls unless they are linearizable,
// starting from the state begin. Each input is a Step and each output a Result.
func Check(calls []Operation, begin *Model, search Search) error {
	if search(sequential(begin), commitsOf(calls)) {
		return nil
	}
	var b strings.Builder
	b.WriteString("the history is not linearizable:\n")
	for _, op := range slices.SortedFunc(slices.Values(calls), func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) }) {
		fmt.Fprintf(&b, "%d %d..%d %s -> %s\n", op.Caller, op.Call, op.Return, text(op.Input), text(op.Output))
	}
	return errors.New(b.String())
}

// A commit is one atomic part of a call. Other callers' commits may come between
// those of one call.
type commit struct {
	call     int // index in the history
	step     Step
	result   *Result // nil: not compared
	optional bool    // it may not have happened
	further  int     // number of commits of the call that must follow it
	follows  bool    // it is one of those
}

// commitsOf divides calls into commits, each with the interval of its call.
func commitsOf(calls []Operation) (out []Operation) {
	periodic := slices.ContainsFunc(calls, func(op Operation) bool { return op.Input.(Step).Op == SetPeriodic })
	for i, op := range calls {
		add := func(c commit) {
			c.call = i
			out = append(out, Operation{Caller: op.Caller, Input: c, Call: op.Call, Return: op.Return})
		}
		st := op.Input.(Step)
		got := op.Output.(Result)
		if periodic && st.claims() {
			// If it has not happened, the claim's own commit fires what is due.
			add(commit{step: Step{Op: FirePeriodic}, optional: true})
		}
		further := furtherCommits(st, got)
		if !periodic {
			further = slices.DeleteFunc(further, func(op string) bool { return op == FirePeriodic })
		}
		main := commit{step: st, optional: got.Unknown, further: len(further)}
		if !got.Unknown {
			main.result = &got
		}
		add(main)
		for _, op := range further {
			add(commit{step: Step{Op: op}, optional: got.Unknown, follows: true})
		}
	}
	return out
}

// claims reports whether the step is a claim or contains one.
func (st Step) claims() bool { return st.Op == Claim || slices.ContainsFunc(st.Changes, Step.claims) }

// A snapshot is an immutable state of the search.
type snapshot struct {
	model *Model
	parts []any // of the model
	hash  uint64
	owed  []int // sorted: the call of each further commit that is still to come
}

var hashSeed = maphash.MakeSeed()

func snapshotOf(m *Model, owed []int) snapshot {
	s := snapshot{model: m, parts: m.parts(), owed: owed}
	var h maphash.Hash
	h.SetSeed(hashSeed)
	for _, part := range s.parts {
		maphash.WriteComparable(&h, part)
	}
	s.hash = h.Sum64()
	return s
}

// after returns the states that c can lead to.
func (s snapshot) after(c commit) (states []any) {
	i, isOwed := slices.BinarySearch(s.owed, c.call)
	if c.follows && !isOwed {
		return nil
	}
	s.owed = slices.Clone(s.owed)
	if c.follows {
		s.owed = slices.Delete(s.owed, i, i+1)
	}
	for range c.further {
		s.owed = slices.Insert(s.owed, i, c.call)
	}
	if c.optional {
		states = append(states, s)
	}
	next := s.model.Clone()
	if _, ok := next.commit(c.step, c.result); ok {
		states = append(states, snapshotOf(next, s.owed))
	}
	return states
}

// sequential returns the model as a Spec. The commits made so far determine
// snapshot.owed, so it is not compared.
func sequential(begin *Model) Spec {
	return Spec{
		Init:  snapshotOf(begin.Clone(), nil),
		Step:  func(state, input any) []any { return state.(snapshot).after(input.(commit)) },
		Equal: func(a, b any) bool { return slices.Equal(a.(snapshot).parts, b.(snapshot).parts) },
		Hash:  func(a any) uint64 { return a.(snapshot).hash },
	}
}
