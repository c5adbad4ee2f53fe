package workertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// A World is one job together with fakes of everything that it affects, such as a
// folder or a payment provider. [Crash] needs a new one for each run.
type World[T any] struct {
	// Value is the payload of the job. For a handler of several kinds, such as
	// Router.Dispatch, T is json.RawMessage.
	Value T

	// Start returns the handler. It is called at the start and after the crash, so
	// create here whatever a process keeps in memory, such as locks and caches.
	Start func() worker.Handler[T]

	// Check judges the job's effects once it has ended. It may read the store, for
	// example to find follow-ups.
	Check func(queue.Outcome) error

	// Queue is the job's queue. The handler also runs the other messages in it,
	// such as follow-ups. Those in other queues stay there. Empty: "test".
	Queue string

	// Enqueue has the job's ID, kind, headers and so on. An empty ID: "job".
	Enqueue queue.EnqueueOptions

	// Options are the worker's. Crash uses Middleware, Timeout and Retry.
	Options worker.Options

	// MayFail leaves failed messages to Check. False: they fail the run.
	MayFail bool

	// MaxAttempts is the number of attempts, of all messages together, after which
	// the job is reported as never finishing. Zero: 1,000.
	MaxAttempts int
}

// Crash tests that a job survives the death of its worker. It runs the job to its
// end on the memory engine, first undisturbed, and then once for each point of
// that run, with one crash there. The points are just before and just after each
// saved step, sleep, ack and call of SaveCheckpoint on the store. A step that is
// not saved yet has had its effects, and runs again.
//
// Crash calls newWorld for each run, with an empty store and that store's clock.
// Retries, snoozes, pauses and sleeps move this clock and take no real time.
// time.Now, time.Sleep and Options.Timeout remain real.
//
// After each run Crash calls World.Check. It returns nil if every run has passed.
// Otherwise its error names the first point that failed, lists the attempts of
// that run, and wraps the error from Check. A run also fails if a message fails,
// if the job does not finish within World.MaxAttempts, if an attempt takes 30
// real seconds, or if ctx ends. An incomplete World returns queue.ErrInvalid.
//
// At a crash the handler gets no error, its context does not end and its deferred
// calls do not run. Each of its goroutines stops when it next starts or finishes
// a step or saves a checkpoint. Steps that are running in other goroutines get up
// to a second to get there, and are not saved. Crash cannot stop a goroutine that
// does none of this. Only after Check do the stopped calls return queue.ErrLost,
// so that the goroutines end. Worlds must therefore share nothing that changes.
func Crash[T any](ctx context.Context, newWorld func(store queue.Store, now func() time.Time) World[T]) error {
	if newWorld == nil {
		return fmt.Errorf("newWorld is nil: %w", queue.ErrInvalid)
	}
	undisturbed := newRun(func(int, point) bool { return false })
	if err := play(ctx, undisturbed, newWorld); err != nil {
		return undisturbed.explain("without a crash", err)
	}
	points := undisturbed.points
	for i, p := range points {
		// The name finds a step that runs in parallel with others, and so has no
		// fixed position. The position finds one whose name differs between worlds,
		// as the path of a temporary file does.
		r := newRun(func(_ int, reached point) bool { return reached == p })
		err := play(ctx, r, newWorld)
		if err == nil && r.crashed == nil && len(r.points) == len(points) {
			r = newRun(func(position int, _ point) bool { return position == i })
			err = play(ctx, r, newWorld)
		}
		if r.crashed == nil {
			return r.explain(fmt.Sprintf("in the run for a crash %s, which did not get there", p), cmp.Or(err, errWorldsDiffer))
		}
		if err != nil {
			return r.explain(fmt.Sprintf("with a crash %s (point %d of %d)", r.crashed, i+1, len(points)), err)
		}
	}
	return nil
}

var errWorldsDiffer = errors.New("every world must be new, and behave as the first did; give random faults a fixed seed")

// A point is a moment at which a run can crash.
type point struct {
	after   bool   // the commit; false: before it
	commit  string // such as `step "upload"` or "the ack"
	message int    // counted from 1 in the order of the first claims
}

func (p point) String() string {
	when := "before"
	if p.after {
		when = "after"
	}
	if p.message > 1 {
		return fmt.Sprintf("%s %s of message %d was saved", when, p.commit, p.message)
	}
	return fmt.Sprintf("%s %s was saved", when, p.commit)
}
