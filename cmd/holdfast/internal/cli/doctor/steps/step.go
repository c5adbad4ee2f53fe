package steps

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"example.com/holdfast/queue"
)

// Limits on the number of messages in the store.
const (
	maxLive   = 24
	maxLeased = 6
	maxFailed = 6
)

// ErrDiverged is returned by Do when a step succeeds with an unexpected result.
var ErrDiverged = errors.New("the store returned an unexpected result")

// A step is one store call and its effect on the model. perform runs before the
// model advances; after is the predicted state.
type step struct {
	name    string
	apply   func(after *State)
	perform func(ctx context.Context, q queue.Store, after *State) error
}

// claiming makes claims that outlive the process, so that a kill does not
// change the expected state.
func claiming(n int) queue.ClaimOptions {
	return queue.ClaimOptions{Max: n, Lease: queue.NoDeadline, WithoutHolder: true}
}

// next chooses the next step from the seed and the state alone.
func (s *State) next() step {
	r := rand.New(rand.NewPCG(s.Seed, ^s.Steps))
	leased, pending, fresh := s.count()
	kinds := [...]struct {
		weight int
		is     bool // possible in this state
		make   func(*State, *rand.Rand) step
	}{
		{5, len(s.live) < maxLive-3, enqueueOne},
		{2, len(s.live) < maxLive-3, enqueueSome},
		{2, fresh > 0, replaceOne},
		{6, pending > 0 && leased < maxLeased-1, claimSome},
		{5, leased > 0, ackOne},
		{2, leased > 0, retryOne},
		{2, leased > 0, releaseOne},
		{2, leased > 0 && len(s.failed) < maxFailed, failOne},
		{2, len(s.failed) > 0, reprocessOne},
		{1, len(s.failed) > 0, purgeOne},
		{3, leased > 0 && pending > 0, updateAll},
	}
	sum := 0
	for _, k := range kinds {
		if k.is {
			sum += k.weight
		}
	}
	for at, i := r.IntN(sum), 0; ; i++ {
		k := kinds[i]
		if !k.is {
			continue
		}
		at -= k.weight
		if at < 0 {
			return k.make(s, r)
		}
	}
}

// count returns the numbers of leased, pending and never-claimed messages.
func (s *State) count() (leased, pending, fresh int) {
	for _, m := range s.live {
		switch {
		case m.leased:
			leased++
		default:
			pending++
			if !m.returned {
				fresh++
			}
		}
	}
	return leased, pending, fresh
}

// pick returns the ID of a message that satisfies the predicate.
func (s *State) pick(r *rand.Rand, is func(message) bool) string {
	n := 0
	for _, m := range s.live {
		if is(m) {
			n++
		}
	}
	at := r.IntN(n)
	i := slices.IndexFunc(s.live, func(m message) bool {
		if is(m) {
			at--
		}
		return at < 0
	})
	return s.live[i].id
}

func (s *State) pickLeased(r *rand.Rand) string {
	return s.pick(r, func(m message) bool { return m.leased })
}

// fresh returns an unused payload number and message ID.
func (s *State) fresh(ahead uint64) (id string, body uint64) {
	body = s.bodies + 1 + ahead
	return fmt.Sprintf("m-%07d", body), body
}

// Skip advances the model by one step without a store.
func (s *State) Skip() {
	s.next().apply(s)
	s.Steps++
}

// Do performs the next step on the store, and advances the model if the result
// is as predicted. After a store error the step may still have committed.
func (s *State) Do(ctx context.Context, q queue.Store) error {
	x := s.next()
	after := s.Clone()
	x.apply(after)
	after.Steps++
	if err := x.perform(ctx, q, after); err != nil {
		return fmt.Errorf("step %d (%s): %w", after.Steps, x.name, err)
	}
	*s = *after
	return nil
}
