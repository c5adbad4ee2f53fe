package otelholdfast_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/otelholdfast"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
	"example.com/holdfast/worker/workertest"
)

func recording() (otelholdfast.Options, *tracetest.SpanRecorder) {
	spans := tracetest.NewSpanRecorder()
	return otelholdfast.Options{
		TracerProvider: sdk.NewTracerProvider(sdk.WithSpanProcessor(spans)),
		Propagator:     propagation.NewCompositeTextMapPropagator(propagation.TraceContext{}, propagation.Baggage{}),
	}, spans
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// One trace follows a request through a message and its follow-up.
func Example() {
	o, spans := recording() // the zero Options use the global SDK setup
	mail := queue.New[string](otelholdfast.Wrap(memory.New(nil), o), "mail")

	ctx, request := o.TracerProvider.Tracer("shop").Start(context.Background(), "sign up")
	must(mail.Enqueue(ctx, "welcome", queue.EnqueueOptions{}))
	request.End()

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	err := worker.Run(ctx, mail, func(_ context.Context, m *worker.Job[string]) error {
		if m.Value == "welcome" {
			m.OnAck(queue.EnqueueChange{Queue: "mail", Message: queue.Message{Payload: []byte(`"tips"`)}})
		} else {
			stop()
		}
		return nil
	}, worker.Options{Middleware: []worker.Middleware{otelholdfast.Middleware(o)}})

	paths := map[trace.SpanID]string{}
	for _, s := range spans.Started() {
		path := paths[s.Parent().SpanID()] + "/" + s.Name()
		paths[s.SpanContext().SpanID()] = path
		fmt.Printf("%s (%s, links: %d)\n", path, s.SpanKind(), len(s.Links()))
	}
	fmt.Println("ended:", err)
	// Output:
	// /sign up (internal, links: 0)
	// /sign up/send mail (producer, links: 0)
	// /sign up/send mail/process mail (consumer, links: 1)
	// /sign up/send mail/process mail/process mail (consumer, links: 1)
	// ended: <nil>
}

func TestEveryEnqueueCarriesTheContext(t *testing.T) {
	ctx, m := t.Context(), queue.Message{Payload: []byte("1"), Headers: map[string]string{"tenant": "7"}}
	batch, flow := []queue.Message{m, m}, queue.Flow{Queue: "parent", Message: m, Children: []queue.Flow{{Queue: "q", Message: m}}}
	for name, c := range map[string]struct {
		span  string
		count int
		call  func(queue.Store)
	}{
		"batch": {"send q", 2, func(s queue.Store) { must(s.EnqueueBatch(ctx, "q", batch)) }},
		"flow":  {"send", 2, func(s queue.Store) { must(s.Update(ctx, flow)) }},
		"update": {"send", 3, func(s queue.Store) {
			must(s.Update(ctx, queue.EnqueueChange{Queue: "q", Message: m}, flow))
		}},
	} {
		o, spans := recording()
		s := otelholdfast.Wrap(memory.New(nil), o)
		c.call(s)
		span, traced := spans.Ended()[0], 0
		for _, q := range []string{"q", "parent"} {
			for _, d := range must(s.Claim(ctx, q, queue.ClaimOptions{Max: 9})).Deliveries {
				must(s.Update(ctx, queue.AckChange{Receipt: d.Receipt}))
				if d.Headers["tenant"] == "7" && strings.Contains(d.Headers["traceparent"], span.SpanContext().SpanID().String()) {
					traced++
				}
			}
		}
		if traced != c.count || span.Name() != c.span || !slices.Contains(span.Attributes(), attribute.Int("messaging.batch.message_count", c.count)) {
			t.Errorf("%s: %d messages carry the span %q with %v", name, traced, span.Name(), span.Attributes())
		}
		if len(batch[0].Headers) != 1 || len(flow.Children[0].Message.Headers) != 1 {
			t.Errorf("%s modified its argument", name)
		}
	}
}

func TestFullHeadersDoNotRefuseAMessage(t *testing.T) {
	o, _ := recording()
	s := otelholdfast.Wrap(memory.New(nil), o)
	ctx := baggage.ContextWithBaggage(t.Context(), must(baggage.Parse("k="+strings.Repeat("v", 100))))
	for free, want := range map[int]int{1: 1, 100: 2, 300: 3} {
		headers := map[string]string{"x": strings.Repeat("x", rules.MaxHeaderBytes-free)}
		must(s.Enqueue(ctx, "q", queue.Message{Payload: []byte("1"), Headers: headers}))
		if got := len(must(s.Claim(ctx, "q", queue.ClaimOptions{})).Deliveries[0].Headers); got != want {
			t.Errorf("%d bytes free: %d headers, want %d", free, got, want)
		}
	}
}

func TestSpanStatus(t *testing.T) {
	o, spans := recording()
	check := func(name string, want codes.Code) {
		if got := spans.Ended()[0].Status().Code; got != want {
			t.Errorf("%s: status %v, want %v", name, got, want)
		}
		spans.Reset()
	}
	if _, err := otelholdfast.Wrap(memory.New(nil), o).Enqueue(t.Context(), "q", queue.Message{}); !errors.Is(err, queue.ErrInvalid) {
		t.Errorf("enqueue without a payload: %v", err)
	}
	check("refused enqueue", codes.Error)
	for name, want := range map[string]codes.Code{"ack": codes.Unset, "snooze": codes.Unset, "retry": codes.Error, "fail": codes.Error, "panic": codes.Error} {
		r := workertest.Try(t.Context(), func(context.Context, *worker.Job[int]) error {
			if name == "panic" {
				panic(name)
			}
			return map[string]error{"snooze": worker.Snooze(1), "retry": errors.New("no"), "fail": worker.Fail(nil)}[name]
		}, 1, workertest.TryOptions{Options: worker.Options{Middleware: []worker.Middleware{otelholdfast.Middleware(o)}}})
		if string(r.Action) != name && !r.Panicked {
			t.Errorf("%s: action %s", name, r.Action)
		}
		check(name, want)
	}
}
