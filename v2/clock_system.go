//go:build unix

package holdfast

import (
	"time"

	"example.com/holdfast/internal/bootclock"
)

// systemClock reads the machine's clocks.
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
