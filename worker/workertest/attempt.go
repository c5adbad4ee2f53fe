package workertest

import (
	"context"
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// These limits are in real time. A handler that is not blocked reaches neither.
const (
	attemptLimit = 30 * time.Second // for one attempt
	stopLimit    = time.Second      // for the goroutines of a dead attempt to stop
)

var errCrashed = fmt.Errorf("workertest.Crash has ended this attempt: %w", queue.ErrLost)

// An attempt is the worker.Host of one attempt in a run. Once it is dead, it
// blocks every goroutine of the handler that calls it, until the run has ended.
type attempt struct {
	run     *run
	message *message
	receipt queue.Receipt
	cancel  context.CancelCauseFunc // of the handler's context

	died        chan struct{} // closed at the crash
	stepStopped chan struct{} // the function of a step has returned
	returned    chan struct{} // closed when the handler has returned

	// Guarded by run.mu.
	dead       bool
	savedSteps int                     // in the message's checkpoint
	unsaved    map[string]*unsavedStep // by name
	events     []string                // for the report
}

// An unsavedStep has begun, and has been neither saved nor failed.
type unsavedStep struct {
	parent  string // the step around it, or ""
	running bool   // its function has not returned
}

// An attemptFunc calls worker.RunAttempt with a delivery and a typed handler.
type attemptFunc func(context.Context, worker.Host) (worker.Settlement, error)

// perform runs the handler through runAttempt, and settles the message as a
// worker would or, after a crash, reaps it.
func (a *attempt) perform(ctx context.Context, maxExpiries uint64, runAttempt attemptFunc) (crashed bool, _ error) {
	// Only the end of the run cancels a dead handler's context.
	handlerCtx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	a.cancel = cancel
	var settlement worker.Settlement
	var invalid error
	go func() {
		defer close(a.returned)
		settlement, invalid = runAttempt(handlerCtx, a)
	}()
	select {
	case <-a.returned:
		cancel(nil)
		if invalid != nil {
			return false, invalid
		}
		if err := a.settle(ctx, settlement); err != nil {
			return false, err
		}
	case <-a.died:
	case <-time.After(attemptLimit):
		return false, a.abandon(fmt.Errorf("the handler has not returned after %s of real time; "+
			"it may wait for a lock that a crashed attempt holds, which World.Start should create", attemptLimit))
	case <-ctx.Done():
		return false, a.abandon(fmt.Errorf("the handler has not returned: %w", ctx.Err()))
	}
	select {
	case <-a.died:
	default:
		return false, nil
	}

	a.awaitSteps()
	a.run.clock.Add(queue.DefaultLease.Milliseconds()) // the lease expires
	_, err := a.run.store.Reap(ctx, queue.ReapOptions{MaxExpiries: maxExpiries})
	return true, err
}

// abandon ends an attempt whose handler is still running, and returns reason.
func (a *attempt) abandon(reason error) error {
	a.run.mu.Lock()
	defer a.run.mu.Unlock()
	a.dead = true
	a.events = append(a.events, "still running")
	return reason
}

// settle commits what the handler has asked for, unless the attempt dies first.
func (a *attempt) settle(ctx context.Context, s worker.Settlement) error {
	var changes []queue.Change
	var commits []string // that have points
	event := ""
	if s.Checkpoint != nil {
		steps, err := rules.DecodeSteps(s.Checkpoint)
		if err != nil {
			return err
		}
		changes = append(changes, queue.CheckpointChange{Receipt: a.receipt, Checkpoint: s.Checkpoint})
		commits = append(commits, fmt.Sprintf("sleep %q", steps[len(steps)-1].Name))
	}
	changes = append(changes, s.Settle)
	if s.Action == worker.ActionAck || s.Action == worker.ActionDiscard {
		commits = append(commits, "the ack")
	}
	if len(commits) == 0 {
		event, _, _ = strings.Cut(fmt.Sprintf("%s: %s", s.Action, s.Error), "\n")
	}
	changes = append(changes, s.Changes...)

	a.run.mu.Lock()
	defer a.run.mu.Unlock()
	if a.dead {
		return nil
	}
	err := a.commit(func() error {
		_, err := a.run.store.Update(ctx, changes...)
		return err
	}, commits...)
	if event != "" {
		a.events = append(a.events, event)
	}
	if s.Warning != nil {
		a.events = append(a.events, "warning: "+s.Warning.Error())
	}
	if err != nil && !a.dead {
		return fmt.Errorf("the store refused the handler's %s: %w", s.Action, err)
	}
	return nil
}

// commit calls save between the points before and after each thing that it
// saves. It does not call save in a dead attempt. The caller holds run.mu.
func (a *attempt) commit(save func() error, things ...string) error {
	for _, thing := range things {
		a.reach(point{commit: thing})
	}
	if a.dead {
		return errCrashed
	}
	if err := save(); err != nil {
		return err
	}
	for _, thing := range things {
		a.events = append(a.events, "saved "+thing)
	}
	for _, thing := range things {
		a.reach(point{commit: thing, after: true})
	}
	return nil
}

// reach records a point, and kills the attempt if the run crashes there. The
// caller holds run.mu.
func (a *attempt) reach(p point) {
	r := a.run
	if a.dead || r.crashed != nil {
		return
	}
	p.message = a.message.number
	if r.crashAt(len(r.points), p) {
		r.crashed = &p
		a.dead = true
		a.events = append(a.events, "crashed")
		close(a.died)
	}
	r.points = append(r.points, p)
}

// stopIfDead returns err if the attempt is alive. Otherwise it blocks until the
// run has ended.
func (a *attempt) stopIfDead(err error) error {
	a.run.mu.Lock()
	dead := a.dead
	a.run.mu.Unlock()
	if !dead {
		return err
	}
	<-a.run.ended
	return errCrashed
}

func (a *attempt) SaveCheckpoint(ctx context.Context, checkpoint []byte) error {
	steps, err := rules.DecodeSteps(checkpoint)
	if err != nil {
		return err
	}
	a.run.mu.Lock()
	added := steps[a.savedSteps:] // parallel steps may share a save
	var things []string
	for _, s := range added {
		things = append(things, fmt.Sprintf("step %q", s.Name))
	}
	err = a.commit(func() error {
		return a.run.store.SaveCheckpoint(context.WithoutCancel(ctx), a.receipt, checkpoint)
	}, things...)
	if err == nil && !a.dead {
		a.savedSteps = len(steps)
		for _, s := range added {
			delete(a.unsaved, s.Name)
		}
	}
	a.run.mu.Unlock()
	return a.stopIfDead(err)
}

func (a *attempt) RunStep(name, parent string, run func() error) (err error) {
	step := &unsavedStep{parent: parent}
	a.run.mu.Lock()
	a.unsaved[name] = step
	step.running = !a.dead
	starts := step.running
	a.run.mu.Unlock()

	succeeded := false
	defer func() { // also after a panic, which a dead handler must not recover
		a.run.mu.Lock()
		step.running = false
		dead := a.dead
		if !succeeded && !dead {
			delete(a.unsaved, name)
			a.events = append(a.events, fmt.Sprintf("step %q did not finish", name))
		}
		a.run.mu.Unlock()
		if dead {
			select {
			case a.stepStopped <- struct{}{}:
			default:
			}
			err = a.stopIfDead(err)
		}
	}()
	if !starts {
		return errCrashed
	}
	err = run()
	succeeded = err == nil
	return err
}

// awaitSteps waits until no step of a dead attempt has effects any more. In a
// real crash they would have ended before the next attempt began.
func (a *attempt) awaitSteps() {
	limit := time.After(stopLimit)
	for a.stepsAreRunning() {
		select {
		case <-a.stepStopped:
		case <-limit:
			return
		}
	}
}

// stepsAreRunning reports whether the function of a step is running, other than
// one that waits for a step nested in it.
func (a *attempt) stepsAreRunning() bool {
	a.run.mu.Lock()
	defer a.run.mu.Unlock()
	waiting := map[string]bool{}
	for _, s := range a.unsaved {
		waiting[s.parent] = true
	}
	for name, s := range a.unsaved {
		if s.running && !waiting[name] {
			return true
		}
	}
	return false
}

func (a *attempt) SetProgress([]byte) {}

func (a *attempt) ChildOutcomes(ctx context.Context) ([]queue.Outcome, error) {
	return a.run.store.Children(ctx, a.receipt.Ref())
}
