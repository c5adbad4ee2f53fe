//go:build !linux

package bootclock

import "time"

// Now returns false: this system has no supported boot clock.
func Now() (time.Duration, bool) { return 0, false }
