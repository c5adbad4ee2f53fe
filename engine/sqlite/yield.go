package sqlite

import "time"

// SQLite does not queue those who wait for the write lock. An application's
// connection tries it every 100 ms, and could fail until its busy timeout while a
// store commits without a break. So a store that was busy for most of one period
// leaves the lock free at the start of the next.
const (
	yieldPeriod = 2 * time.Second
	yieldPause  = 110 * time.Millisecond
)

// lockUsage measures how long a store holds the write lock or waits for it. Its
// periods follow the wall clock, so that all processes yield together.
type lockUsage struct {
	period time.Time // start of the current one
	busy   time.Duration
	since  time.Time

	mustYield bool
}

// start begins a wait for the lock. After a long break, the past does not count.
func (u *lockUsage) start() {
	now := time.Now()
	if now.Sub(u.since) > yieldPeriod/2 {
		*u = lockUsage{period: now.Truncate(yieldPeriod)}
	}
	u.since = now
}

// update counts the time since start or the last update as busy.
func (u *lockUsage) update() {
	now := time.Now()
	u.busy += now.Sub(u.since)
	u.since = now
	if period := now.Truncate(yieldPeriod); !period.Equal(u.period) {
		u.mustYield = u.busy > yieldPeriod/2
		u.period = period
		u.busy = 0
	}
}
