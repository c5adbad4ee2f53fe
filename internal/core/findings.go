package core

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// A judge turns facts into findings.
type judge struct {
	*Report
	StoreFacts
	maxWait time.Duration
}

// age returns the time since at.
func (j judge) age(at int64) time.Duration { return time.UnixMilli(j.Now).Sub(time.UnixMilli(at)) }

func seconds(d time.Duration) time.Duration { return d.Round(time.Second) }

func timeText(at int64) string { return time.UnixMilli(at).UTC().Format(time.RFC3339) }

// counted returns n and the noun, in the plural unless n is 1.
func counted[N int | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// overdue returns the severity of work that a worker should have done at a time.
func (j judge) overdue(at int64) queue.Severity {
	if j.age(at) >= j.maxWait {
		return queue.Problem
	}
	return queue.Warning
}

func (j judge) clock() {
	f := queue.Finding{Code: queue.FindingClock, Severity: queue.Warning}
	switch {
	case max(1, j.Now) < j.Created:
		f.Severity = queue.Problem
		f.Detail = fmt.Sprintf("the clock reads %s, but the store was created at %s; ready messages run, but schedules and delays wait",
			timeText(j.Now), timeText(j.Created))
		f.Remedy = "set the clock; if it is right and was wrong when the store was created, run: holdfast set --accept-clock"
	case j.Ahead > j.Now+maxStepBack:
		f.Detail = fmt.Sprintf("delays or ticks were computed at %s, but the clock reads %s", timeText(j.Ahead), timeText(j.Now))
		f.Remedy = "check the clock; a running worker computes them again, and so does: holdfast reap"
	case j.Ahead != 0:
		f.Detail = fmt.Sprintf("the clock went back by at least %s, so some delays or ticks wait that much longer", seconds(-j.age(j.Ahead)))
		f.Remedy = "check the clock; if it is right, this ends by itself within three hours"
	default:
		return
	}
	j.Add(f)
}

func (j judge) tick(t DueTick) {
	if j.age(t.Due) < min(j.maxWait, duration(missedAfter)) {
		return
	}
	j.Add(queue.Finding{
		Code: queue.FindingOverdueTicks, Severity: j.overdue(t.Due), Queue: t.Queue, Since: time.UnixMilli(t.Due),
		Detail: fmt.Sprintf("the periodic message %s has been due for %s, and nobody has fired it", t.Name, seconds(j.age(t.Due))),
		Remedy: "start a worker: holdfast work " + t.Queue + " -- COMMAND",
	})
}

func (j judge) queue(q QueueFacts, pauses []PauseFacts, holders []HolderFacts) {
	indefinite, long := j.pauses(q.Name, pauses)
	j.waiting(q, slices.ContainsFunc(long, func(o obstacle) bool { return o.ofQueue }))
	j.addObstacles(queue.FindingPaused, q.Name, indefinite) // unless the whole queue is paused
	j.addObstacles(queue.FindingLongPause, q.Name, long)
	j.addObstacles(queue.FindingNoProgress, q.Name, j.holders(q.Name, holders))
	j.leases(q)
	j.damaged(q)
	if limit := q.Status.Settings.MaxPending; limit > 0 && q.Status.Pending >= uint64(limit) {
		j.Add(queue.Finding{
			Code: queue.FindingQueueFull, Severity: queue.Warning, Queue: q.Name,
			Detail: fmt.Sprintf("enqueues are refused because the queue has %s and allows %d", counted(q.Status.Pending, "pending message"), limit),
			Remedy: useFollowUps + "; otherwise add workers, or raise the limit: holdfast set --queue " + q.Name + " max_pending=N",
		})
	}
	if q.Unhandled > 0 {
		kinds := make([]string, min(len(q.Kinds), 5))
		for i := range kinds {
			kinds[i] = strconv.Quote(q.Kinds[i])
		}
		j.Add(queue.Finding{
			Code: queue.FindingUnhandledKind, Severity: j.overdue(q.UnhandledSince), Queue: q.Name, Since: optionalTime(q.UnhandledSince),
			Detail: fmt.Sprintf("workers had no handler for %s; kinds include %s", counted(q.Unhandled, "message"), strings.Join(kinds, ", ")),
			Remedy: "start a worker that handles these kinds, or cancel the messages; this lists the queue: holdfast ls " + q.Name,
		})
	}
	if q.Bytes+q.FailedBytes+q.RetainedBytes > 0 {
		j.Usage = append(j.Usage, Usage{q.Name, q.Bytes, q.FailedBytes, q.RetainedBytes})
	}
}

// damaged reports the messages that claims have failed for their payloads.
func (j judge) damaged(q QueueFacts) {
	if q.Damaged == 0 {
		return
	}
	selection := " " + q.Name + " --damaged"
	j.Add(queue.Finding{
		Code: queue.FindingDamagedPayload, Severity: queue.Problem, Queue: q.Name,
		Detail: counted(q.Damaged, "message") + " failed because of a missing or damaged payload or checkpoint",
		Remedy: "check the disk, and list them (holdfast ls" + selection + "); " +
			"then put the data back and reprocess them (holdfast reprocess" + selection + "), " +
			"or enqueue them again and purge them (holdfast purge" + selection + ")",
	})
}

// waiting reports ready messages that nobody claims. longPause says that the
// queue's pause has a finding already.
func (j judge) waiting(q QueueFacts, longPause bool) {
	s := q.Status
	f := queue.Finding{Severity: queue.Warning, Queue: q.Name}
	if s.Importing {
		f.Code = queue.FindingImporting
		f.Detail = "an import is open, so the queue refuses all other changes"
		f.Remedy = "wait for holdfast import-v1; if it was interrupted, run it again"
		j.Add(f)
		return
	}
	// After a step back of the clock, the length of the wait is unknown.
	unknown := q.WaitingSince > j.Now+clockTolerance
	if s.Ready == 0 || !unknown && j.age(q.WaitingSince) < j.maxWait {
		return
	}
	waited := counted(s.Ready, "ready message") + " and no claim since the clock went back"
	if !unknown {
		f.Since = time.UnixMilli(q.WaitingSince)
		waited = fmt.Sprintf("%s and no claim for %s", counted(s.Ready, "ready message"), seconds(j.age(q.WaitingSince)))
	}
	switch limit := uint64(s.Settings.Concurrency); {
	case s.Paused && longPause:
		return
	case s.Paused:
		f.Code = queue.FindingPaused
		f.Detail = waited + "; the queue is paused"
		if !s.PausedUntil.IsZero() {
			f.Detail += " until " + timeText(s.PausedUntil.UnixMilli())
		}
		f.Remedy = "resume it: holdfast resume " + q.Name
	case q.GroupsHeld:
		return // judge.pauses and judge.holders report the groups that are stuck
	case limit > 0 && s.Processing >= limit:
		f.Code = queue.FindingLimited
		f.Detail = fmt.Sprintf("%s; the queue is at its concurrency limit of %d", waited, limit)
		f.Remedy = "raise the limit, or check what is taking so long: holdfast ls " + q.Name + " --state processing"
	case q.RateLimited:
		return // the limit is working, and the wait has a known end
	case s.Processing > s.Overdue:
		f.Code = queue.FindingUnclaimed
		f.Detail = waited + "; the workers are busy or stuck"
		f.Remedy = "add workers, or check what is taking so long: holdfast ls " + q.Name + " --state processing"
	default:
		f.Code = queue.FindingUnclaimed
		f.Detail = waited
		f.Remedy = "start a worker: holdfast work " + q.Name + " -- COMMAND"
	}
	j.Add(f)
}

func (j judge) leases(q QueueFacts) {
	if n := q.Status.Overdue; n > 0 {
		j.Add(queue.Finding{
			Code: queue.FindingOverdueLeases, Severity: j.overdue(q.OverdueSince), Queue: q.Name, Since: time.UnixMilli(q.OverdueSince),
			Detail: fmt.Sprintf("nobody has reaped %s; the first ended %s ago", counted(n, "expired lease"), seconds(max(0, j.age(q.OverdueSince)))),
			Remedy: "start a worker, which reaps them (if workers keep exiting, read their error); or run: holdfast reap " + q.Name,
		})
	}
	if q.LeaseAhead != "" {
		severity := queue.Warning
		if q.LeasedAt > j.Now+maxStepBack {
			severity = queue.Problem
		}
		j.Add(queue.Finding{
			Code: queue.FindingClock, Severity: severity, Queue: q.Name,
			Detail: fmt.Sprintf("%s was leased while the clock was ahead, so its lease ends at least %s too late", q.LeaseAhead, seconds(-j.age(q.LeasedAt))),
			Remedy: "if its worker is gone, reap it by its receipt, which this prints: holdfast show " + messageOperands(q.Name, q.LeaseAhead),
		})
	}
}
