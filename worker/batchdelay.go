package worker

import "time"

// Handlers that start together tend to finish together. If the first one were
// settled alone, the rest would wait for its commit, and the two groups would
// alternate from then on at two commits per round.
//
// So while handlers average less than half a commit, a finished message waits
// for those that started less than half a commit ago.

// maxBatchDelay limits that wait on a slow store.
const maxBatchDelay = 10 * time.Millisecond

// timings holds recent durations.
type timings struct {
	commit  average // commits that settled or claimed something
	handler average // capped at the commit time to limit outliers
}

func (p *timings) committed(took time.Duration) { p.commit.add(took) }
func (p *timings) handled(took time.Duration)   { p.handler.add(min(took, p.commit.is)) }

// An average is an exponentially weighted moving average.
type average struct {
	is    time.Duration
	known bool
}

func (a *average) add(took time.Duration) {
	if !a.known {
		a.is = took
		a.known = true
	}
	a.is += (took - a.is) / 8
}

// delayBatch reports whether to wait for more handlers before settling. If so,
// it schedules a wake-up.
func (p *planner) delayBatch() bool {
	most := min(p.timings.commit.is/2, maxBatchDelay)
	if p.shutdown.phase != running || p.timings.handler.is > most {
		return false
	}
	wait := false
	for _, m := range p.slots.claims {
		if m.running && m.lost == nil && !p.clock.due(m.started.Add(most)) {
			wait = true
		}
	}
	return wait
}
