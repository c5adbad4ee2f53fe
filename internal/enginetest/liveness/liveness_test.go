package liveness

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

// Each mutant is a store with one bug, which some early seed must report under
// the right rule.
func TestDetectsFaults(t *testing.T) {
	if testrun.RaceDetector() {
		t.Skip("slow; the tests of the engines run the simulation under the race detector")
	}
	defer useOneThread()()
	for _, tt := range []struct {
		bug    bug
		rule   rule
		detail string
	}{
		{neverReaps, ruleWaiting, "nobody reaps it"},
		{wakesLate, ruleWaiting, "has a free slot"},
		{lengthensRetries, ruleWaiting, "must be due by"},
		{blamesPause, ruleWaiting, "not paused"},
		{slowsSchedules, ruleTicks, "a tick was due"},
		{gathersTicks, ruleTicks, "unclaimed"},
		{failsAtFirstExpiry, ruleFailed, "lease expired"},
		{dropsMessages, ruleRuns, "gone without an ack"},
		{keepsCancelled, ruleRuns, "although it is cancelled"},
		{forgetsAcks, ruleRepeated, "after its ack"},
		{forgetsCheckpoints, ruleRepeated, "again after it was saved"},
		{shortensLeases, ruleRepeated, "still has attempt"},
		{repeatsFlows, ruleRepeated, "children run twice"},
		{ignoresLostChildren, ruleParent, "has not completed"},
		{refusesReplace, ruleRefused, "duplicate"},
		{staysFull, ruleRefused, "has filled the disk"},
		{refusesLargeFollowUps, ruleStopped, "invalid argument"},
		{writesHeartbeats, ruleCommits, "commits in"},
		{collectsWithoutPause, ruleLogs, "lines in"},
		{hidesFindings, ruleUnnamed, "want"},
		{overlooksHangs, ruleUnnamed, "no_progress"},
		{dropsProgress, ruleUnclean, ""},
		{inventsFinding, ruleUnclean, "low_space"},
		{writesInHealth, ruleReadOnly, "changed"},
	} {
		t.Run(string(tt.bug), func(t *testing.T) {
			matches := func(v violation) bool { return v.rule == tt.rule && strings.Contains(v.detail, tt.detail) }
			for seed := range uint64(200) {
				if slices.ContainsFunc(simulate(t, tt.bug.engine, 1+seed).violations, matches) {
					return
				}
			}
			t.Errorf("no seed reported %q with %q", tt.rule, tt.detail)
		})
	}
}

type bug string

const (
	neverReaps            bug = "never reaps"
	wakesLate             bug = "wakes late"
	lengthensRetries      bug = "lengthens retries"
	blamesPause           bug = "blames a pause"
	slowsSchedules        bug = "slows schedules"
	gathersTicks          bug = "gathers ticks"
	failsAtFirstExpiry    bug = "fails at the first expiry"
	dropsMessages         bug = "drops messages"
	keepsCancelled        bug = "keeps a cancelled message"
	forgetsCheckpoints    bug = "forgets checkpoints"
	forgetsAcks           bug = "forgets acks"
	shortensLeases        bug = "shortens leases"
	repeatsFlows          bug = "repeats flows"
	ignoresLostChildren   bug = "ignores lost children"
	refusesReplace        bug = "refuses to replace"
	staysFull             bug = "stays full"
	refusesLargeFollowUps bug = "refuses large follow-ups"
	writesHeartbeats      bug = "writes heartbeats"
	collectsWithoutPause  bug = "collects without a pause"
	hidesFindings         bug = "hides findings"
	overlooksHangs        bug = "overlooks hangs"
	dropsProgress         bug = "drops progress"
	inventsFinding        bug = "invents a finding"
	writesInHealth        bug = "writes in Health"
)

func (b bug) engine(t *testing.T, now func() core.Instant, random *rand.Rand) Backend {
	backend := Memory(t, now, random)
	return Backend{Open: func(step func()) (Handle, error) {
		h, err := backend.Open(step)
		h.Store = mutant{h.Store, b}
		return h, err
	}}
}

type mutant struct {
	Store
	bug bug
}

func (m mutant) heartbeat(ctx context.Context) {
	_, _ = m.Store.Update(ctx, queue.CursorChange{Queue: mainQueue, Cursor: time.Now().String()})
}

func (m mutant) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	switch m.bug {
	case neverReaps:
		o.Queues = []string{"other"}
	case failsAtFirstExpiry:
		o.MaxExpiries = 1
	case writesHeartbeats:
		m.heartbeat(ctx)
	}
	return m.Store.Reap(ctx, o)
}

