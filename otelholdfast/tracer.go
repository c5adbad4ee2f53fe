package otelholdfast

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.45.0"
	"go.opentelemetry.io/otel/trace"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// Options configures [Wrap] and [Middleware]. The zero value is valid.
type Options struct {
	// TracerProvider creates the spans. Nil: the global one.
	TracerProvider trace.TracerProvider

	// Propagator writes and reads the headers. Nil: the global one, which does
	// nothing until the program calls otel.SetTextMapPropagator.
	Propagator propagation.TextMapPropagator
}

type tracer struct {
	spans      trace.Tracer
	propagator propagation.TextMapPropagator
}

func newTracer(o Options) tracer {
	if o.TracerProvider == nil {
		o.TracerProvider = otel.GetTracerProvider()
	}
	if o.Propagator == nil {
		o.Propagator = otel.GetTextMapPropagator()
	}
	return tracer{o.TracerProvider.Tracer("example.com/holdfast/otelholdfast", trace.WithSchemaURL(semconv.SchemaURL)), o.Propagator}
}

// start starts the span of an operation. queueName is empty for several queues.
func (t tracer) start(ctx context.Context, op, queueName string, options ...trace.SpanStartOption) (context.Context, trace.Span) {
	options = append(options, trace.WithAttributes(
		semconv.MessagingSystemNameKey.String("holdfast"), semconv.MessagingOperationName(op), semconv.MessagingOperationTypeKey.String(op),
	))
	if queueName != "" {
		op += " " + queueName
		options = append(options, trace.WithAttributes(semconv.MessagingDestinationName(queueName)))
	}
	return t.spans.Start(ctx, op, options...)
}

func setError(span trace.Span, err error) {
	span.SetAttributes(semconv.ErrorType(err))
	span.SetStatus(codes.Error, rules.CutError(err.Error()))
}

// carried returns the span context in the headers, or an invalid one.
func (t tracer) carried(headers map[string]string) trace.SpanContext {
	return trace.SpanContextFromContext(t.propagator.Extract(context.Background(), propagation.MapCarrier(headers)))
}

// inject returns a copy of the changes whose messages carry the trace of ctx.
func (t tracer) inject(ctx context.Context, changes []queue.Change) []queue.Change {
	return editMessages(changes, func(queueName string, m *queue.Message) {
		if t.carried(m.Headers).IsValid() {
			return
		}
		for _, ctx := range []context.Context{ctx, baggage.ContextWithoutBaggage(ctx)} {
			headers := propagation.MapCarrier{}
			maps.Copy(headers, m.Headers)
			t.propagator.Inject(ctx, headers)
			err := validate.Message(queue.Message{Headers: headers})
			if err == nil {
				m.Headers = headers
				return
			}
			otel.Handle(fmt.Errorf("adding the trace context to a message for queue %s: %w", queueName, err))
		}
	})
}

// editMessages copies the changes and calls edit for each message in the copy.
func editMessages(changes []queue.Change, edit func(queueName string, m *queue.Message)) []queue.Change {
	changes = slices.Clone(changes)
	for i, c := range changes {
		switch c := validate.Dereference(c).(type) {
		case queue.EnqueueChange:
			edit(c.Queue, &c.Message)
			changes[i] = c
		case queue.Flow:
			editFlow(&c, edit)
			changes[i] = c
		}
	}
	return changes
}

func editFlow(f *queue.Flow, edit func(string, *queue.Message)) {
	edit(f.Queue, &f.Message)
	f.Children = slices.Clone(f.Children)
	for i := range f.Children {
		f.Children[i].Queue = cmp.Or(f.Children[i].Queue, f.Queue)
		editFlow(&f.Children[i], edit)
	}
}
