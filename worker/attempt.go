package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// An attempt is the state of one run of a handler, which all copies of its Job
// share.
type attempt struct {
	host     Host
	attached attachments
	steps    journal
}

// startAttempt runs a handler in a new goroutine and calls done exactly once,
// even if the handler or a method of its error panics or calls runtime.Goexit.
func startAttempt(ctx context.Context, host Host, d queue.Delivery, run rawHandler, p RetryPolicy, done func(verdict)) {
	a := &attempt{host: host}
	var advanced atomic.Bool
	failures := func() failureCount { return failuresOf(&d, advanced.Load()) }
	save := func(checkpoint []byte) error {
		if err := host.SaveCheckpoint(ctx, checkpoint); err != nil {
			return err
		}
		advanced.Store(true)
		return nil
	}
	a.steps = journal{receipt: d.Receipt, host: host, checkpoint: d.Checkpoint, save: save, attached: &a.attached}
	job := &Job[json.RawMessage]{Delivery: d, ID: d.Receipt.ID, Value: d.Payload, attempt: a}
	go func() {
		var v verdict
		decided := false
		defer func() {
			if v.action == "" { // formatting the panic value called Goexit
				v = failed(&PanicError{Goexit: true}, "the handler panicked with a value that cannot be formatted", p, failures()).capped()
				v.panicked = true
			}
			done(v)
		}()
		defer func() {
			// recover returns nil only for Goexit, because panic(nil) becomes a
			// *runtime.PanicNilError.
			if value := recover(); !decided {
				v = verdictForPanic(&PanicError{Value: value, Goexit: value == nil, Stack: callStack()}, p, failures())
			}
		}()
		checkpoint, err := a.steps.end(run(context.WithValue(ctx, journalKey{}, &a.steps), job))
		v = verdictFor(ctx, err, &d, &a.attached, p, failures())
		if v.sleeps {
			v.checkpoint = checkpoint
		}
		v.warning = a.steps.warning(v)
		decided = true
	}()
}

// attemptContext returns the context for one attempt.
func attemptContext(parent context.Context, timeout time.Duration) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	if timeout == 0 {
		return ctx, cancel
	}
	ctx, stop := context.WithTimeoutCause(ctx, timeout, ErrTimeout)
	return ctx, func(cause error) { cancel(cause); stop() }
}

// maxCalls is about as many stack frames as fit in a last error.
const maxCalls = 8

// callStack formats the innermost frames of the current panic or Goexit, one
// per line. It omits directories, which are specific to the build machine.
func callStack() string {
	counters := make([]uintptr, 64)
	frames := runtime.CallersFrames(counters[:runtime.Callers(2, counters)])
	var calls []string
	inHandler := false
	for more := true; more && len(calls) < maxCalls; {
		var f runtime.Frame
		f, more = frames.Next()
		switch {
		case f.Function == "runtime.gopanic" || f.Function == "runtime.Goexit":
			inHandler = true // the earlier frames are the worker's deferred calls
		case inHandler && f.Function != "" && !strings.HasPrefix(f.Function, "runtime."):
			calls = append(calls, fmt.Sprintf("%s (%s:%d)", f.Function, path.Base(f.File), f.Line))
		}
	}
	return strings.Join(calls, "\n")
}

// attachments holds what a handler wants committed with its ack: the follow-ups
// and the result. It is safe for concurrent use.
type attachments struct {
	mu        sync.Mutex
	followUps []queue.Change
	result    []byte
	invalid   error // why the last result was refused
	edits     int
}

func (a *attachments) addFollowUps(changes []queue.Change) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range changes {
		a.followUps = append(a.followUps, validate.Dereference(c))
	}
	a.edits += len(changes)
}

// takeFollowUps removes and returns the follow-ups.
func (a *attachments) takeFollowUps() []queue.Change {
	a.mu.Lock()
	defer a.mu.Unlock()
	changes := a.followUps
	a.followUps = nil
	return changes
}

// mark returns a function that drops the follow-ups added from now on.
func (a *attachments) mark() (rewind func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := len(a.followUps)
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.followUps = a.followUps[:min(before, len(a.followUps))]
	}
}

// setResult records an encoded result, or why it is invalid.
func (a *attachments) setResult(result []byte, invalid error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.result = result
	a.invalid = invalid
	a.edits++
}

// lastResult returns the arguments of the last setResult.
func (a *attachments) lastResult() (result []byte, invalid error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.result, a.invalid
}

// version returns a number that grows whenever a follow-up or a result is
// attached.
func (a *attachments) version() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.edits
}
