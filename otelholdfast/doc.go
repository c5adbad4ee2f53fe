// Package otelholdfast traces messages with OpenTelemetry. [Wrap] stores the
// producer's trace context in the message headers, and [Middleware] continues
// that trace in the worker. No other Holdfast package links OpenTelemetry.
//
// Span names and attributes follow version 1.45.0 of
// https://opentelemetry.io/docs/specs/semconv/messaging/messaging-spans/.
// Spans contain message IDs and error texts, but no payloads.
//
// A message that already carries a trace context keeps it. If the context does
// not fit in the headers, the baggage or all of it is left out and otel.Handle
// receives an error; the message is still enqueued.
package otelholdfast
