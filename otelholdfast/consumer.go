package otelholdfast

import (
	"context"
	"encoding/json"
	"errors"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.45.0"
	"go.opentelemetry.io/otel/trace"

	"example.com/holdfast/worker"
)

var errPanicked = errors.New("the handler panicked")

// Middleware runs each attempt in a "process" span, and adds that span's
// context to the follow-ups. List it first, so that it sees all of them.
//
// The span is a child of the context in the message, and links to it. A message
// without one starts a new trace. The span ends before the settlement is
// committed. Its status is an error for a retry, a failure or a panic. It also
// has the attributes messaging.holdfast.kind, .attempt and .action.
func Middleware(o Options) worker.Middleware {
	t := newTracer(o)
	return func(next worker.Handler[json.RawMessage]) worker.Handler[json.RawMessage] {
		return func(ctx context.Context, job *worker.Job[json.RawMessage]) error {
			origin := trace.WithNewRoot()
			if sent := t.carried(job.Headers); sent.IsValid() {
				origin = trace.WithLinks(trace.Link{SpanContext: sent})
			}
			ctx = t.propagator.Extract(ctx, propagation.MapCarrier(job.Headers))
			ctx, span := t.start(ctx, "process", job.Receipt.Queue, origin, trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(
				semconv.MessagingMessageID(job.ID),
				attribute.String("messaging.holdfast.kind", job.Kind),
				attribute.Int64("messaging.holdfast.attempt", int64(job.Attempt())),
			))
			defer span.End()
			err := errPanicked // until next returns
			defer func() {
				action := worker.ActionFor(ctx, err)
				span.SetAttributes(attribute.String("messaging.holdfast.action", string(action)))
				if action == worker.ActionRetry || action == worker.ActionFail || err == errPanicked {
					setError(span, err)
				}
			}()
			err = next(ctx, job)
			job.OnAck(t.inject(ctx, job.TakeFollowUps())...)
			return err
		}
	}
}
