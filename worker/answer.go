package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

// A Handler works on one message and says by what it returns what becomes of it:
//
//	nil                  acked, in one commit with its follow-ups
//	an ordinary error    retried after a back-off; at the cap it goes to failed
//	RetryAfter(d, err)   retried after exactly d; at the cap it goes to failed
//	Snooze(d)            returned, excused, due after d
//	Fail(err)            to the failed messages at once
//	Discard(reason)      deleted without being done; logged and counted apart
//
// Only nil is success. The errors above may be wrapped, and the outermost one
// counts. Among joined errors the most severe counts, in the order Fail,
// RetryAfter, ordinary error, Snooze, Discard, so a join never hides a failure.
// A panic or runtime.Goexit is an ordinary error. The error's text, cut at
// queue.MaxErrorBytes, is stored as the message's last error: keep payloads and
// secrets out of it.
//
// The context is cancelled when the lease is lost, when the time limit is over, and
// at the end of a drain; context.Cause tells which (queue.ErrLost, [ErrTimeout],
// [ErrDraining]). A handler should return then. The message may be kept and read
// after the return, but settling it is the worker's.
//
// # Follow-ups
//
// A handler may attach up to [MaxFollowUps] queue.EnqueueChange and
// queue.CursorChange values with m.OnAck. They are committed only if it returns
// nil. The ack is applied first, so a follow-up may reuse the message's ID.
//
// If a change is invalid or the store refuses it, nothing is committed and the
// attempt is a failure. The exception is queue.ErrFull: the worker keeps the
// lease and repeats the commit, and releases the message after
// Options.StoreFailures tries or when it stops.
type Handler[T any] func(ctx context.Context, m *queue.Received[T]) error

// An answer is an error that says itself what becomes of the message.
type answer interface {
	error
	verdict(verdict) verdict // given that of any other error
}

// answerIn returns the answer that decides err, or nil for an ordinary error.
// errors.As would find a Discard that is joined with a failure.
func answerIn(err error) answer {
	switch err := err.(type) {
	case answer:
		return err
	case interface{ Unwrap() error }:
		return answerIn(err.Unwrap())
	case interface{ Unwrap() []error }:
		var worst answer
		for i, part := range err.Unwrap() {
			if a := answerIn(part); i == 0 || severity(a) > severity(worst) {
				worst = a
			}
		}
		return worst
	}
	return nil
}

// severity ranks an answer against an ordinary error, which is 0.
func severity(a answer) int {
	switch a.(type) {
	case *failure:
		return 2
	case *retryAfter:
		return 1
	case snooze:
		return -1
	case discard:
		return -2
	}
	return 0
}

// Snooze is returned by a handler to have the message again after d, at least 0. The
// attempt is excused: it counts towards no cap.
func Snooze(d time.Duration) error { return snooze{bounded(d)} }

type snooze struct{ delay time.Duration }

func (a snooze) Error() string { return fmt.Sprintf("snoozed for %s", a.delay) }

func (a snooze) verdict(v verdict) verdict {
	v.action, v.least, v.most = ActionSnooze, a.delay, a.delay
	return v
}

// RetryAfter is returned by a handler that failed, to be tried again after exactly
// d, at least 0. A nil err is one without a reason.
func RetryAfter(d time.Duration, err error) error { return &retryAfter{bounded(d), reason(err)} }

type retryAfter struct {
	delay time.Duration
	err   error
}

func (a *retryAfter) Error() string { return a.err.Error() }
func (a *retryAfter) Unwrap() error { return a.err }

func (a *retryAfter) verdict(v verdict) verdict {
	v.least, v.most = a.delay, a.delay
	return v
}

// Fail is returned by a handler when no repetition can help: the message goes to the
// failed ones at once, under its ID, or ID~generation where that name is taken. A nil
// err is one without a reason.
func Fail(err error) error { return &failure{reason(err)} }

type failure struct{ err error }

func (a *failure) Error() string { return a.err.Error() }
func (a *failure) Unwrap() error { return a.err }

func (a *failure) verdict(v verdict) verdict {
	v.action, v.least, v.most = ActionFail, 0, 0
	v.maxFailures = 1 // a Retry at its cap never collides in the failed names, as Fail may
	return v
}

// Discard is returned by a handler to be rid of a message that is not worth doing:
// it is acked, and nothing of it is kept but the log.
func Discard(reason string) error { return discard{reason} }

type discard struct{ reason string }

func (a discard) Error() string { return "discarded: " + a.reason }

func (a discard) verdict(v verdict) verdict {
	v.action, v.least, v.most = ActionDiscard, 0, 0
	return v
}

// bounded keeps a delay inside what every store takes.
func bounded(d time.Duration) time.Duration { return min(max(d, 0), queue.MaxLease) }

func reason(err error) error {
	if err == nil {
		return errors.New("no reason given")
	}
	return err
}
