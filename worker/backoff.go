package worker

import (
	"cmp"
	"time"

	"example.com/holdfast/internal/rules"
)

// RetryPolicy sets the delay and the number of retries.
//
// The delay is uniformly random in [0, min(Max, Base·2ⁿ)], where n is the
// number of earlier failures ("full jitter"). By default the first delay is at
// most 2 s, the second at most 4 s, and the twelfth and later ones at most 1 h.
//
// Progress resets the delay and both limits: they count only what has happened
// since the message's checkpoint last changed, as it does with each [Step]. A
// failure in the attempt that changed it is the first. At 100 times MaxFailures
// or MaxExpiries since its last reprocess, a message fails all the same.
type RetryPolicy struct {
	Base time.Duration // zero: the shorter of 2 s and Max
	Max  time.Duration // zero: the longer of 1 h and Base

	// MaxFailures is the number of failed attempts at which a message is
	// failed. Snoozes, releases and lease expiries do not count. Zero: 20.
	MaxFailures uint64

	// MaxExpiries is the number of reaped leases at which a message is failed.
	// It stops a message that crashes its workers. A crash costs every message in
	// the worker one expiry, so a message runs alone after its second, and always
	// on the attempt that would fail it. With 1 there is no such attempt, and a
	// crash fails them all. Zero: 10.
	MaxExpiries uint64
}

func (p RetryPolicy) checked() (RetryPolicy, error) {
	base := max(time.Millisecond, min(rules.DefaultBase, cmp.Or(p.Max, rules.DefaultBase)))
	if err := atLeast("Retry.Base", &p.Base, base, time.Millisecond); err != nil {
		return p, err
	}
	if err := atLeast("Retry.Max", &p.Max, max(rules.DefaultMaxDelay, p.Base), p.Base); err != nil {
		return p, err
	}
	if p.MaxFailures == 0 {
		p.MaxFailures = rules.DefaultMaxFailures
	}
	if p.MaxExpiries == 0 {
		p.MaxExpiries = rules.DefaultMaxExpiries
	}
	return p, nil
}

// longest returns the maximum delay for a message with n earlier failures.
func (p RetryPolicy) longest(n uint64) time.Duration { return rules.Doubled(p.Base, p.Max, n) }

// Backoff limits for failed store calls.
const (
	firstPause   = 100 * time.Millisecond
	longestPause = 30 * time.Second
	outagePause  = 2 * time.Second // instead, while the store is unavailable
)

// callBackoff tracks consecutive failures of one kind of store call and the
// earliest time for the next try.
type callBackoff struct {
	failures  int
	uncounted int // the failures that do not count towards StoreFailures
	after     time.Time
}

// fail records a failure and returns the pause before the next try. Jitter
// keeps workers that failed together from retrying together.
func (p *callBackoff) fail(now time.Time, random randomFunc) time.Duration {
	pause := rules.Doubled(firstPause, longestPause, uint64(p.failures))
	pause -= random(pause / 2)
	p.failures++
	p.after = now.Add(pause)
	return pause
}

// reset records a success.
func (p *callBackoff) reset() { *p = callBackoff{} }
