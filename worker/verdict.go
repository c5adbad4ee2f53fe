package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// An Action is the way in which the worker settles a message.
type Action string

const (
	ActionAck     Action = "ack"     // processed successfully
	ActionDiscard Action = "discard" // acked without being processed
	ActionRetry   Action = "retry"   // returned, counting a failure
	ActionFail    Action = "fail"    // kept as a failed message
	ActionSnooze  Action = "snooze"  // returned with a delay, not counting a failure
	ActionPause   Action = "pause"   // returned with a pause of its queue or group, not counting a failure
	ActionRelease Action = "release" // returned during shutdown or before its handler started, not counting a failure
	ActionCancel  Action = "cancel"  // ended as cancelled, after Store.Cancel

	ActionUnhandled Action = "unhandled" // returned after [ErrUnknownKind], not counting a failure
)

// A verdict describes how to settle a message.
type verdict struct {
	action      Action
	least, most time.Duration  // inclusive range of the delay
	firstMost   time.Duration  // most after a first failure; zero: the delay is not a backoff
	maxFailures uint64         // for RetryOptions
	failures    failureCount   // including this attempt, if it counts
	snoozes     bool           // the handler returned a Snooze with a delay
	uncounted   uint64         // earlier attempts that were neither failures nor expiries
	cause       string         // for the log, the history and, after a failure, the last error
	err         error          // what the handler returned, or the *PanicError
	panicked    bool           // or called Goexit
	followUps   []queue.Change // committed with the settlement
	pause       pause          // what the handler asked for; zero: none
	result      []byte         // committed with the ack
	sleeps      bool           // the snooze comes from Sleep
	checkpoint  []byte         // records that sleep, in the same commit
	warning     error          // about a failed step that runs again after the snooze
}

// A failureCount holds the failures of a message since its checkpoint last
// changed, and those before.
type failureCount struct{ recent, earlier uint64 }

func (c failureCount) total() uint64 { return c.recent + c.earlier }

// failuresOf returns the failures before the attempt d. advanced says whether that
// attempt has saved a step.
func failuresOf(d *queue.Delivery, advanced bool) failureCount {
	if advanced {
		return failureCount{earlier: d.EarlierFailures + d.Failures}
	}
	return failureCount{d.Failures, d.EarlierFailures}
}

// verdictFor converts a handler's result to a verdict. It calls methods of err,
// which may panic.
func verdictFor(ctx context.Context, err error, d *queue.Delivery, attached *attachments, p RetryPolicy, failures failureCount) verdict {
	followUps := attached.takeFollowUps()
	result, invalid := attached.lastResult()
	if invalid != nil && (err == nil || errors.Is(err, invalid)) {
		err = Fail(cmp.Or(err, invalid)) // a retry would repeat the work for the same result
	}
	if err == nil {
		err = checkFollowUps(followUps)
	}
	if err == nil {
		return verdict{action: ActionAck, followUps: followUps, result: result}
	}
	text := err.Error()
	if errors.Is(context.Cause(ctx), ErrTimeout) && !errors.Is(err, ErrTimeout) {
		text = ErrTimeout.Error() + ": " + text
	}
	if endedByDrain(ctx, err) && !errors.Is(err, ErrDraining) {
		text = ErrDraining.Error() + ": " + text
	}
	v := failed(err, text, p, failures)
	if counted := failures.total() + d.Expiries + 1; d.Attempt() > counted {
		v.uncounted = d.Attempt() - counted
	}
	return v.directed(ctx).capped().withPause(d)
}

// ActionFor returns the action that a handler with the context ctx requests by
// returning err, so that middleware can tell a failure from a snooze or a
// shutdown. It does not consider MaxFailures, the result or the follow-ups.
func ActionFor(ctx context.Context, err error) Action {
	if err == nil {
		return ActionAck
	}
	return verdict{action: ActionRetry, err: err}.directed(ctx).action
}

