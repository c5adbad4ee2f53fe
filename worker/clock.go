package worker

import "time"

// A clock holds the time of the loop's current iteration, and the time at which
// the next one must start.
type clock struct {
	wall func() time.Time // Options.Now; may be nil

	now   time.Time // start of this iteration, with a monotonic reading
	seen  time.Time // the wall clock at the same moment
	wake  time.Time // next timer; zero: none
	jumps int       // seen so far
}

// read updates the time. It returns how much further the wall clock has moved
// than the monotonic one since the last call, and how long ago the timer was due.
func (c *clock) read() (drift, late time.Duration) {
	now := time.Now()
	seen := now
	if c.wall != nil {
		seen = c.wall()
	}
	seen = seen.Round(0) // without the monotonic clock
	drift = seen.Sub(c.seen) - now.Sub(c.now)
	if !c.wake.IsZero() {
		late = now.Sub(c.wake)
	}
	c.now = now
	c.seen = seen
	return drift, late
}

// clearWake forgets the timer. Calls of due set it again.
func (c *clock) clearWake() { c.wake = time.Time{} }

// due reports whether t has been reached. If not, it schedules a wake-up for t.
func (c *clock) due(t time.Time) bool {
	if !t.After(c.now) {
		return true
	}
	if c.wake.IsZero() || t.Before(c.wake) {
		c.wake = t
	}
	return false
}

// A mark records the start of a store call.
type mark struct {
	at    time.Time
	jumps int // seen so far
}

func (c *clock) mark() mark { return mark{c.now, c.jumps} }

// leasedSince returns the earliest time at which a call's lease can have
// started. After a clock jump it returns zero, which forces a renewal.
func (c *clock) leasedSince(began mark) time.Time {
	if c.jumpedSince(began) {
		return time.Time{}
	}
	return began.at
}

func (c *clock) noteJump() { c.jumps++ }

func (c *clock) jumpedSince(began mark) bool { return c.jumps > began.jumps }
