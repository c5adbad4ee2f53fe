package history

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
)

// CheckSequence is the stateful property test. It makes n random calls on an
// empty store whose clock is at Begin, and compares each result with the model.
// After each call it also compares the store's contents and runs check, unless
// that is nil. An error lists the calls made; the same seed repeats them. A mix
// with features starts with the steps of [Mix.Prime].
func CheckSequence(ctx context.Context, c Caller, seed uint64, n int, check func() error) error {
	rng := rand.New(rand.NewPCG(seed, 0))
	model := &Model{Now: Begin}
	var known Known
	compare := func(steps []Step) error {
		for _, st := range steps {
			got, err := c.Make(ctx, st)
			if err != nil {
				return fmt.Errorf("%s: %w", text(st), err)
			}
			if want, ok := model.Apply(st, &got); !ok {
				return fmt.Errorf("%s\n got %s\nwant %s", text(st), text(got), text(want))
			}
			known.Learn(got)
		}
		if check == nil {
			return nil
		}
		return check()
	}
	var calls strings.Builder
	var prime []Step
	if c.Mix.Features != 0 {
		prime = c.Mix.Prime()
	}
	for i := range n {
		st := c.Mix.Step(rng, &known)
		if i < len(prime) {
			st = prime[i].With(known.receiptBefore(0))
		}
		fmt.Fprintln(&calls, text(st))
		if err := compare(append([]Step{st}, c.Mix.ReadSteps()...)); err != nil {
			return fmt.Errorf("seed %d:\n%s\n%w", seed, &calls, err)
		}
	}
	return nil
}
