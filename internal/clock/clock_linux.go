package clock

import (
	"time"

	"golang.org/x/sys/unix"
)

// SinceBoot returns the time since boot, including suspend, and whether it is
// available (clock_gettime(2), CLOCK_BOOTTIME).
func SinceBoot() (time.Duration, bool) {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		return 0, false
	}
	return time.Duration(ts.Nano()), true
}
