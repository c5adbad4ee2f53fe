package worker

import "time"

// maxDrift is the drift between the wall and monotonic clocks, within one loop
// iteration, that counts as a jump. NTP slewing stays far below it.
const maxDrift = time.Second

// maxDelays limits consecutive postponements of reaping. Without it, a phone
// that suspends more than once per lease would never reap.
const maxDelays = 3

// tick reads the clocks and detects two kinds of jump. If the wall and
// monotonic clocks disagree, the time was set or the machine was suspended. If
// the timer fired very late, the process was stopped.
func (w *worker) tick() {
	now := time.Now()
	seen := w.wall(now)
	drift := seen.Sub(w.seen) - now.Sub(w.now)
	var late time.Duration
	if !w.wake.IsZero() {
		late = now.Sub(w.wake)
	}
	w.now = now
	w.seen = seen
	switch {
	case drift >= w.maxDrift() || -drift >= w.maxDrift():
		w.jump(drift)
	case late >= w.lease/3:
		w.postponeReap(late)
	}
}

// wall returns the wall clock at the moment now, without a monotonic reading.
func (w *worker) wall(now time.Time) time.Time {
	if w.o.Now != nil {
		now = w.o.Now()
	}
	return now.Round(0)
}

func (w *worker) maxDrift() time.Duration { return min(maxDrift, w.lease/3) }

// jump handles a clock jump, which may have expired the leases of live workers.
// The worker first renews its own, including those being claimed, and reaps
// later. It also claims and fires ticks again, because WaitDue and FirePeriodic
// have computed their timers from the old time.
func (w *worker) jump(by time.Duration) {
	w.jumps++
	w.justRenewed = false
	for _, m := range w.jobs {
		m.leased = time.Time{}
	}
	w.unwatch()
	for _, s := range w.sources {
		s.empty = false
		s.fireAt = w.now
	}
	w.postponeReap(by)
}

// postponeReap gives other workers one lease length to renew before this one reaps.
func (w *worker) postponeReap(by time.Duration) {
	if later := w.now.Add(w.lease); w.delays < maxDelays && later.After(w.reapAt) {
		w.reapAt = later
		w.delays++
	}
	w.emit(Event{Kind: eventJumped, Delay: by, Count: len(w.jobs)}, "")
}

// postponeForOutage keeps the next reap one lease length away while the store is
// unavailable, because other workers cannot renew either. Each outage counts as
// one postponement, so that frequent ones do not stop reaping.
func (w *worker) postponeForOutage() {
	if !w.outage {
		w.outage = true
		w.delays++
	}
	if w.delays <= maxDelays {
		w.reapAt = w.now.Add(w.lease)
	}
}

// A mark records the start of a store call.
type mark struct {
	at    time.Time
	jumps int // seen so far
}

func (w *worker) mark() mark { return mark{w.now, w.jumps} }

// leasedSince returns the earliest time at which a call's lease can have
// started. After a clock jump it returns zero, which forces a renewal.
func (w *worker) leasedSince(began mark) time.Time {
	if w.jumps > began.jumps {
		return time.Time{}
	}
	return began.at
}
