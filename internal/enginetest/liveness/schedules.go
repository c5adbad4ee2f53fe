package liveness

import (
	"context"
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A schedule is a periodic message.
type schedule struct {
	queue.Periodic
	period time.Duration

	left    reading         // when a tick last left the queue
	pending time.Time       // the last audit that found a tick in the queue, by the wall clock
	ids     map[string]bool // of the ticks so far
}

func (s *sim) setSchedules(r dice) {
	for i, name := range some(r, 0.6, mainQueue, pausedQueue, sideQueue) {
		c := &schedule{period: pick(r, 3*time.Minute, 5*time.Minute, 10*time.Minute), ids: map[string]bool{}}
		c.Periodic = queue.Periodic{Queue: name, Name: "tick-" + name, Every: c.period}
		c.Message.Payload = payload{Schedule: i + 1}.encode()
		if r.chance(0.5) {
			c.Every = 0
			c.Zone = "UTC"
			c.Cron = fmt.Sprintf("*/%d * * * *", c.period/time.Minute)
		}
		s.schedules = append(s.schedules, c)
		s.note(c.Name, "ticks every %v; cron %q", c.period, c.Cron)
		s.must(s.call(func(ctx context.Context, store queue.Store) error {
			_, err := store.SetPeriodic(ctx, c.Periodic)
			return err
		}))
	}
}

// runSchedule is an operator's "run now". The message must run like a tick, and
// the schedule must go on afterwards.
func (s *sim) runSchedule(r dice) {
	if len(s.schedules) == 0 {
		return
	}
	c := pick(r, s.schedules...)
	var e queue.Enqueued
	err := s.call(func(ctx context.Context, store queue.Store) (err error) {
		e, err = store.RunPeriodic(ctx, c.Queue, c.Name)
		return err
	})
	s.note(c.Name, "is run by hand: %s, kept %v, error %v", e.ID, e.Kept, err)
	if err == nil {
		s.find(e.Ref())
	}
}

// newTick returns the job for a message of c.
func (s *sim) newTick(c *schedule, id string) *job {
	s.note(c.Name, "has enqueued %s", id)
	if c.ids[id] && !s.jumpedFar {
		s.violate(ruleTicks, c.Name, "the tick %s was repeated", id)
	}
	c.ids[id] = true
	j := s.newJob(c.Queue, time.Second, 0)
	j.schedule = c
	return j
}

// auditSchedules checks that each schedule has run within its period, or has
// enqueued a message that auditJobs watches.
func (s *sim) auditSchedules() {
	if s.storeFault != noFault {
		return
	}
	now := s.clock.now()
	for _, c := range s.schedules {
		last := later(s.correctedBy(), c.pending)
		if !c.left.farAhead() {
			last = later(last, c.left.wall)
		}
		deadline := last.Add(c.period + wakeBound)
		if !now.After(deadline) {
			continue
		}
		// Nobody claims from a queue that is paused or has no workers, so its tick
		// depends on a reap.
		unclaimed := s.unconsumed(c.Queue) || s.status().Queues[c.Queue].Paused
		if unclaimed && !now.After(deadline.Add(s.longestReapInterval())) {
			continue
		}
		ticks := s.liveTicks(c)
		if len(ticks) == 0 {
			s.violate(ruleTicks, c.Name, "it is %v, and a tick was due by %v", now, deadline)
		}
		for _, e := range ticks {
			s.find(e.Ref())
		}
		c.pending = now
	}
}

func (s *sim) liveTicks(c *schedule) (ticks []queue.Entry) {
	page, err := s.observer.handle.Store.List(context.Background(), c.Queue, queue.ListOptions{State: queue.Live, Limit: rules.MaxClaim})
	s.must(err)
	for _, e := range page.Entries {
		if strings.HasPrefix(e.ID, c.Name) {
			ticks = append(ticks, e)
		}
	}
	return ticks
}

// checkBacklogOfTicks checks that a queue in which nothing runs has not gathered
// ticks.
func (s *sim) checkBacklogOfTicks() {
	if s.storeFault.isOutage() {
		return
	}
	for _, c := range s.schedules {
		unclaimed := 0
		for _, e := range s.liveTicks(c) {
			if e.Attempts == 0 {
				unclaimed++
			}
		}
		if unclaimed > 1 {
			s.violate(ruleTicks, c.Name, "%d ticks are unclaimed", unclaimed)
		}
	}
}
