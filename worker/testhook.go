package worker

import (
	"context"
	"time"

	"example.com/holdfast/internal/testhook"
)

// from returns s with the replacements that another package's test has put in
// ctx.
func (s hooks) from(ctx context.Context) hooks {
	if now := testhook.Clock(ctx); now != nil {
		s.wall = func(time.Time) time.Time { return now() }
	}
	if draw := testhook.Draw(ctx); draw != nil {
		s.draw = draw
	}
	return s
}
