package worker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A stepCall is one call of Step or Sleep. The journal's mutex guards the fields
// that change.
type stepCall struct {
	name      string        // as it is stored
	number    int           // of calls before it in this attempt
	parent    *stepCall     // the step whose function made the call; nil: none
	goroutine string        // that made the call
	ended     chan struct{} // closed when the call returns

	err      error // from the step's function
	saved    bool  // this call has saved a result
	rewound  bool  // middleware may repeat the handler that made the call
	failedAt int   // number of calls that had begun when it failed
}

// stepCallKey is the key of the *stepCall in the context of a step's function.
type stepCallKey struct{}

// failed reports whether c or a step around it has failed. c may be nil.
func (c *stepCall) failed() bool {
	for ; c != nil; c = c.parent {
		if c.err != nil {
			return true
		}
	}
	return false
}

// repeats reports whether c may use the name of an earlier call: that has failed,
// or c is part of a new try of the step or handler around it.
func (c *stepCall) repeats(earlier *stepCall) bool {
	if earlier.err != nil || earlier.rewound {
		return true
	}
	for outer := earlier.parent; outer != nil; outer = outer.parent {
		if outer.err != nil && c.inside(outer.name) {
			return true
		}
	}
	return false
}

// inside reports whether c is nested, at any depth, in a step with that name.
func (c *stepCall) inside(name string) bool {
	for outer := c.parent; outer != nil; outer = outer.parent {
		if outer.name == name {
			return true
		}
	}
	return false
}

func (c *stepCall) running() bool {
	select {
	case <-c.ended:
		return false
	default:
		return true
	}
}

// parentName returns the name of the step around c, or "".
func (c *stepCall) parentName() string {
	if c.parent == nil {
		return ""
	}
	return c.parent.name
}

// enclosing returns the step that a new call is nested in, or nil. The context
// alone does not tell, because a step's function may ignore its own context and
// use that of the handler.
func (j *journal) enclosing(ctx context.Context, goroutine string) *stepCall {
	for _, c := range slices.Backward(j.running) {
		if c.goroutine == goroutine {
			return c
		}
	}
	c, _ := ctx.Value(stepCallKey{}).(*stepCall)
	return c
}

// goroutineID returns the number with which a stack trace begins, as in
// "goroutine 7 [running]:".
func goroutineID() string {
	trace := make([]byte, 40)
	trace = trace[:runtime.Stack(trace, false)]
	id, _, _ := bytes.Cut(bytes.TrimPrefix(trace, []byte("goroutine ")), []byte(" "))
	return string(id)
}

var errNameUsed = fmt.Errorf("this attempt has already used the name; "+
	"in a loop, name each step after its item, such as a path or an ID: %w", queue.ErrInvalid)

// awaitName returns nil once c may use its name. That takes time only if a
// failed step has left a nested step of that name running in another goroutine.
// It is called with j.mu held, and releases it while it waits.
func (j *journal) awaitName(ctx context.Context, c *stepCall) error {
	for {
		earlier := j.used[c.name]
		switch {
		case j.stopped != nil:
			return j.stopped
		case c.parent.failed():
			return fmt.Errorf("step %q was not started: a step around it has failed", c.name)
		case earlier == nil:
			return nil
		case !c.repeats(earlier):
			j.stopped = stepFailure(c.name, errNameUsed)
			return j.stopped
		case !earlier.running():
			return nil
		case ctx.Err() != nil:
			return notStarted(ctx, c.name)
		}
		j.mu.Unlock()
		select {
		case <-earlier.ended:
		case <-ctx.Done():
		}
		j.mu.Lock()
	}
}

func notStarted(ctx context.Context, name string) error {
	return fmt.Errorf("step %q was not started: %w", name, ctx.Err())
}

// leave ends a call. err is the error of the step's function, if any.
func (j *journal) leave(c *stepCall, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	c.err = err
	c.failedAt = j.calls
	j.running = slices.DeleteFunc(j.running, func(other *stepCall) bool { return other == c })
	close(c.ended)
}

// mark returns a function that allows the names used from now on to be used
// again.
func (j *journal) mark() (rewind func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	first := j.calls
	return func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		for _, c := range j.used {
			if c.number >= first {
				c.rewound = true
			}
		}
	}
}

// warning describes the first step that has failed and will run again after the
// wait that v asks for, although the handler has moved on. It returns nil if
// there is none.
//
// A snooze straight after a failed step is the usual way to try that step later.
// So unlike a sleep, a snooze counts only if a later step was saved.
func (j *journal) warning(v verdict) error {
	if v.action != ActionSnooze {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	lastSaved := -1
	for _, c := range j.used {
		if c.saved {
			lastSaved = max(lastSaved, c.number)
		}
	}
	var first *stepCall
	for _, c := range j.used {
		if c.err == nil || c.err == errSleptInStep || j.insideSaved(c) {
			continue
		}
		movedOn := v.sleeps || lastSaved >= c.failedAt
		if movedOn && (first == nil || c.number < first.number) {
			first = c
		}
	}
	if first == nil {
		return nil
	}
	return fmt.Errorf("step %q failed and never succeeded, so it runs again after this wait; "+
		"if it must not, let the step succeed with the failure as its result", first.name)
}

// insideSaved reports whether a step around c has been saved, so that a later
// attempt does not reach c.
func (j *journal) insideSaved(c *stepCall) bool {
	return slices.ContainsFunc(j.steps, func(s rules.Step) bool { return c.inside(s.Name) })
}

// How the function of a step can end without an error of its own.
var (
	errPanickedInStep = errors.New("the step panicked")
	errSleptInStep    = errors.New("a sleep began in the step")
)
