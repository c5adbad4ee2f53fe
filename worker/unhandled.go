package worker

import (
	"time"

	"example.com/holdfast/internal/rules"
)

// A message of an unknown kind is released for a random time between half of a
// limit and the limit, which doubles with each uncounted attempt. The jitter
// matters: if such messages came due together, this worker would release all
// that a slower worker with the right handler has no slot for, again and again.
const (
	firstUnhandledDelay   = time.Second
	longestUnhandledDelay = 10 * time.Minute
)

// After it has met an unknown kind, a worker lets other workers claim first
// when it wakes up. It waits from one to two times yieldFor, so that two such
// workers take turns, and does so until its releases must have come due.
const (
	yieldFor    = 250 * time.Millisecond
	yieldPeriod = 2 * longestUnhandledDelay
)

// unknownKind is the type of [ErrUnknownKind].
type unknownKind struct{}

func (unknownKind) Error() string { return "no handler is registered for this kind" }

func (unknownKind) verdict(v verdict) verdict {
	v.action = ActionUnhandled
	v.most = rules.Doubled(firstUnhandledDelay, longestUnhandledDelay, v.uncounted)
	v.least = v.most / 2
	return v
}
