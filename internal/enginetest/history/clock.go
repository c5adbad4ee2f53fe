package history

import (
	"sync"
	"time"
)

// A Clock is a fake clock that moves only by Advance.
type Clock struct {
	mu  sync.Mutex
	now time.Time
}

// Begin is the initial time of a Clock.
const Begin int64 = 1_764_500_000_000 // Unix milliseconds

// NewClock returns a clock set to Begin.
func NewClock() *Clock { return &Clock{now: time.UnixMilli(Begin)} }

// Now returns the clock's time.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Advance moves the clock by d. The [Model] requires d to be positive.
func (c *Clock) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}
