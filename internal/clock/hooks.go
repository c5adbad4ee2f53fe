package clock

import (
	"context"
	"time"
)

type (
	clockKey     struct{}
	bootClockKey struct{}
)

// WithWall returns a context that replaces the wall clock with now.
func WithWall(ctx context.Context, now func() time.Time) context.Context {
	return context.WithValue(ctx, clockKey{}, now)
}

// WallFrom returns the function given to WithWall, or nil.
func WallFrom(ctx context.Context) func() time.Time {
	now, _ := ctx.Value(clockKey{}).(func() time.Time)
	return now
}

// WithReader returns a context that replaces both clocks of a SQLite store.
func WithReader(ctx context.Context, read func() Reading) context.Context {
	return context.WithValue(ctx, bootClockKey{}, read)
}

// ReaderFrom returns the function given to WithReader, or Read.
func ReaderFrom(ctx context.Context) func() Reading {
	if read, ok := ctx.Value(bootClockKey{}).(func() Reading); ok {
		return read
	}
	return Read
}
