package liveness

import (
	"context"
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

// The groups of every queue. Those of limitedQueue may have limits.
const (
	bannedGroup  = "banned"  // in mainQueue, it is paused for a time now and then
	stoppedGroup = "stopped" // in mainQueue, it may be paused for good
)

const longestBan = 5 * time.Minute

// pauseGroup tries until it succeeds.
func (s *sim) pauseGroup(o queue.PauseOptions) {
	pause := func(ctx context.Context, store queue.Store) error { return store.Pause(ctx, mainQueue, o) }
	for s.call(pause) != nil {
		s.sleep(5 * time.Second)
	}
	s.note(aboutFaults, "paused %+v", o)
}

func (s *sim) banGroup(r dice) {
	s.pauseGroup(queue.PauseOptions{Group: bannedGroup, For: r.between(time.Second, longestBan)})
}

func (p *producer) leaveGroupPause() {
	p.pauseGroup(queue.PauseOptions{Group: stoppedGroup})
	p.groupStopped = true
	j := p.newJob(mainQueue, time.Second, 0)
	j.message.Group = stoppedGroup
	j.witness = true
	p.enqueue(j)
}

func (s *sim) explainGroupPause(j *job, b queue.Blocker) (time.Duration, string) {
	switch {
	case j.message.Group == renewingGroup:
		return s.explainDelay(b.Until, s.clock.now().Add(renewedPause))
	case j.queue != mainQueue:
	case j.message.Group == stoppedGroup && s.groupStopped:
		return indefinitely, ""
	case j.message.Group == bannedGroup:
		// The store waits out a step back of the clock by up to the pause's length.
		return s.explainDelay(b.Until, s.clock.now().Add(2*longestBan))
	}
	return 0, "its group is not paused"
}

// explainGroupConcurrency accepts that enough other jobs of the group are
// processing. Each of those needs a reason of its own.
func (s *sim) explainGroupConcurrency(j *job) (time.Duration, string) {
	page, err := s.observer.handle.Store.List(context.Background(), j.queue, queue.ListOptions{State: queue.Processing, Limit: 1000})
	s.must(err)
	processing := 0
	for _, e := range page.Entries {
		if e.Group == j.message.Group {
			processing++
		}
	}
	if limit := s.limits.GroupConcurrency; j.queue != limitedQueue || j.message.Group == "" || limit == 0 || processing < limit {
		return 0, fmt.Sprintf("its group has only %d messages in processing", processing)
	}
	return 0, ""
}
