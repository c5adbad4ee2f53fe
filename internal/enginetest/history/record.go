package history

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"

	"example.com/holdfast/queue"
)

// ErrDied reports that a process died during a call, so the outcome is unknown.
var ErrDied = errors.New("the process died inside the call")

// A Caller makes calls one after another.
type Caller struct {
	Mix  Mix
	Make func(ctx context.Context, st Step) (Result, error)
}

// On returns a Caller.Make function for a store and its clock.
func On(s queue.Store, clock *Clock) func(context.Context, Step) (Result, error) {
	return func(ctx context.Context, st Step) (Result, error) {
		if st.Op == Advance {
			clock.Advance(st.Delay)
			return Result{}, nil
		}
		return Perform(ctx, s, st)
	}
}

// A Record is the history of calls to one store. It is safe for concurrent use.
type Record struct {
	Known   Known
	instant atomic.Int64 // logical clock for the starts and ends of calls

	mu  sync.Mutex
	ops []Operation
}

// Do makes a call and records it, unless it fails with an error other than ErrDied.
func (r *Record) Do(caller int, st Step, do func() (Result, error)) (Result, error) {
	begin := r.instant.Add(1)
	a, err := do()
	end := r.instant.Add(1)
	switch {
	case errors.Is(err, ErrDied):
		a = Result{Unknown: true}
	case err != nil:
		return a, fmt.Errorf("%s: %w", text(st), err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Known.Learn(a)
	r.ops = append(r.ops, Operation{Caller: caller, Input: st, Output: a, Call: begin, Return: end})
	return a, err
}

// Run primes the store, then runs the callers concurrently for the given number
// of calls each. A caller that dies stops without an error.
func (r *Record) Run(ctx context.Context, rng *rand.Rand, calls int, callers ...Caller) error {
	for _, st := range callers[0].Mix.Prime() {
		if err := r.one(ctx, 0, callers[0], st.With(r.Known.receiptBefore(0))); err != nil {
			return err
		}
	}
	errs := make([]error, len(callers))
	start := make(chan struct{})
	var wg sync.WaitGroup
	for i, c := range callers {
		own := rand.New(rand.NewPCG(rng.Uint64(), rng.Uint64()))
		wg.Go(func() {
			<-start
			for range calls {
				errs[i] = r.one(ctx, i, c, c.Mix.Step(own, &r.Known))
				if errs[i] != nil {
					return
				}
				runtime.Gosched() // interleave the callers even if calls are fast
			}
		})
	}
	close(start)
	wg.Wait()
	for i, err := range errs {
		if errors.Is(err, ErrDied) {
			errs[i] = nil
		}
	}
	return errors.Join(errs...)
}

func (r *Record) one(ctx context.Context, caller int, c Caller, st Step) error {
	_, err := r.Do(caller, st, func() (Result, error) { return c.Make(ctx, st) })
	return err
}

// ReadAll records reads of the whole store, to end a history.
func (r *Record) ReadAll(ctx context.Context, caller int, c Caller) error {
	for _, st := range c.Mix.ReadSteps() {
		if err := r.one(ctx, caller, c, st); err != nil {
			return err
		}
	}
	return nil
}

// ReadSteps returns the steps that read everything in the mix's queues.
func (x Mix) ReadSteps() []Step {
	out := []Step{{Op: Status, Queues: x.Queues}}
	for _, name := range x.Queues {
		out = append(out, Step{Op: List, Queue: name}, Step{Op: Cursor, Queue: name})
		for _, namespace := range []string{"", otherNamespace} {
			out = append(out, Step{Op: ListFailed, Queue: name, Space: namespace})
		}
		for _, id := range x.IDs {
			out = append(out, Step{Op: Show, Queue: name, IDs: []string{id}})
			if x.has(Outcomes) {
				out = append(out, Step{Op: Outcome, Queue: name, IDs: []string{id}})
			}
			if x.has(Flows) {
				out = append(out, Step{Op: Children, Queue: name, IDs: []string{id}})
			}
		}
		if x.has(Outcomes) {
			out = append(out, Step{Op: ListFinished, Queue: name})
		}
		if x.has(Groups) {
			out = append(out, Step{Op: ListGroups, Queue: name})
		}
		if x.has(Schedules) {
			out = append(out, Step{Op: ListPeriodic, Queue: name})
		}
	}
	return out
}

// Calls returns the number of recorded calls and of those with unknown outcome.
func (r *Record) Calls() (all, unknown int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, op := range r.ops {
		if op.Output.(Result).Unknown {
			unknown++
		}
	}
	return len(r.ops), unknown
}
