package liveness

import (
	"slices"
	"sync"
	"time"

	"example.com/holdfast/internal/core"
)

// recomputeBeyond is how far ahead a tick or back-off must have been set for
// the store to compute it again. The simulation's jumps stay well clear of it on
// either side, so that the expected behavior is never in doubt.
const recomputeBeyond = 3 * time.Hour

// A simClock is the wall clock and boot clock of the simulated machine. The
// monotonic clock is that of synctest.
type simClock struct {
	began  time.Time // on the monotonic clock
	bootID string    // empty: leases depend on the wall clock

	mu     sync.Mutex
	asleep time.Duration // total time that the machine was suspended
	wrong  time.Duration // error of the wall clock
	left   []reading     // just before each change of wrong
	jumps  []time.Time   // of either kind, on the monotonic clock
}

// A reading is a time of the wall clock with its error.
type reading struct {
	wall  time.Time
	wrong time.Duration
}

func (r reading) farAhead() bool { return r.wrong > recomputeBeyond }

var epoch = time.Date(2026, time.January, 24, 23, 40, 0, 0, time.UTC)

func (c *simClock) instant() core.Instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := core.Instant{Wall: c.readLocked().wall, BootID: c.bootID}
	if c.bootID != "" {
		now.Boot = time.Since(c.began) + c.asleep
	}
	return now
}

func (c *simClock) readLocked() reading {
	return reading{epoch.Add(time.Since(c.began) + c.asleep + c.wrong), c.wrong}
}

func (c *simClock) read() reading {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.readLocked()
}

func (c *simClock) now() time.Time { return c.read().wall }

// suspend simulates a sleep of the machine, which the monotonic clock omits.
func (c *simClock) suspend(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asleep += d
	c.jumps = append(c.jumps, time.Now())
}

// setWrong sets the error of the wall clock. Zero corrects it.
func (c *simClock) setWrong(by time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left = append(c.left, c.readLocked())
	c.wrong = by
	c.jumps = append(c.jumps, time.Now())
}

// to1970 returns the error of a machine that has just booted without a clock.
func (c *simClock) to1970() time.Duration {
	r := c.read()
	return r.wrong + time.Unix(30, 0).Sub(r.wall)
}

// watch returns a function that reports the latest reading since the call. No
// store call in between can have used a later time.
func (c *simClock) watch() (latest func() reading) {
	c.mu.Lock()
	defer c.mu.Unlock()
	from := len(c.left)
	return func() reading {
		c.mu.Lock()
		defer c.mu.Unlock()
		last := c.readLocked()
		for _, r := range c.left[from:] {
			if r.wall.After(last.wall) {
				last = r
			}
		}
		return last
	}
}

// waitsOut returns the latest time that the clock has shown, apart from the
// times that were far ahead. The store waits for the clock to reach it again.
func (c *simClock) waitsOut() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	var last time.Time
	for _, r := range c.left {
		if !r.farAhead() {
			last = later(last, r.wall)
		}
	}
	return last
}

// wasSet reports whether the clock has ever been set.
func (c *simClock) wasSet() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.left) > 0
}

// repeatedJump returns the time of the last jump if it followed another one within
// d, and otherwise zero.
func (c *simClock) repeatedJump(d time.Duration) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := len(c.jumps); n >= 2 && c.jumps[n-1].Sub(c.jumps[n-2]) <= d {
		return c.jumps[n-1]
	}
	return time.Time{}
}

// repeats reports whether the clock is passing times that it showed while it was
// ahead, or has done so within d. What the store recorded then looks new.
func (c *simClock) repeats(d time.Duration) bool {
	const longestJump = 15 * time.Minute // including suspends
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.readLocked().wall
	return slices.ContainsFunc(c.left, func(r reading) bool {
		return r.wrong > 0 && now.After(r.wall.Add(-longestJump)) && !now.After(r.wall.Add(d))
	})
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