// directed adjusts the verdict for an ordinary error to what that error means.
func (v verdict) directed(ctx context.Context) verdict {
	// This includes Discard, whose ack would record the message as completed.
	if errors.Is(context.Cause(ctx), ErrCancelled) {
		v.action = ActionCancel
		v.pause, _ = directiveIn(v.err).(pause) // it concerns the other messages
		v.most = 0
		return v
	}
	// Shutdown is not the message's fault, even if wrapped in Fail or RetryAfter.
	if endedByDrain(ctx, v.err) {
		v.action = ActionRelease
		v.most = 0
		return v
	}
	if a := directiveIn(v.err); a != nil {
		v = a.verdict(v)
		_, isSnooze := a.(snooze) // a sleep or a full disk also has ActionSnooze
		v.snoozes = isSnooze && v.most > 0
	}
	return v
}

// verdictForPanic counts a panic as one failure, even if its value is a directive.
func verdictForPanic(err *PanicError, p RetryPolicy, failures failureCount) verdict {
	v := failed(err, err.Error(), p, failures).capped()
	v.panicked = true
	return v
}

// failed returns the verdict for an ordinary error.
func failed(err error, text string, p RetryPolicy, failures failureCount) verdict {
	if text == "" { // an empty cause would keep the previous last error
		text = fmt.Sprintf("an error of type %T with an empty message", err)
	}
	return verdict{
		action: ActionRetry, most: p.longest(failures.recent), firstMost: p.longest(0),
		maxFailures: p.MaxFailures, failures: failureCount{failures.recent + 1, failures.earlier},
		cause: rules.CutError(text), err: err,
	}
}

// capped turns a retry into ActionFail if the store will fail the message.
func (v verdict) capped() verdict {
	if v.action == ActionRetry && rules.TooMany(v.failures.total(), v.failures.earlier, v.maxFailures) {
		v.action = ActionFail
	}
	return v
}

func endedByDrain(ctx context.Context, err error) bool {
	return errors.Is(context.Cause(ctx), ErrDraining) && (errors.Is(err, ctx.Err()) || errors.Is(err, ErrDraining))
}

func (v verdict) acks() bool { return v.action == ActionAck || v.action == ActionDiscard }

// change returns the store change for the verdict.
func (v verdict) change(r queue.Receipt, delay time.Duration) queue.Change {
	switch v.action {
	case ActionAck, ActionDiscard:
		return queue.AckChange{Receipt: r, Result: v.result}
	case ActionPause: // the pause is the delay, so that Resume can end it
		return queue.ReleaseChange{Receipt: r, Options: queue.ReleaseOptions{Error: v.cause}}
	case ActionSnooze, ActionRelease, ActionCancel, ActionUnhandled:
		return queue.ReleaseChange{Receipt: r, Options: queue.ReleaseOptions{
			Delay: delay, Error: v.cause, Snooze: v.snoozes, Sleep: v.sleeps, Unhandled: v.action == ActionUnhandled,
		}}
	}
	return queue.RetryChange{Receipt: r, Options: queue.RetryOptions{
		Delay: delay, FirstDelay: v.firstDelay(delay), MaxFailures: v.maxFailures, Error: v.cause,
	}}
}

// firstDelay scales a backoff down to that of a first failure, or returns zero if
// there is no difference. The store uses it if the handler has saved a checkpoint
// of its own, which the worker does not see.
func (v verdict) firstDelay(delay time.Duration) time.Duration {
	if v.firstMost == 0 || v.firstMost >= v.most {
		return 0
	}
	share := float64(delay) / float64(v.most)
	return max(time.Millisecond, time.Duration(share*float64(v.firstMost)))
}

// line returns the cause without the stack, which EventPanicked has logged.
func (v verdict) line() string {
	if !v.panicked {
		return v.cause
	}
	first, _, _ := strings.Cut(v.cause, "\n")
	return first
}

// delay picks a random delay in the verdict's range.
func (v verdict) delay(random randomFunc) time.Duration {
	if v.least == v.most {
		return v.least
	}
	return v.least + random(v.most-v.least)
}
