package otelholdfast

import (
	"context"

	semconv "go.opentelemetry.io/otel/semconv/v1.45.0"
	"go.opentelemetry.io/otel/trace"

	"example.com/holdfast/queue"
)

// Wrap returns a store whose Enqueue, EnqueueBatch and Update add the context of
// a "send" span to their messages. It does not modify their arguments. A call
// has no span unless some message lacks a trace context. The result works
// wherever s does; see "Wrappers" in [queue.Store].
func Wrap(s queue.Store, o Options) queue.Store { return &store{s, newTracer(o)} }

type store struct {
	queue.Store
	tracer
}

func (s *store) Enqueue(ctx context.Context, name string, m queue.Message) (queue.Enqueued, error) {
	changes := []queue.Change{queue.EnqueueChange{Queue: name, Message: m}}
	return send(ctx, s.tracer, changes, func(ctx context.Context, changes ...queue.Change) (queue.Enqueued, error) {
		return s.Store.Enqueue(ctx, name, changes[0].(queue.EnqueueChange).Message)
	})
}

func (s *store) EnqueueBatch(ctx context.Context, name string, ms []queue.Message) ([]queue.Enqueued, error) {
	changes := make([]queue.Change, len(ms))
	for i, m := range ms {
		changes[i] = queue.EnqueueChange{Queue: name, Message: m}
	}
	return send(ctx, s.tracer, changes, func(ctx context.Context, changes ...queue.Change) ([]queue.Enqueued, error) {
		traced := make([]queue.Message, len(changes))
		for i, c := range changes {
			traced[i] = c.(queue.EnqueueChange).Message
		}
		return s.Store.EnqueueBatch(ctx, name, traced)
	})
}

func (s *store) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	return send(ctx, s.tracer, changes, s.Store.Update)
}

// send passes the changes to call, with the context of a new span.
func send[T any](ctx context.Context, t tracer, changes []queue.Change, call func(context.Context, ...queue.Change) (T, error)) (T, error) {
	count := 0
	queueName := ""
	var links []trace.Link
	editMessages(changes, func(name string, m *queue.Message) {
		count++
		if count == 1 {
			queueName = name
		} else if name != queueName {
			queueName = ""
		}
		if own := t.carried(m.Headers); own.IsValid() {
			links = append(links, trace.Link{SpanContext: own})
		}
	})
	if len(links) == count { // as in every commit of a traced worker
		return call(ctx, changes...)
	}
	ctx, span := t.start(ctx, "send", queueName, trace.WithSpanKind(trace.SpanKindProducer), trace.WithLinks(links...))
	defer span.End()
	if count > 1 {
		span.SetAttributes(semconv.MessagingBatchMessageCount(count))
	}
	out, err := call(ctx, t.inject(ctx, changes)...)
	if err != nil {
		setError(span, err)
	} else if one, ok := any(out).(queue.Enqueued); ok {
		span.SetAttributes(semconv.MessagingMessageID(one.ID))
	}
	return out, err
}
