package clock

import "time"

// Reading is one reading of the wall clock and the boot clock.
type Reading struct {
	Wall   time.Time
	BootID string // empty if the boot clock is unknown
	Boot   time.Duration
}

// Read reads both clocks.
func Read() Reading {
	r := Reading{Wall: time.Now()}
	if boot, ok := SinceBoot(); ok && BootID() != "" {
		r.BootID = BootID()
		r.Boot = boot
	}
	return r
}
