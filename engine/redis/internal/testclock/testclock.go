// Package testclock lets tests replace the clock of an engine that has no
// public option for it because it uses a server's clock.
package testclock

import (
	"context"
	"time"
)

type key struct{}

// With returns a context that makes a store opened with it read now.
func With(ctx context.Context, now func() time.Time) context.Context {
	return context.WithValue(ctx, key{}, now)
}

// From returns the clock given to With, or nil.
func From(ctx context.Context) func() time.Time {
	now, _ := ctx.Value(key{}).(func() time.Time)
	return now
}
