// Package testhook lets tests in other packages replace the clock or the random
// source of code that has no public option for it. The replacements travel in
// the context that opens a SQLite or Redis store or runs a worker.
package testhook

import (
	"context"
	"time"

	"example.com/holdfast/internal/bootclock"
)

type (
	clockKey     struct{}
	bootClockKey struct{}
	drawKey      struct{}
)

// WithClock returns a context that replaces the wall clock with now.
func WithClock(ctx context.Context, now func() time.Time) context.Context {
	return context.WithValue(ctx, clockKey{}, now)
}

// Clock returns the function given to WithClock, or nil.
func Clock(ctx context.Context) func() time.Time {
	now, _ := ctx.Value(clockKey{}).(func() time.Time)
	return now
}

// WithBootClock returns a context that replaces both clocks of a SQLite store.
func WithBootClock(ctx context.Context, read func() bootclock.Reading) context.Context {
	return context.WithValue(ctx, bootClockKey{}, read)
}

// BootClock returns the function given to WithBootClock, or bootclock.Read.
func BootClock(ctx context.Context) func() bootclock.Reading {
	if read, ok := ctx.Value(bootClockKey{}).(func() bootclock.Reading); ok {
		return read
	}
	return bootclock.Read
}

// A DrawFunc returns a random duration from 0 to most. It must be safe for
// concurrent use.
type DrawFunc func(most time.Duration) time.Duration

// WithDraw returns a context that replaces the random source with draw.
func WithDraw(ctx context.Context, draw DrawFunc) context.Context {
	return context.WithValue(ctx, drawKey{}, draw)
}

// Draw returns the function given to WithDraw, or nil.
func Draw(ctx context.Context) DrawFunc {
	draw, _ := ctx.Value(drawKey{}).(DrawFunc)
	return draw
}
