package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// A journal holds the steps of one attempt. The handler's context carries it.
type journal struct {
	receipt  queue.Receipt
	host     Host
	save     func(checkpoint []byte) error // makes it durable
	attached *attachments                  // by OnAck and SetResult

	// saving is held during save, so that an older checkpoint never replaces a
	// newer one. It is taken before mu.
	saving sync.Mutex
	saved  int // number of steps in the last save

	mu         sync.Mutex
	checkpoint []byte               // as delivered, or the encoding of steps
	steps      []rules.Step         // decoded by the first step
	used       map[string]*stepCall // the last call of each name in this attempt
	running    []*stepCall          // the calls that have not returned, oldest first
	calls      int
	stopped    error // why no further step may start
}

type journalKey struct{}

func journalOf(ctx context.Context) (*journal, error) {
	j, ok := ctx.Value(journalKey{}).(*journal)
	if !ok {
		return nil, fmt.Errorf("a step needs the context of a handler; in a test, use workertest.Try: %w", queue.ErrInvalid)
	}
	return j, nil
}

// begin starts a call, which the caller must end with leave. It also returns the
// step if an earlier call has finished it. Otherwise the caller may run the step.
func (j *journal) begin(ctx context.Context, name string) (*stepCall, *rules.Step, error) {
	c := &stepCall{name: rules.StepName(name), goroutine: goroutineID(), ended: make(chan struct{})}
	j.mu.Lock()
	defer j.mu.Unlock()
	c.parent = j.enclosing(ctx, c.goroutine)
	if err := j.awaitName(ctx, c); err != nil {
		return nil, nil, err
	}
	saved, err := j.find(c.name)
	if err != nil {
		j.stopped = stepFailure(c.name, err)
		return nil, nil, j.stopped
	}
	if saved == nil && ctx.Err() != nil {
		return nil, nil, notStarted(ctx, c.name)
	}
	c.number = j.calls
	j.calls++
	j.used[c.name] = c
	j.running = append(j.running, c)
	return c, saved, nil
}

// find returns the finished step with a name, or nil. It returns an error if
// such a step must not run.
func (j *journal) find(name string) (_ *rules.Step, err error) {
	if j.used == nil {
		j.steps, err = rules.DecodeSteps(j.checkpoint)
		if err != nil {
			return nil, fmt.Errorf("%v; reprocess the message from the start: %w", err, queue.ErrInvalidPayload)
		}
		j.used = map[string]*stepCall{}
	}
	if i := slices.IndexFunc(j.steps, func(s rules.Step) bool { return s.Name == name }); i >= 0 {
		return new(j.steps[i]), nil
	}
	// Do not start work that cannot be recorded even with an empty result, of
	// which this is the longest.
	_, err = j.encodeWith(j.newStep(name, []byte("false")))
	return nil, err
}

func (j *journal) newStep(name string, result []byte) rules.Step {
	return rules.Step{Name: name, Attempt: j.receipt.Attempt, At: time.Now().UnixMilli(), Result: result}
}

// encodeWith returns the checkpoint that also records s.
func (j *journal) encodeWith(s rules.Step) ([]byte, error) {
	checkpoint, err := rules.EncodeSteps(append(slices.Clip(j.steps), s))
	if err != nil {
		return nil, fmt.Errorf("its result is not valid JSON: %w", queue.ErrInvalidPayload)
	}
	if len(checkpoint) > rules.MaxCheckpointBytes {
		return nil, fmt.Errorf("the checkpoint would have %d bytes with it and the %d steps before it, the limit is %d; "+
			"enqueue a message for each item instead of running a step for it, or return smaller results: %w",
			len(checkpoint), len(j.steps), rules.MaxCheckpointBytes, queue.ErrTooLarge)
	}
	return checkpoint, validate.Checkpoint(checkpoint)
}

// finish records a step and returns when that is durable. Steps that finish
// during a save share the next one.
func (j *journal) finish(c *stepCall, result []byte) error {
	name := c.name
	position, err := j.add(c, result)
	if err != nil {
		return j.fail(name, err)
	}
	j.saving.Lock()
	defer j.saving.Unlock()
	if position < j.saved {
		return nil
	}
	j.mu.Lock()
	checkpoint, count := j.checkpoint, len(j.steps)
	j.mu.Unlock()
	switch err := j.save(checkpoint); {
	case errors.Is(err, queue.ErrInvalidPayload): // the handler has saved its own checkpoint
		return j.fail(name, err)
	case errors.Is(err, queue.ErrFull):
		return j.stop(&noSpace{fmt.Errorf("step %q finished, but was not saved: %w", name, err)})
	case err != nil:
		return j.stop(fmt.Errorf("step %q finished, but was not saved: %w", name, err))
	}
	j.saved = count
	return nil
}

// noSpace is the directive for a step that a full store could not save. That is
// not the message's fault, so it is snoozed, as in settler.full.
type noSpace struct{ err error }

func (a *noSpace) Error() string { return a.err.Error() }
func (a *noSpace) Unwrap() error { return a.err }

func (a *noSpace) verdict(v verdict) verdict { return snooze{longestPause}.verdict(v) }

func (j *journal) add(c *stepCall, result []byte) (position int, _ error) {
	s := j.newStep(c.name, result)
	j.mu.Lock()
	defer j.mu.Unlock()
	checkpoint, err := j.encodeWith(s)
	if err != nil {
		return 0, err
	}
	j.checkpoint = checkpoint
	j.steps = append(j.steps, s)
	c.saved = true
	return len(j.steps) - 1, nil
}

// stop keeps further steps from starting, and returns the reason that counts. A
// failure outranks a sleep. Otherwise the first reason stays.
func (j *journal) stop(reason error) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.stopped == nil || severity(directiveIn(reason)) > severity(directiveIn(j.stopped)) {
		j.stopped = reason
	}
	return j.stopped
}

// fail stops the attempt for a reason that a retry would meet again.
func (j *journal) fail(name string, err error) error { return j.stop(stepFailure(name, err)) }

func stepFailure(name string, err error) error { return Fail(fmt.Errorf("step %q: %w", name, err)) }

var errHandlerReturned = fmt.Errorf("a step cannot start after its handler has returned: %w", queue.ErrInvalid)

// end takes the handler's error and returns the one that decides the attempt. If
// a sleep has begun, it also returns the checkpoint that records it.
func (j *journal) end(err error) (checkpoint []byte, _ error) {
	j.mu.Lock()
	stopped := j.stopped
	j.stopped = errHandlerReturned
	sleep, sleeps := stopped.(sleeping)
	if sleeps {
		s := j.newStep(sleep.name, nil)
		s.Until = s.At + sleep.delay.Milliseconds()
		var tooLarge error
		checkpoint, tooLarge = j.encodeWith(s)
		if tooLarge != nil {
			stopped = stepFailure(sleep.name, tooLarge)
			sleeps = false
		}
	}
	j.mu.Unlock()
	switch {
	case err == nil:
		return checkpoint, stopped
	case stopped == nil || sleeps || errors.Is(err, stopped):
		return checkpoint, err
	}
	return nil, errors.Join(stopped, err)
}
