package worker

import (
	"errors"
	"slices"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A crash costs every message in the worker one lease expiry, and the store
// cannot tell which of them caused it. So a message that has been reaped
// repeatedly is a suspect, and runs alone: the worker stops claiming, holds the
// suspect until its other messages are settled, and then starts the handler.
//
// Neither the wait nor the run stops the claims for more than one lease, unless
// the suspect's next expiry would fail it. Such a last attempt is not held beside
// a handler. It is released, and claimed again when the worker is idle. Claims
// then stop until it returns.
//
// Only the expiries since the checkpoint last changed count. A message that saves
// a step is no longer a suspect.

// suspectExpiries is the number of expiries that makes a message a suspect. One
// is usual after any crash, and should not slow down the restart.
const suspectExpiries = 2

// longRunning is the age at which a last attempt stops waiting for a handler.
// Otherwise one that runs for days would keep all other slots empty.
const longRunning = 10 * time.Minute

// maxSurvivors limits the memory of isolation.survivors.
const maxSurvivors = 10000

var errSuspect = errors.New("a repeatedly reaped message has to run alone")

// isolation runs suspects alone.
type isolation struct {
	*env
	runner *runner

	// pauseUntil is set when the worker has released a last attempt. It claims
	// again when it is idle or, in case another worker has taken the message, at
	// this time.
	pauseUntil time.Time

	// survivors has the expiries of the suspects that were returned to the queue
	// without crashing this worker. A message that keeps snoozing would otherwise
	// stop the other handlers at every delivery.
	survivors map[queue.Ref]uint64
}

// lastAttempt reports whether a message that was reaped before fails at its
// next expiry.
func (s *source) lastAttempt(expiries, uncounted uint64) bool {
	return expiries > 0 && rules.TooMany(expiries+1, uncounted, s.o.Retry.MaxExpiries)
}

func (s *source) suspects(expiries, uncounted uint64) bool {
	return expiries-uncounted >= suspectExpiries || s.lastAttempt(expiries, uncounted)
}

func (m *claim) lastAttempt() bool {
	if m.advanced.Load() {
		return m.source.lastAttempt(m.d.Expiries, m.d.Expiries)
	}
	return m.source.lastAttempt(m.d.Expiries, m.d.UncountedExpiries)
}

// active reports whether a crash or a claim has to consider m. A stuck handler
// may never return.
func (m *claim) active() bool { return !m.running || !m.stuck }

// delaysLastAttempt reports whether a last attempt must wait for m.
func (iso *isolation) delaysLastAttempt(m *claim) bool {
	return m.active() && (!m.running || !iso.clock.due(m.started.Add(longRunning)))
}

// busy reports whether a last attempt must wait for a running handler.
func (iso *isolation) busy() bool {
	return slices.ContainsFunc(iso.slots.claims, func(m *claim) bool { return m.running && iso.delaysLastAttempt(m) })
}

func (iso *isolation) isSuspect(m *claim) bool {
	if !m.source.suspects(m.d.Expiries, m.d.UncountedExpiries) {
		return false
	}
	return m.lastAttempt() || iso.survivors[m.d.Receipt.Ref()] != m.d.Expiries
}

// survived records that the handler of a suspect has returned.
func (iso *isolation) survived(m *claim, v verdict) {
	if !m.suspect || v.acks() {
		return
	}
	if iso.survivors == nil || len(iso.survivors) >= maxSurvivors {
		iso.survivors = map[queue.Ref]uint64{}
	}
	iso.survivors[m.d.Receipt.Ref()] = m.d.Expiries
}

// hold keeps a suspect until it can run alone. A last attempt is released
// instead while other handlers run.
func (iso *isolation) hold(m *claim) {
	if m.lastAttempt() && iso.busy() {
		iso.slots.release(m, errSuspect)
		iso.pauseUntil = iso.clock.now.Add(m.source.o.Lease)
		iso.emitSuspect(eventPostponed, m)
		return
	}
	m.held = true
	m.started = iso.clock.now
}

// endPause is called when the worker has claimed again.
func (iso *isolation) endPause() { iso.pauseUntil = time.Time{} }

// startHeld starts the suspect that is held, if its wait is over.
func (iso *isolation) startHeld() {
	at := slices.IndexFunc(iso.slots.claims, func(m *claim) bool { return m.held })
	if at < 0 {
		return
	}
	m := iso.slots.claims[at]
	if iso.mayBeLate(m) {
		iso.slots.release(m, errLate) // the store ends it, or delivers it again
		return
	}
	for _, other := range iso.slots.claims {
		if other == m || !other.active() {
			continue
		}
		switch {
		case other.lastAttempt():
			return
		case m.lastAttempt() && iso.delaysLastAttempt(other):
			return
		case !m.lastAttempt() && !iso.clock.due(m.started.Add(m.source.o.Lease)):
			return
		}
	}
	m.held = false
	m.alone = true
	iso.emitSuspect(eventAlone, m)
	iso.runner.start(m)
}

var errLate = errors.New("its NotAfter may have passed while it waited to run alone")

// mayBeLate reports whether the NotAfter of m may have passed since its claim.
// It counts from the store's time of the claim, because the worker's clock may
// differ. After a clock jump only the store can tell.
func (iso *isolation) mayBeLate(m *claim) bool {
	if m.d.NotAfter.IsZero() {
		return false
	}
	left := m.d.NotAfter.Sub(m.d.Deadline.Add(-m.source.o.Lease))
	return iso.clock.jumpedSince(m.claimed) || iso.clock.due(m.claimed.at.Add(left))
}

func (iso *isolation) emitSuspect(kind EventKind, m *claim) {
	e := eventFor(kind, m)
	e.Expiries = m.d.Expiries - m.d.UncountedExpiries
	e.Count = iso.slots.working()
	iso.events.emit(e, "")
}

// forbidsClaims reports whether a suspect forbids new claims in the commit that
// settles the given messages.
func (iso *isolation) forbidsClaims(settling []*claim) bool {
	for _, m := range iso.slots.claims {
		forbids := m.held || !iso.clock.due(iso.pauseUntil)
		if m.alone && (m.lastAttempt() || !m.advanced.Load() && !iso.clock.due(m.started.Add(m.source.o.Lease))) {
			forbids = true
		}
		if forbids && m.active() && !slices.Contains(settling, m) {
			return true
		}
	}
	return false
}

// singly reduces the shares to one message if a queue is likely to deliver a
// suspect. All others would be released, and still count towards a rate limit.
func singly(shares []share) []share {
	for _, s := range shares {
		if s.source.expectSuspect {
			return []share{{s.source, 1}}
		}
	}
	return shares
}

// expectSuspects notes a suspect that the worker has reaped.
func (ss sources) expectSuspects(r queue.Returned) {
	for _, s := range ss {
		if s.name == r.Queue && s.suspects(r.Expiries, r.UncountedExpiries) {
			s.expectSuspect = true
		}
	}
}
