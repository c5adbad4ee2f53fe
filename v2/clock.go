//go:build unix

package holdfast

import (
	"time"

	"example.com/holdfast/internal/bootclock"
	"example.com/holdfast/internal/core"
)

type instant = core.Instant

// clock is read once per commit, under the lock, and by waiting calls.
type clock interface{ Now() instant }

type systemClock struct{}

func (systemClock) Now() instant {
	now := instant{Wall: time.Now()}
	if id := bootclock.ID(); id != "" {
		if boot, ok := bootclock.Now(); ok {
			now.BootID, now.Boot = id, boot
		}
	}
	return now
}
