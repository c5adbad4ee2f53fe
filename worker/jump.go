package worker

import "time"

// maxDrift is the drift between the wall and monotonic clocks, within one loop
// iteration, that counts as a jump. NTP slewing stays far below it.
const maxDrift = time.Second

// tick reads the clocks and detects two kinds of jump. If the wall and
// monotonic clocks disagree, the time was set or the machine was suspended. If
// the timer fired very late, the process was stopped.
func (w *worker) tick() {
	drift, late := w.clock.read()
	switch {
	case drift >= w.maxDrift() || -drift >= w.maxDrift():
		w.jump(drift)
	case late >= w.lease/3:
		w.reaps.postpone(late)
	}
}

func (w *worker) maxDrift() time.Duration { return min(maxDrift, w.lease/3) }

// jump handles a clock jump, which may have expired the leases of live workers.
// The worker first renews its own, including those being claimed, and reaps
// later. It also claims and fires ticks again, because WaitDue and FirePeriodic
// have computed their timers from the old time.
func (w *worker) jump(by time.Duration) {
	w.clock.noteJump()
	w.renewer.renewAll()
	w.waiter.unwatch()
	for _, s := range w.sources {
		s.empty = false
		s.fireAt = w.clock.now
	}
	w.reaps.postpone(by)
}
