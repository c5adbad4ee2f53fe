package worker

import (
	"context"
	"time"

	"example.com/holdfast/internal/clock"
)

// from returns s with the replacements that another package's test has put in
// ctx.
func (s hooks) from(ctx context.Context) hooks {
	if now := clock.WallFrom(ctx); now != nil {
		s.wall = func(time.Time) time.Time { return now() }
	}
	if draw := clock.JitterFrom(ctx); draw != nil {
		s.draw = draw
	}
	return s
}
