package conformance

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// An Engine is one empty store under test.
type Engine struct {
	// Store is closed by the suite only to test Close. The caller must close it
	// in its own cleanup.
	Store queue.Store

	// Now reads the engine's fake clock. It must start at a whole millisecond
	// between the years 1971 and 9000, and move only by Advance and Jump.
	Now func() time.Time

	// Advance moves the clock forward and makes blocked calls read it again.
	Advance func(d time.Duration)

	// Jump sets the wall clock forward or back, while no time passes. Nil: Advance,
	// for an engine that has no other clock.
	Jump func(d time.Duration)

	// Parked returns the number of calls blocked in a Wait method of this store.
	// If it is nil, a test may send its wake-up before the call has blocked.
	Parked func() int

	// MaxPayloadBytes is the store's size limit. Zero:
	// [rules.DefaultMaxPayloadBytes].
	MaxPayloadBytes int

	// MaxPayloadDepth is the store's nesting limit. Zero:
	// [rules.DefaultMaxPayloadDepth].
	MaxPayloadDepth int
}

// A testCase is a subtest with its own store.
type testCase struct {
	name string
	run  func(s *fixture)
}

// groups lists all cases. Each group is defined in the file of the same name.
var groups = []struct {
	name  string
	cases []testCase
}{
	{"enqueue", enqueueCases},
	{"replace", replaceCases},
	{"batch", batchCases},
	{"claim", claimCases},
	{"order", orderCases},
	{"load", loadCases},
	{"settle", settleCases},
	{"fence", fenceCases},
	{"retry", retryCases},
	{"release", releaseCases},
	{"extend", extendCases},
	{"fail", failCases},
	{"reap", reapCases},
	{"checkpoint", checkpointCases},
	{"migrate", migrateCases},
	{"reprocess", reprocessCases},
	{"matrix", matrixCases()},
	{"keys", keyCases},
	{"blocking", blockingCases},
	{"groups", groupCases},
	{"update", updateCases},
	{"combined", combinedCases},
	{"rollback", rollbackCases},
	{"cursor", cursorCases},
	{"namespaces", namespaceCases},
	{"pause", pauseCases},
	{"clear", clearCases},
	{"status", statusCases},
	{"concurrent", concurrentCases},
	{"wait", waitCases},
	{"due", dueCases},
	{"contexts", contextCases},
	{"payloads", payloadCases},
	{"lists", listCases},
	{"endings", endingCases()},
	{"outcomes", outcomeCases},
	{"history", historyCases},
	{"finished", finishedCases},
	{"unique", uniqueCases},
	{"cancel", cancelCases},
	{"flows", flowCases},
	{"periodic", periodicCases},
	{"limits", limitCases},
	{"expiry", expiryCases},
	{"cap", capCases},
	{"clocks", clockCases},
	{"health", healthCases},
	{"fields", fieldCases},
	{"isolation", isolationCases},
	{"close", closeCases},
}

// Run runs the suite. open must return a new, empty store for each subtest.
// The subtests run in parallel.
func Run(t *testing.T, open func(t *testing.T) Engine) { RunSample(t, open, 1) }

// RunSample is like Run, but runs only one in every step cases of each group,
// unless the run is exhaustive.
func RunSample(t *testing.T, open func(t *testing.T) Engine, step int) {
	run(t, open, (*testing.T).Parallel, step)
}

// Sampled returns open for about one in n cases of a quick run, and skips the
// others. It suits an engine whose rules another engine tests in full. The cases
// that show that every field is stored always run.
func Sampled(n uint32, open func(t *testing.T) Engine) func(t *testing.T) Engine {
	return func(t *testing.T) Engine {
		if !strings.Contains(t.Name(), "/fields/") {
			testrun.Sample(t, n)
		}
		return open(t)
	}
}

// RunInOrder is like Run, but runs one subtest at a time. With -failfast it
// stops at the first failure, before a faulty store can block a later subtest.
func RunInOrder(t *testing.T, open func(t *testing.T) Engine) { run(t, open, func(*testing.T) {}, 1) }

func run(t *testing.T, open func(t *testing.T) Engine, start func(*testing.T), step int) {
	for i, g := range groups {
		t.Run(g.name, func(t *testing.T) {
			start(t)
			for _, c := range sample(g.cases, i, step) {
				t.Run(c.name, func(t *testing.T) {
					start(t)
					s := newFixture(t, open(t))
					c.run(s)
					s.audit()
				})
			}
		})
	}
}

// newFixture validates e and fills in its defaults.
func newFixture(t *testing.T, e Engine) *fixture {
	t.Helper()
	if e.Store == nil || e.Now == nil || e.Advance == nil {
		t.Fatal("the engine lacks Store, Now or Advance")
	}
	if now := e.Now(); !now.Equal(now.Truncate(time.Millisecond)) || now.Year() < 1971 || now.Year() >= 9000 {
		t.Fatalf("the engine's clock begins at %s: want a whole millisecond between 1971 and 9000", now)
	}
	if e.Jump == nil {
		e.Jump = e.Advance
	}
	if e.MaxPayloadBytes == 0 {
		e.MaxPayloadBytes = rules.DefaultMaxPayloadBytes
	}
	if e.MaxPayloadDepth == 0 {
		e.MaxPayloadDepth = rules.DefaultMaxPayloadDepth
	}
	return &fixture{T: t, Engine: e, ctx: t.Context(), spaces: map[string]bool{"": true}}
}

// yield lets other goroutines run when there is no event to wait for.
func yield() {
	for range 100 {
		runtime.Gosched()
	}
}

// sample returns all values in an exhaustive run. Otherwise it returns one in
// every step of them, and a different choice for each turn of the caller's loop.
func sample[T any](all []T, turn, step int) (chosen []T) {
	if testrun.Exhaustive() {
		return all
	}
	for i := turn % step; i < len(all); i += step {
		chosen = append(chosen, all[i])
	}
	return chosen
}
