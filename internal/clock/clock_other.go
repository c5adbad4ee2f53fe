//go:build !linux

package clock

import "time"

// SinceBoot returns false: this system has no supported boot clock.
func SinceBoot() (time.Duration, bool) { return 0, false }
