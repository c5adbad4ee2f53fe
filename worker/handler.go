package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A Handler processes one message. Its return value decides the outcome:
//
//	nil                  ack, in one commit with the result and follow-ups
//	an ordinary error    retry after a backoff; fail at MaxFailures
//	RetryAfter(d, err)   retry after exactly d; fail at MaxFailures
//	Snooze(d)            deliver again after d without counting a failure
//	PauseGroup(d)        return it without counting a failure, and pause its group for d
//	PauseQueue(d)        the same, but pause its queue
//	ErrUnknownKind       leave it to another worker without counting a failure
//	Fail(err)            fail at once
//	Discard(reason)      delete, and report it as discarded
//
// Only nil is success. The errors above may be wrapped, and the outermost one
// counts. Among joined errors the most severe counts, in the order Fail,
// RetryAfter, ordinary error, ErrUnknownKind, a pause, Snooze, Discard, so a join
// never hides a failure. An error that fmt.Errorf wraps together with a Snooze or a
// pause is its reason, and counts no failure.
//
// A panic or runtime.Goexit is an ordinary error. The error's text, cut at 1 KiB,
// is logged and stored as the message's last error. The text of a snooze or a pause
// is logged and kept in its history. Keep payloads and secrets out of both.
//
// The handler should return when its context is cancelled. context.Cause is
// then queue.ErrLost, [ErrCancelled], [ErrTimeout] or [ErrDraining]. The handler
// may keep the job after it returns, but must leave settling to the worker.
//
// The methods of [Job] attach follow-ups and a result, and report progress.
// A long handler can resume where it was interrupted; see [Step] and [Sleep].
type Handler[T any] func(ctx context.Context, job *Job[T]) error

// A rawHandler is a Handler that gets the payload as it was enqueued.
type rawHandler = Handler[json.RawMessage]

// decoding adapts h to a rawHandler. Decoding runs in the handler's goroutine,
// because it can call user code.
func decoding[T any](h Handler[T]) rawHandler {
	return func(ctx context.Context, raw *Job[json.RawMessage]) error {
		d := raw.Delivery
		d.Payload = raw.Value // middleware may have replaced it
		value, err := queue.Queue[T]{}.Decode(d)
		if err != nil {
			return Fail(err) // retrying would not help
		}
		return h(ctx, &Job[T]{Delivery: d, ID: d.Receipt.ID, Value: value, attempt: raw.attempt})
	}
}

// A directive is an error that selects the outcome for a message.
type directive interface {
	error
	verdict(verdict) verdict // adjusts the verdict for an ordinary error
}

// directiveIn returns the directive that decides err, or nil for an ordinary
// error. errors.As would find a Discard that is joined with a failure.
func directiveIn(err error) directive {
	switch err := err.(type) {
	case directive:
		return err
	case interface{ Unwrap() error }:
		return directiveIn(err.Unwrap())
	case interface{ Unwrap() []error }:
		var worst directive
		for i, part := range err.Unwrap() {
			if a := directiveIn(part); i == 0 || severity(a) > severity(worst) {
				worst = a
			}
		}
		if worst == nil && reflect.TypeOf(err) == errorfType {
			return waitAmong(err.Unwrap())
		}
		return worst
	}
	return nil
}

// errorfType is the type that fmt.Errorf returns for several %w verbs. Such an
// error describes one event, whereas errors.Join collects separate ones.
var errorfType = reflect.TypeOf(fmt.Errorf("%w: %w", ErrTimeout, ErrTimeout))

// waitAmong returns the pause among errs, or else the Snooze, or else nil.
func waitAmong(errs []error) directive {
	var found directive
	for _, err := range errs {
		switch a := directiveIn(err).(type) {
		case pause:
			return a
		case snooze:
			found = a
		}
	}
	return found
}

// severity ranks a directive against an ordinary error, which is 0.
func severity(a directive) int {
	switch a.(type) {
	case *failure:
		return 2
	case *retryAfter:
		return 1
	case unknownKind:
		return -1
	case pause:
		return -2
	case snooze, sleeping:
		return -3
	case discard:
		return -4
	}
	return 0
}

// Snooze returns a handler result that delivers the message again after d
// without counting a failure. A negative d means 0. Wrap it to give the log and the
// message's history a reason:
//
//	return fmt.Errorf("%w: %w", err, worker.Snooze(time.Minute))
//
// For a delay that grows, compute d from the job's Snoozes. A message that keeps
// snoozing goes to the back of its queue; see queue.ReleaseOptions.Snooze.
func Snooze(d time.Duration) error { return snooze{bounded(d)} }

type snooze struct{ delay time.Duration }

func (a snooze) Error() string { return fmt.Sprintf("snoozed for %s", a.delay) }

func (a snooze) verdict(v verdict) verdict {
	v.action = ActionSnooze
	v.least = a.delay
	v.most = a.delay
	return v
}

// RetryAfter returns a handler result that counts a failure and retries after
// exactly d. A negative d means 0. err may be nil.
func RetryAfter(d time.Duration, err error) error { return &retryAfter{bounded(d), reason(err)} }

type retryAfter struct {
	delay time.Duration
	err   error
}

func (a *retryAfter) Error() string { return a.err.Error() }
func (a *retryAfter) Unwrap() error { return a.err }

func (a *retryAfter) verdict(v verdict) verdict {
	v.firstMost = 0
	v.least = a.delay
	v.most = a.delay
	return v
}

// Fail returns a handler result that fails the message without further retries.
// The failed name is its ID or, if that is taken, ID~generation. err may be
// nil.
func Fail(err error) error { return &failure{reason(err)} }

type failure struct{ err error }

func (a *failure) Error() string { return a.err.Error() }
func (a *failure) Unwrap() error { return a.err }

func (a *failure) verdict(v verdict) verdict {
	v.action = ActionFail
	v.least = 0
	v.most = 0
	v.maxFailures = 1 // unlike Store.Fail, Retry always finds a free name
	return v
}

// Discard returns a handler result that deletes a message without processing
// it. The worker acks the message and logs the reason. Its outcome, also for a
// parent, is completed without a result.
func Discard(reason string) error { return discard{reason} }

type discard struct{ reason string }

func (a discard) Error() string { return "discarded: " + a.reason }

func (a discard) verdict(v verdict) verdict {
	v.action = ActionDiscard
	v.least = 0
	v.most = 0
	return v
}

// bounded clamps a delay to the range that stores accept.
func bounded(d time.Duration) time.Duration { return min(max(d, 0), rules.MaxLease) }

func reason(err error) error {
	if err == nil {
		return errors.New("no reason given")
	}
	return err
}
