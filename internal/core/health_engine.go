package core

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// Limits for the engines whose Health looks at a lock.
const (
	// LockPatience is how long Health watches a taken lock for progress.
	LockPatience = 1500 * time.Millisecond

	// SlowCommit is how long a commit may take on a slow disk before it is stuck.
	SlowCommit = 5 * time.Second
)

// Supply describes a resource that a store can run out of: bytes or inodes.
type Supply struct {
	Free, Used int64
	Floor      int64 // enqueues are refused while less than this is free
}

// Unlimited is a Supply that is never low.
var Unlimited = Supply{Free: math.MaxInt64 / 4}

// maxLowMargin keeps a large disk from counting as low with gigabytes free.
const maxLowMargin = 256 << 20

// Left returns what enqueues may still use. It is negative if they are refused.
func (s Supply) Left() int64 { return s.Free - s.Floor }

// Low reports whether less than a tenth of what enqueues can use is left.
func (s Supply) Low() bool {
	return s.Left() < 0 || s.Left() < min((s.Used+s.Left())/10, maxLowMargin)
}

// Severity returns the severity of a low_space finding about s, or Healthy.
func (s Supply) Severity() queue.Severity {
	switch {
	case s.Left() < 0:
		return queue.Problem
	case s.Low():
		return queue.Warning
	}
	return queue.Healthy
}

// A Share is one use of the space that is running out.
type Share struct {
	Bytes  int64
	What   string // completes "3 MiB of"
	Remedy string // may be empty
}

// PayloadShares returns the shares of live, failed and retained payloads, and
// their sum.
func PayloadShares(usage []Usage) (shares []Share, total int64) {
	const finish = "run workers to finish the pending messages, or delete them (holdfast clear %[1]s), " +
		"and then forget those that have a retention (holdfast forget %[1]s --until 0s)"
	live := payloadShare(usage, "pending and processing", finish, func(u Usage) int64 { return u.Live })
	failed := payloadShare(usage, "failed", "reprocess the failed messages, or delete them (holdfast purge %s --all)", func(u Usage) int64 { return u.Failed })
	retained := payloadShare(usage, "retained", "delete the finished messages early (holdfast forget %s --until 0s)", func(u Usage) int64 { return u.Retained })
	return []Share{live, failed, retained}, live.Bytes + failed.Bytes + retained.Bytes
}

// maxNamedQueues is how many queues the description of a Share names.
const maxNamedQueues = 3

// payloadShare fills in remedy with the queue that uses the most.
func payloadShare(usage []Usage, state, remedy string, size func(Usage) int64) (share Share) {
	usage = slices.Clone(usage)
	slices.SortStableFunc(usage, func(a, b Usage) int { return cmp.Compare(size(b), size(a)) })
	var largest []string
	for _, u := range usage {
		share.Bytes += size(u)
		if size(u) > 0 && len(largest) < maxNamedQueues {
			largest = append(largest, fmt.Sprintf("%s in queue %s", FormatBytes(size(u)), u.Queue))
		}
	}
	if len(usage) > 0 {
		share.Remedy = fmt.Sprintf(remedy, usage[0].Queue)
	}
	share.What = fmt.Sprintf("%s messages (%s)", state, strings.Join(largest, ", "))
	return share
}

// LowSpace returns a low_space finding. Its detail continues with the shares,
// largest first. Its remedy lists those of the shares that matter, and then last.
func LowSpace(severity queue.Severity, detail string, shares []Share, last string) queue.Finding {
	shares = slices.DeleteFunc(slices.Clone(shares), func(s Share) bool { return s.Bytes <= 0 })
	slices.SortStableFunc(shares, func(a, b Share) int { return cmp.Compare(b.Bytes, a.Bytes) })
	var uses, remedies []string
	for _, s := range shares {
		uses = append(uses, FormatBytes(s.Bytes)+" of "+s.What)
		if s.Remedy != "" && s.Bytes >= min(shares[0].Bytes/10, maxLowMargin/16) {
			remedies = append(remedies, s.Remedy)
		}
	}
	if severity > queue.Warning {
		detail = "enqueues are refused: " + detail
	}
	if len(uses) > 0 {
		detail += "; in use: " + strings.Join(uses, ", ")
	}
	remedy := strings.Join(append(remedies, last), "; or ")
	return queue.Finding{Code: queue.FindingLowSpace, Severity: severity, Detail: detail, Remedy: remedy}
}

// FormatBytes formats a size for a finding.
func FormatBytes(n int64) string {
	switch {
	case n >= 1<<30:
		return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
	case n >= 1<<20:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	case n >= 1<<10:
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return fmt.Sprintf("%d bytes", n)
}

// StoreUsage returns the usage of every queue, given the report that examine
// returned for o. Space is shared, so the selection of queues does not apply.
func StoreUsage(ctx context.Context, report *Report, o queue.HealthOptions, examine func(context.Context, queue.HealthOptions) (*Report, error)) ([]Usage, error) {
	if len(o.Queues) > 0 {
		var err error
		report, err = examine(ctx, queue.HealthOptions{})
		if err != nil {
			return nil, err
		}
	}
	if len(report.empty) == 0 {
		return report.Usage, nil
	}
	rest, err := examine(ctx, queue.HealthOptions{Queues: report.empty})
	if err != nil {
		return nil, err
	}
	return slices.Concat(report.Usage, rest.Usage), nil
}

// Unreadable reports whether the store could not be read, so that an engine need
// not look further.
func (r *Report) Unreadable() bool {
	return slices.ContainsFunc(r.Findings, func(f queue.Finding) bool { return f.Code == queue.FindingUnavailable })
}
