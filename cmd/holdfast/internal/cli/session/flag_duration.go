//go:build unix

package session

import (
	"context"
	"fmt"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// ParseLease parses --lease: a duration or "none".
func ParseLease(s string) (time.Duration, error) {
	if s == "none" {
		return queue.NoDeadline, nil
	}
	d, err := ParseDuration(s)
	if err != nil {
		return 0, clierr.Usagef("--lease %q: must be none or a duration such as 90s, 5m or 7d", s)
	}
	if d < time.Millisecond || d > rules.MaxLease {
		return 0, clierr.Usagef("--lease %s: must be from 1ms to %s, or none", s, maxHours)
	}
	return d, nil
}

// ParseDelay reads --delay.
func ParseDelay(s string) (time.Duration, error) {
	d, err := ParseDuration(s)
	if err != nil {
		return 0, clierr.Usagef("--delay %q: must be a duration such as 90s, 5m or 7d", s)
	}
	if d < 0 || d > rules.MaxLease {
		return 0, clierr.Usagef("--delay %s: must be from 0s to %s", s, maxHours)
	}
	return d, nil
}

// ParseLength parses the value of a flag that needs a positive duration.
func ParseLength(flag, s string) (time.Duration, error) {
	d, err := ParseDuration(s)
	if err != nil {
		return 0, clierr.Usagef("%s %q: must be a duration such as 90s, 5m or 7d", flag, s)
	}
	if d < time.Millisecond || d > rules.MaxLease {
		return 0, clierr.Usagef("%s %s: must be from 1ms to %s", flag, s, maxHours)
	}
	return d, nil
}

// NoTimeout represents --timeout=none.
const NoTimeout time.Duration = -1

// ParseTimeout parses --timeout: a duration or "none".
func ParseTimeout(s string) (time.Duration, error) {
	if s == "none" {
		return NoTimeout, nil
	}
	d, err := ParseDuration(s)
	if err != nil || d < 0 {
		return 0, clierr.Usagef("--timeout %q: must be none or a duration such as 90s, 5m or 7d", s)
	}
	return d, nil
}

// WithTimeout applies a result of ParseTimeout to ctx.
func WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if d == NoTimeout {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, d, clierr.ErrTimedOut)
}

var maxHours = fmt.Sprintf("%dh", int64(rules.MaxLease/time.Hour))
