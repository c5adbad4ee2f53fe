package worker

import (
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

// PauseQueue returns a handler result that returns the message without counting
// a failure and, in the same commit, pauses its queue for d. Use it when a service
// refuses all calls for a while, as with HTTP 429.
//
// Handlers that are running finish. No worker starts another until the pause is
// over or Operator.Resume ends it. The message keeps its place in the queue. A longer
// pause stays in force. A d of 0 or less means one second. The pause also applies
// if the message was cancelled or its claim was lost meanwhile.
func PauseQueue(d time.Duration) error { return pause{length: pauseLength(d)} }

// PauseGroup is like [PauseQueue], but pauses only the message's group. For a
// message without a group it pauses the queue.
func PauseGroup(d time.Duration) error { return pause{length: pauseLength(d), group: true} }

// pauseLength keeps a missing Retry-After from causing a busy loop.
func pauseLength(d time.Duration) time.Duration {
	if d <= 0 {
		return time.Second
	}
	return bounded(d)
}

type pause struct {
	length time.Duration
	group  bool
}

func (a pause) Error() string { return fmt.Sprintf("paused for %s", a.length) }

func (a pause) verdict(v verdict) verdict {
	v.action = ActionPause
	v.least = a.length
	v.most = a.length
	v.pause = a
	return v
}

func (v verdict) hasPause() bool { return v.pause != pause{} }

// withPause adds the change that a pause needs for the delivery d.
func (v verdict) withPause(d *queue.Delivery) verdict {
	if !v.hasPause() {
		return v
	}
	c := queue.PauseChange{Queue: d.Receipt.Queue, Options: queue.PauseOptions{For: v.pause.length}}
	if v.pause.group {
		c.Options.Group = d.Group
	}
	v.followUps = []queue.Change{c}
	return v
}

// onlyPauses reports whether m has lost its claim, and keeps its slot only until
// its handler's pause is committed.
func (m *claim) onlyPauses() bool { return m.lost != nil && !m.running }

var errPaused = errors.New("another message has paused its queue or group")

// pauses reports whether the verdict has a pause that applies to m.
func (v verdict) pauses(m *claim) bool {
	if !v.hasPause() {
		return false
	}
	c := v.followUps[0].(queue.PauseChange)
	return c.Queue == m.d.Receipt.Queue && (c.Options.Group == "" || c.Options.Group == m.d.Group)
}
