package worker

import (
	"bytes"
	"context"
	"fmt"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A Job is one attempt at a message, as a [Handler] receives it. It has the
// decoded payload and the fields of the delivery, such as Headers and Failures.
//
// Its methods may be called from several goroutines until the handler returns.
// Copies of a Job share their follow-ups, result and progress.
//
// Only a worker creates a complete Job. On one that is written as a literal,
// OnAck panics and the methods with an error return queue.ErrInvalid, because
// nothing would commit their effect. Use [WithValue] to pass a job on with
// another type, and package workertest to test a handler.
type Job[T any] struct {
	queue.Delivery
	ID    string // of the message
	Value T      // the decoded payload

	attempt *attempt // nil in a literal
}

// WithValue returns a copy of job with a value of another type, for a handler
// that calls another handler.
func WithValue[T, U any](job *Job[T], value U) *Job[U] {
	return &Job[U]{Delivery: job.Delivery, ID: job.ID, Value: value, attempt: job.attempt}
}

var errLiteralJob = fmt.Errorf("the job is not from a worker; "+
	"use worker.WithValue to pass a job on, or workertest.Try in a test: %w", queue.ErrInvalid)

// OnAck attaches follow-ups to the job. It writes nothing itself. If the handler
// then returns nil, the worker commits the ack and the follow-ups together, all
// or none. On any other outcome it drops them. A follow-up is therefore enqueued
// once, however often the handler runs. It is exempt from the queue's MaxPending.
//
//	job.OnAck(mail.Change(Mail{To: "ann"}, queue.EnqueueOptions{}))
//
// Calls accumulate, up to 10,000 changes: the results of a typed queue's Change
// and Flow methods, and queue.CursorChange values. Each message of a flow counts
// as one. The ack is applied first, so a follow-up may reuse the message's ID. It
// may also take over its unique key, unless it has queue.Keep: then it is dropped.
// The handler must not modify the payloads afterwards. A call while a [Step] is
// running fails the message, because a later attempt may skip that step.
//
// If a change is invalid or the store refuses it, nothing is committed and the
// attempt is a failure. The exception is queue.ErrFull: the worker keeps the
// lease and repeats the commit, and releases the message after
// Options.StoreFailures tries (20 if that is negative) or when it stops. Size
// limits apply to each message's follow-ups, whatever other handlers attach.
func (j *Job[T]) OnAck(changes ...queue.Change) {
	if j.attempt == nil {
		panic(errLiteralJob)
	}
	j.attempt.attached.addFollowUps(changes)
}

// TakeFollowUps removes the follow-ups from the job and returns them. A
// [Middleware] can then edit them, for example to add a header, and attach them
// again with [Job.OnAck].
func (j *Job[T]) TakeFollowUps() []queue.Change {
	if j.attempt == nil {
		return nil
	}
	return j.attempt.attached.takeFollowUps()
}

// SetResult sets the result that the worker commits with the ack, for the
// message's [queue.Outcome] and its parent. It writes nothing itself. The value
// is encoded like a payload, to at most 16 KiB. The last call counts. To read the
// result after the message has completed, enqueue it with a Retention.
//
// An invalid value returns a *queue.FieldError. Unless the handler sets another,
// the worker then fails the message instead of acking it. It also does so after a
// call while a [Step] is running, as for [Job.OnAck].
func (j *Job[T]) SetResult(value any) error {
	if j.attempt == nil {
		return errLiteralJob
	}
	result, err := encodeField("Result", value, rules.MaxInlineBytes)
	j.attempt.attached.setResult(result, err)
	return err
}

// SetProgress reports a value for [queue.Outcome.Progress] without waiting for
// the store. The worker writes the latest one with a lease renewal, about once a
// second.
//
// The value is encoded like a payload, to at most 1 KiB. An invalid one returns a
// *queue.FieldError and changes nothing.
func (j *Job[T]) SetProgress(value any) error {
	if j.attempt == nil {
		return errLiteralJob
	}
	progress, err := encodeField("Progress", value, rules.MaxProgressBytes)
	if len(progress) > 0 {
		j.attempt.host.SetProgress(progress)
	}
	return err
}

// ChildOutcomes reads the outcomes of the message's children from the store, in
// the order of [queue.Flow.Children]. It returns nil if there are none.
func (j *Job[T]) ChildOutcomes(ctx context.Context) ([]queue.Outcome, error) {
	if j.attempt == nil {
		return nil, errLiteralJob
	}
	if j.Children == 0 {
		return nil, nil
	}
	return j.attempt.host.ChildOutcomes(ctx)
}

// encodeField encodes value as JSON of at most limit bytes. Its error names the
// field.
func encodeField(field string, value any, limit int) ([]byte, error) {
	encoded, err := rules.EncodeValue(value)
	if err != nil {
		reason := fmt.Sprintf("cannot be encoded as JSON (%v)", err)
		return nil, &queue.FieldError{Field: field, Reason: reason, Err: queue.ErrInvalidPayload}
	}
	if reason, err := rules.CheckValue(encoded, limit); err != nil {
		return nil, &queue.FieldError{Field: field, Reason: reason, Err: err}
	}
	return bytes.Clone(encoded), nil // the caller may reuse a json.RawMessage
}
