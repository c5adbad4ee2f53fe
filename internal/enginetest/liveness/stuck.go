package liveness

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// tenantQueue has a worker of its own, and one slot for each group. It is used
// only in the last phase.
const tenantQueue = "tenants"

// renewedPause is how long each attempt in renewingGroup pauses that group.
const (
	renewingGroup = "renewing"
	renewedPause  = 20 * time.Second
)

// A stuckPart is a group or key of tenantQueue that makes no progress.
type stuckPart struct {
	code queue.FindingCode
	name string // that the finding must mention
}

// checkStuckParts starts faults that each stop one group or key, beside traffic
// and waits that are no fault, and checks the health report.
func (s *sim) checkStuckParts(r dice) {
	if s.storeFault != noFault || s.diskTight {
		return
	}
	s.must(s.call(func(ctx context.Context, store queue.Store) error {
		return store.Configure(ctx, tenantQueue, queue.ConfigureOptions{GroupConcurrency: new(1)})
	}))
	s.enqueueTenant(pick(r, 30, 500), func(j *job) { // the oldest messages, and the first group by name
		j.message.Group = "backlog"
		j.takes = 15 * time.Second
	})
	s.enqueueTenant(2, func(j *job) {
		j.message.Key = "reports"
		j.takes = year
		j.reportsEvery = maxWait / 2
	})
	s.enqueueTenant(1, func(j *job) { j.takes = year })
	s.enqueueTenant(2, func(j *job) {
		j.message.Key = "sleeps"
		j.snooze = time.Hour
	})
	for _, stick := range some(r, 0.5, s.pauseTenant, s.pauseTenantForYears, s.renewPause, s.hangSlot, s.hangKey) {
		part := stick()
		s.note(aboutFaults, "permanent: %s of %s", part.code, part.name)
		s.stuck = append(s.stuck, part)
	}

	v := &service{name: "tenants", queues: []string{tenantQueue}, concurrency: 8}
	s.services = append(s.services, v)
	s.spawn(func() { s.supervise(v) })
	s.auditFor(maxWait + 2*auditEvery)
	s.checkHealth()
}

// enqueueTenant enqueues n jobs. The audit watches each only from its first claim.
func (s *sim) enqueueTenant(n int, edit func(*job)) {
	var messages []queue.Message
	for range n {
		j := s.newJob(tenantQueue, time.Second, 0)
		edit(j)
		messages = append(messages, j.message)
	}
	s.must(s.call(func(ctx context.Context, store queue.Store) error {
		_, err := store.EnqueueBatch(ctx, tenantQueue, messages)
		return err
	}))
}

func (s *sim) enqueuePaused(o queue.PauseOptions) {
	s.must(s.call(func(ctx context.Context, store queue.Store) error { return store.Pause(ctx, tenantQueue, o) }))
	s.enqueueTenant(2, func(j *job) { j.message.Group = o.Group })
}

func (s *sim) pauseTenant() stuckPart {
	s.enqueuePaused(queue.PauseOptions{Group: "forgotten"})
	return stuckPart{queue.FindingPaused, "forgotten"}
}

func (s *sim) pauseTenantForYears() stuckPart {
	s.enqueuePaused(queue.PauseOptions{Group: "misread", For: 50 * year})
	return stuckPart{queue.FindingLongPause, "misread"}
}

func (s *sim) renewPause() stuckPart {
	s.enqueueTenant(2, func(j *job) { j.message.Group = renewingGroup })
	return stuckPart{queue.FindingLongPause, renewingGroup}
}

func (s *sim) hangSlot() stuckPart {
	s.enqueueTenant(2, func(j *job) {
		j.message.Group = "hanging-group"
		j.takes = year
	})
	return stuckPart{queue.FindingNoProgress, "hanging-group"}
}

func (s *sim) hangKey() stuckPart {
	s.enqueueTenant(100, func(j *job) {
		j.message.Key = "hanging-key"
		j.takes = year
	})
	return stuckPart{queue.FindingNoProgress, "hanging-key"}
}

// checkNamesStuckParts checks that the findings about tenantQueue name each stuck
// part, and none of the others.
func (s *sim) checkNamesStuckParts(health queue.Health) {
	names := func(code queue.FindingCode, name string) bool {
		return slices.ContainsFunc(health.Findings, func(f queue.Finding) bool {
			return f.Queue == tenantQueue && f.Code == code && strings.Contains(f.Detail, fmt.Sprintf("%q", name))
		})
	}
	for _, part := range s.stuck {
		if !names(part.code, part.name) {
			s.violate(ruleUnnamed, aboutHealth, "want %s that names %q", part.code, part.name)
		}
	}
	for _, name := range []string{"backlog", "reports", "sleeps"} {
		if names(queue.FindingNoProgress, name) {
			s.violate(ruleUnclean, aboutHealth, "%q is not stuck", name)
		}
	}
}
