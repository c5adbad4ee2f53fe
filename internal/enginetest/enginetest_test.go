package enginetest

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/enginetest/linearize"
	"example.com/holdfast/queue"
)

func inMemory(wrap func(queue.Store) queue.Store) Open {
	return func(_ *testing.T, clock *history.Clock, _ uint64) (a, b queue.Store) {
		s := wrap(memory.New(&memory.Options{Now: clock.Now}))
		return s, s
	}
}

func TestCorrectStorePasses(t *testing.T) {
	open := inMemory(func(s queue.Store) queue.Store { return s })
	Differential(t, open)
	Linearizable(t, open, DuringCalls, linearize.Search)
}

// oneStepClear counts only the messages of a removal's first step.
type oneStepClear struct{ queue.Store }

func (s oneStepClear) Clear(ctx context.Context, name string, o queue.ClearOptions) (uint64, error) {
	n, err := s.Store.Clear(ctx, name, o)
	return min(n, 500), err
}

// untypedError keeps only the text of an error.
type untypedError struct{ queue.Store }

func (s untypedError) Ack(ctx context.Context, r queue.Receipt) error {
	if err := s.Store.Ack(ctx, r); err != nil {
		return errors.New(err.Error())
	}
	return nil
}

type alwaysDue struct{ queue.Store }

func (alwaysDue) WaitDue(context.Context, ...string) error { return nil }

func TestFaultsAreDetected(t *testing.T) {
	detects := func(name string, check func(*testing.T, Open, uint64) error, seeds uint64, wrap func(queue.Store) queue.Store) {
		for seed := range seeds {
			if check(t, inMemory(wrap), seed) != nil {
				return
			}
		}
		t.Errorf("not detected: %s", name)
	}
	for _, fault := range []inject.StoreFault{inject.AcceptStaleReceipt, inject.LoseMessage, inject.DeliverTwice, inject.SplitUpdate} {
		detects("differential: "+string(fault), differential, 6, fault.Wrap)
		detects("linearizable: "+string(fault), linearizability{BetweenCalls, linearize.Search}.check, 1000, fault.Wrap)
	}
	detects("one-step clear", differential, 6, func(s queue.Store) queue.Store { return oneStepClear{s} })
	detects("untyped error", differential, 6, func(s queue.Store) queue.Store { return untypedError{s} })
	detects("always due", differential, 6, func(s queue.Store) queue.Store { return alwaysDue{s} })
}

// Both model checks find a fault in each feature, with a theme that has it.
func TestFeatureFaultsAreDetected(t *testing.T) {
	testrun.NeedFull(t, "searches hundreds of histories")
	needs := map[inject.StoreFault]history.Features{
		inject.IgnoreLostChild:   history.Flows | history.Cancellation,
		inject.SpareDescendants:  history.Flows | history.Cancellation,
		inject.IgnoreUniqueKey:   history.UniqueKeys,
		inject.IgnorePriority:    history.Priorities | history.Schedules,
		inject.ExceedConcurrency: history.Limits,
		inject.ExceedRate:        history.Limits,
		inject.RestartSchedule:   history.Schedules,
		inject.DropResult:        history.Outcomes,
	}
	sequence := func(t *testing.T, open Open, seed uint64) error {
		clock := history.NewClock()
		s, _ := open(t, clock, seed)
		c := history.Caller{Mix: history.Standard.With(time.Minute).Theme(seed), Make: history.On(s, clock)}
		return history.CheckSequence(t.Context(), c, seed, 60, nil)
	}
	for _, fault := range inject.FeatureFaults {
		theme := slices.IndexFunc(history.Themes, func(f history.Features) bool { return f&needs[fault] == needs[fault] })
		detects := func(check func(*testing.T, Open, uint64) error) bool {
			for round := range 2000 {
				if check(t, inMemory(fault.Wrap), uint64(round*len(history.Themes)+theme)) != nil {
					t.Logf("%s: found in history %d", fault, round+1)
					return true
				}
			}
			return false
		}
		if !detects(sequence) {
			t.Errorf("not detected in a sequence: %s", fault)
		}
		if !detects(linearizability{BetweenCalls, linearize.Search}.check) {
			t.Errorf("not detected in concurrent calls: %s", fault)
		}
	}
}

func TestProgramCoversEveryMethod(t *testing.T) {
	p, succeeded := newProgram(t.Context(), 2), map[string]bool{}
	for _, method := range []string{"Close", "ID", "Unwrap", "Resolve", "CollectGarbage", "WaitGarbage"} {
		succeeded[method] = true // their results depend on the engine
	}
	p.store = memory.New(&memory.Options{Now: p.clock.Now})
	for step := range 3 * steps {
		for _, line := range p.step(step) {
			if method, rest, _ := strings.Cut(line, "["); !strings.Contains(rest, " error ") {
				succeeded[method] = true
			}
		}
	}
	for method := range reflect.TypeFor[queue.Store]().Methods() {
		if !succeeded[method.Name] {
			t.Errorf("no call of %s succeeded", method.Name)
		}
	}
}
