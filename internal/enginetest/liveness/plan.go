package liveness

import (
	"math/rand/v2"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// The queues of every seed.
const (
	mainQueue    = "main"
	limitedQueue = "limited" // may have concurrency and rate limits, also for its groups
	pausedQueue  = "pauses"  // is paused now and then
	sideQueue    = "side"    // has a worker of its own
)

var allQueues = []string{mainQueue, limitedQueue, pausedQueue, sideQueue}

// Kinds of message besides the empty one, which every worker handles.
const (
	newKind    = "new"    // an old worker has no handler for it
	orphanKind = "orphan" // no worker has one
)

// A plan holds the options that a seed has chosen.
type plan struct {
	lease, reapEvery time.Duration
	collectEvery     time.Duration
	retry            worker.RetryPolicy
	limits           queue.Settings // of limitedQueue
	bootID           string
	services         []*service
}

func newPlan(r dice) plan {
	p := plan{
		lease:        pick(r, 10*time.Second, 30*time.Second, queue.DefaultLease),
		reapEvery:    pick(r, rules.DefaultReapEvery, 30*time.Second, time.Minute),
		collectEvery: pick(r, 10*time.Minute, time.Hour, time.Hour),
		retry:        worker.RetryPolicy{Max: time.Minute, MaxFailures: 5, MaxExpiries: pick[uint64](r, 4, 5, 10)},
		limits:       queue.Settings{Concurrency: pick(r, 0, 1, 2)},
		bootID:       pick(r, "", "11111111-2222-3333-4444-555555555555"),
	}
	if r.chance(0.5) {
		p.limits.Rate.Count = pick(r, 2, 5)
		p.limits.Rate.Per = pick(r, 5*time.Second, 15*time.Second)
	}
	p.limits.GroupConcurrency = pick(r, 0, 1)
	if r.chance(0.5) {
		p.limits.GroupRate.Count = 1
		p.limits.GroupRate.Per = pick(r, 5*time.Second, 20*time.Second)
	}
	shared := []string{limitedQueue, mainQueue, pausedQueue}
	p.services = []*service{
		{name: "first", queues: shared, concurrency: pick(r, 2, 4, 8), weighted: r.chance(0.5)},
		{name: "side", queues: []string{sideQueue}, concurrency: pick(r, 1, 2)},
	}
	if r.chance(0.7) {
		second := &service{name: "second", queues: pick(r, shared, []string{mainQueue}), concurrency: pick(r, 1, 4, 8)}
		second.old = r.chance(0.5)
		p.services = append(p.services, second)
	}
	return p
}

// The parts of the bounds on waiting.
const (
	// wakeBound is how long a worker with a free slot may take to claim a message
	// that has become ready. Without filesystem events it polls every second.
	wakeBound = 2 * time.Second

	// longestBackoff is the worker's longest pause after a failed store call.
	longestBackoff = 30 * time.Second

	// restartDelay is how long the supervisor waits before it starts a worker
	// again.
	restartDelay = 10 * time.Second
)

// recoveryBound is how long after the last fault the bound on waking applies
// again. A worker may be backing off or restarting. Then a dead worker's lease
// has to expire, or a reap is postponed by one lease after a clock jump, and the
// next reap has to come round.
func (p plan) recoveryBound() time.Duration {
	return max(longestBackoff, restartDelay) + p.lease + p.longestReapInterval()
}

// longestReapInterval is reapEvery with the worker's jitter of 10%.
func (p plan) longestReapInterval() time.Duration { return p.reapEvery * 11 / 10 }

// dice makes the random choices of one goroutine.
type dice struct{ *rand.Rand }

// newDice returns one of the independent streams of a seed.
func newDice(seed, stream uint64) dice { return dice{rand.New(rand.NewPCG(mix(seed), mix(stream)))} }

func (r dice) chance(p float64) bool { return r.Float64() < p }

// between returns a duration with nanosecond resolution, so that two timers
// hardly ever fire together.
func (r dice) between(least, most time.Duration) time.Duration {
	return least + time.Duration(r.Int64N(int64(most-least)+1))
}

func pick[T any](r dice, choices ...T) T { return choices[r.IntN(len(choices))] }

// some returns a random subset of choices. A seed that omits some features
// drives the others harder.
func some[T any](r dice, p float64, choices ...T) (subset []T) {
	for _, c := range choices {
		if r.chance(p) {
			subset = append(subset, c)
		}
	}
	return subset
}

// mix hashes numbers.
func mix(numbers ...uint64) (sum uint64) {
	for _, n := range numbers {
		var source rand.PCG
		source.Seed(sum, n)
		sum = source.Uint64()
	}
	return sum
}
