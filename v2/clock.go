//go:build unix

package holdfast

import (
	"example.com/holdfast/internal/bootclock"
	"example.com/holdfast/internal/core"
)

type instant = core.Instant

// clock is read once per commit, under the lock, and by waiting calls.
type clock interface{ Now() instant }

type systemClock struct{}

func (systemClock) Now() instant { return instant(bootclock.Read()) }
