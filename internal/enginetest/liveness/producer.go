package liveness

import (
	"context"
	"errors"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A producer enqueues, cancels and reprocesses work.
type producer struct {
	*sim
	r     dice
	flows []*job // roots

	refusedSince time.Time // start of a run of queue.ErrFull; zero: none
}

func newProducer(s *sim) *producer {
	return &producer{sim: s, r: newDice(s.seed, producerStream)}
}

func (p *producer) run() {
	actions := some(p.r, 0.6,
		p.enqueueKeyed, p.enqueueDelayed, p.enqueueFlaky, p.enqueueLong, p.enqueueNewKind,
		p.enqueueUnique, p.enqueueWithFollowUps, p.enqueueCrashing, p.enqueueRefused, p.enqueueExpiring,
		p.cancelAny, p.cancelAndKeep, p.enqueueFlow, p.repeatFlow, p.reprocessAll,
	)
	actions = append(actions, p.enqueuePlain)
	for p.producing {
		pick(p.r, actions...)()
		if p.diskTight {
			p.enqueue(p.newJob(mainQueue, 0, tightSpace/8))
		}
		p.sleep(p.r.between(0, 30*time.Second))
	}
}

func (p *producer) anyQueue() string {
	return pick(p.r, mainQueue, mainQueue, limitedQueue, pausedQueue, sideQueue)
}

// job returns a healthy job for any queue.
func (p *producer) job() *job { return p.jobIn(p.anyQueue()) }

func (p *producer) jobIn(name string) *job {
	j := p.newJob(name, p.r.between(0, 3*time.Second), 0)
	j.message.Group = pick(p.r, "", "", bannedGroup, bannedGroup, stoppedGroup)
	j.message.Priority = pick(p.r, 0, 0, 0, 1, rules.MaxPriority)
	return j
}

func (p *producer) enqueuePlain() { p.enqueue(p.job()) }

func (p *producer) enqueueKeyed() {
	name := p.anyQueue()
	key := pick(p.r, "k1", "k2")
	for range 1 + p.r.IntN(3) {
		j := p.jobIn(name)
		j.message.Key = key
		j.errors = pick[uint64](p.r, 0, 0, 1)
		p.enqueue(j)
	}
}

func (p *producer) enqueueDelayed() {
	j := p.job()
	j.message.Key = pick(p.r, "", "k1")
	if delay := p.r.between(time.Second, 5*time.Minute); p.r.chance(0.5) {
		j.message.Delay = delay
	} else {
		j.message.NotBefore = p.clock.now().Add(delay)
	}
	p.enqueue(j)
}

func (p *producer) enqueueFlaky() {
	j := p.job()
	j.errors = p.r.Uint64N(p.retry.MaxFailures)
	j.snooze = pick(p.r, 0, 2*time.Second, time.Minute)
	j.broken = p.r.chance(0.1)
	j.steps = pick(p.r, 0, 3)
	j.message.Retention = rules.MaxLease // for auditHistories
	p.enqueue(j)
}

// enqueueLong enqueues a job whose lease has to be renewed.
func (p *producer) enqueueLong() {
	j := p.job()
	j.takes = p.r.between(p.lease/3, p.lease*3/2)
	p.enqueue(j)
}

func (p *producer) enqueueNewKind() {
	j := p.jobIn(mainQueue)
	j.message.Kind = newKind
	p.enqueue(j)
}

// enqueueWithFollowUps enqueues jobs that finish together. Their follow-ups may
// fit in a call only one at a time, or not at all.
func (p *producer) enqueueWithFollowUps() {
	size := pick(p.r, 0, maxCallBytes*2/3, maxCallBytes*2/3)
	var batch []*job
	for range 1 + p.r.IntN(4) {
		j := p.newJob(mainQueue, time.Second, 0)
		j.followUp = p.newJob(pick(p.r, allQueues...), 0, size)
		batch = append(batch, j)
	}
	if p.r.chance(0.2) {
		batch[0].followUp = p.newJob(mainQueue, 0, maxCallBytes)
		batch[0].oversized = true
	}
	p.enqueueBatch(batch)
}

// enqueueCrashing enqueues a job that kills its first worker, or one after each
// of its steps.
func (p *producer) enqueueCrashing() {
	if p.injecting {
		j := p.job()
		j.crashes = 1
		if p.r.chance(0.2) { // more often than a job without steps may
			j.crashes = int(p.retry.MaxExpiries) + 1
			j.steps = j.crashes
		}
		p.enqueue(j)
	}
}

// enqueueUnique enqueues a job that may meet another with its ID or unique key.
func (p *producer) enqueueUnique() {
	j := p.jobIn(pick(p.r, mainQueue, pausedQueue))
	j.message.IfExists = pick(p.r, queue.Keep, queue.Replace)
	j.message.Delay = pick(p.r, 0, time.Minute)
	j.errors = pick[uint64](p.r, 0, 3)
	switch {
	case p.r.chance(0.3):
		j.message.ID = "shared"
	case j.message.IfExists == queue.Keep && p.r.chance(0.5):
		j.message.Unique = "window"
		j.message.UniqueFor = time.Minute
	default:
		j.message.Unique = "live"
		j.message.UniqueFor = queue.UniqueWhileLive
	}
	p.enqueue(j)
}

// cancelAndKeep enqueues work again while its cancelled message may still be
// processing.
func (p *producer) cancelAndKeep() {
	first, second := p.jobIn(mainQueue), p.jobIn(mainQueue)
	first.takes = 10 * time.Second
	first.ignoresCancel = true
	first.errors = 1
	if p.r.chance(0.5) {
		first.message.Unique = first.name
		second.message.Unique = first.name
	} else {
		second.message.ID = first.message.ID
	}
	second.message.IfExists = queue.Keep
	p.enqueue(first)
	p.sleep(p.r.between(0, 3*time.Second))
	p.cancel(first)
	p.enqueue(second)
}

func (p *producer) cancelAny() {
	if recent := p.jobs[max(len(p.jobs)-8, 0):]; len(recent) > 0 {
		p.cancel(pick(p.r, recent...))
	}
}

func (p *producer) cancel(j *job) {
	if j.ref.Generation == "" || j.witness {
		return
	}
	ref := j.ref
	var outcome queue.Outcome
	err := p.call(func(ctx context.Context, store queue.Store) (err error) {
		outcome, err = store.Outcome(ctx, ref)
		if err != nil {
			return err
		}
		_, err = store.Cancel(ctx, ref)
		return err
	})
	p.note(j.name, "is %s; Cancel returns %v", outcome.State, err)
	if errors.Is(err, queue.ErrNotFound) {
		if outcome.FailedName != "" && len(j.children) > 0 {
			p.violate(ruleRefused, j.name, "the failed parent cannot be cancelled")
		}
		return
	}
	j.cancelled = j.cancelled || err == nil
	if j.schedule != nil {
		j.schedule.left = p.clock.read()
	}
	for _, d := range j.tree() {
		d.mayVanish = true
	}
	if err != nil {
		p.checkError(j, err)
	}
}

func (p *producer) enqueue(j *job) {
	var e queue.Enqueued
	latest := p.clock.watch()
	err := p.call(func(ctx context.Context, store queue.Store) (err error) {
		e, err = store.Enqueue(ctx, j.queue, j.message)
		return err
	})
	p.checkError(j, err)
	switch {
	case err != nil:
	case e.Kept:
		p.kept(j, e)
	default:
		j.due = later(j.message.NotBefore, latest().wall.Add(j.message.Delay))
		p.accepted(j, e.Ref())
		if j.message.IfExists == queue.Replace {
			p.replaced(j)
		}
	}
}

func (p *producer) enqueueBatch(batch []*job) {
	var messages []queue.Message
	for _, j := range batch {
		messages = append(messages, j.message)
	}
	var results []queue.Enqueued
	err := p.call(func(ctx context.Context, store queue.Store) (err error) {
		results, err = store.EnqueueBatch(ctx, batch[0].queue, messages)
		return err
	})
	p.checkError(batch[0], err)
	for i, e := range results {
		p.accepted(batch[i], e.Ref())
	}
}

// kept checks that the message that Keep has returned for j does its work.
func (p *producer) kept(j *job, e queue.Enqueued) {
	holder := p.generations[e.Generation]
	switch {
	case holder == nil:
		p.violate(ruleRuns, j.name, "Keep returned %s, which was never enqueued", e.ID)
	case holder.cancelled && !holder.acked && !holder.maybeAcked:
		p.violate(ruleRuns, holder.name, "Keep returned it for %s, although it is cancelled", j.name)
	default:
		p.note(holder.name, "is kept for %s", j.name)
	}
}

// replaced marks the jobs that j may have replaced.
func (p *producer) replaced(j *job) {
	for _, old := range p.jobs {
		sameKey := j.message.Unique != "" && old.message.Unique == j.message.Unique
		if old != j && old.claim == nil && old.ref.Queue == j.queue && (sameKey || old.ref.ID == j.ref.ID) {
			old.mayVanish = true
		}
	}
}

// checkError checks that a fault explains the error of a call about j.
func (p *producer) checkError(j *job, err error) {
	if err == nil {
		p.refusedSince = time.Time{}
		return
	}
	p.note(j.name, "refused: %v", err)
	switch {
	case errors.Is(err, queue.ErrFull):
		if p.refusedSince.IsZero() || !p.recovered() || p.storeFault != noFault {
			p.refusedSince = time.Now()
		}
		if refused := time.Since(p.refusedSince); refused > p.recoveryBound() {
			p.violate(ruleRefused, j.name, "garbage has filled the disk for %v: %v", refused.Round(time.Second), err)
		}
	case errors.Is(err, context.DeadlineExceeded) && p.leasesAtRiskSince(time.Now().Add(-callTimeout)):
	case errors.Is(err, queue.ErrQueueFull) && p.capped:
	case p.storeFault.isOutage(), !p.producing:
	default:
		p.violate(ruleRefused, j.name, "%v", err)
	}
}