func (m mutant) SaveCheckpoint(ctx context.Context, r queue.Receipt, checkpoint []byte) error {
	if m.bug == forgetsCheckpoints {
		return nil
	}
	return m.Store.SaveCheckpoint(ctx, r, checkpoint)
}

func (m mutant) WaitDue(ctx context.Context, queues ...string) error {
	err := m.Store.WaitDue(ctx, queues...)
	if m.bug == wakesLate {
		time.Sleep(15 * time.Second)
	}
	return err
}

func (m mutant) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	if len(changes) == 1 && m.bug == ignoresLostChildren {
		if c, ok := changes[0].(queue.ReprocessChange); ok {
			c.Options.WithoutChildren = true
			changes = []queue.Change{c}
		}
	}
	if len(changes) == 1 && m.bug == repeatsFlows {
		if f, ok := changes[0].(queue.Flow); ok {
			f.Message.Unique = ""
			changes = []queue.Change{f}
		}
	}
	if m.bug == refusesLargeFollowUps && payloadBytes(changes) > maxCallBytes/2 {
		return nil, queue.ErrInvalid
	}
	var edited []queue.Change
	for _, c := range changes {
		edited = append(edited, m.edit(c))
	}
	return m.Store.Update(ctx, edited...)
}

func (m mutant) edit(change queue.Change) queue.Change {
	switch c := change.(type) {
	case queue.RetryChange:
		if m.bug == lengthensRetries {
			c.Options.Delay += time.Hour
		}
		return c
	case queue.AckChange:
		if m.bug == forgetsAcks && c.Receipt.Attempt == 1 {
			return queue.ReleaseChange{Receipt: c.Receipt}
		}
	case queue.ExtendChange:
		if m.bug == shortensLeases && c.Receipt.Attempt == 1 {
			c.Lease = time.Millisecond
		}
		if m.bug == dropsProgress {
			c.Progress = nil
		}
		return c
	}
	return change
}

func (m mutant) Show(ctx context.Context, ref queue.Ref) (queue.Entry, error) {
	e, err := m.Store.Show(ctx, ref)
	if m.bug == blamesPause {
		e.Blocker = queue.Blocker{Reason: queue.BlockedByPause}
	}
	return e, err
}

func (m mutant) SetPeriodic(ctx context.Context, p queue.Periodic) (time.Time, error) {
	switch m.bug {
	case slowsSchedules:
		p.Every *= 2
	case gathersTicks:
		p.KeepAll = true
	}
	return m.Store.SetPeriodic(ctx, p)
}

func (m mutant) Enqueue(ctx context.Context, name string, in queue.Message) (queue.Enqueued, error) {
	if m.bug == staysFull {
		return queue.Enqueued{}, queue.ErrFull
	}
	if m.bug == keepsCancelled && in.IfExists == queue.Keep {
		if shown, err := m.Store.Show(ctx, queue.Ref{Queue: name, ID: in.ID}); err == nil && shown.State.Live() {
			return queue.Enqueued{Queue: name, ID: in.ID, Generation: shown.Generation, Kept: true}, nil
		}
	}
	if m.bug == refusesReplace && in.IfExists == queue.Replace {
		in.IfExists = queue.Refuse
	}
	e, err := m.Store.Enqueue(ctx, name, in)
	if m.bug == dropsMessages && in.Delay > 0 {
		_, _ = m.Store.Cancel(ctx, e.Ref())
	}
	return e, err
}

func (m mutant) WaitGarbage(ctx context.Context) error {
	if m.bug != collectsWithoutPause {
		return m.Store.WaitGarbage(ctx)
	}
	time.Sleep(10 * time.Second)
	return ctx.Err()
}

func (m mutant) CollectGarbage(ctx context.Context) (int64, error) {
	if m.bug == collectsWithoutPause {
		return 1, nil
	}
	return m.Store.CollectGarbage(ctx)
}

func (m mutant) Health(ctx context.Context, o queue.HealthOptions) (queue.Health, error) {
	h, err := m.Store.Health(ctx, o)
	switch m.bug {
	case hidesFindings:
		h.Findings = nil
	case overlooksHangs:
		h.Findings = slices.DeleteFunc(h.Findings, func(f queue.Finding) bool { return f.Code == queue.FindingNoProgress })
	case inventsFinding:
		h.Findings = append(h.Findings, queue.Finding{Code: queue.FindingLowSpace, Remedy: "none"})
	case writesInHealth:
		m.heartbeat(ctx)
	}
	return h, err
}
