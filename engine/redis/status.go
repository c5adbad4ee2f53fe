package redis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// queuesPerStep is how many queues one script reads for a call that names none.
const queuesPerStep = 500

// scanPosition is the place in a scan of all queues. See lua/status.lua.
type scanPosition struct {
	After, Server    string
	Deletions, Limit int
}

// scanStep is the result of one step of a scan, or of all steps together.
type scanStep struct {
	Found     string // the queue that the scan was looking for; nothing else is set
	Status    queue.Status
	Now, Next int64 // the server's time, and the next due time or 0
	Claimable int64 // when a pending message can be claimed, or 0

	Position    scanPosition
	Deleted     []string // since the previous step
	First, More bool     // First also if the scan had to start again
}

// scan runs a read over many queues in steps. The result describes every queue
// at the revision of the last step.
func (r *runner) scan(ctx context.Context, name string, selection any, confirm bool) (scanStep, error) {
	var step scanStep
	var next, claimable int64
	queues := map[string]queue.QueueStatus{}
	repeated := 0
	for {
		// Take longer steps if queues change as fast as they are read.
		step.Position.Limit = min(max(queuesPerStep, repeated), MaxBatch)
		err := r.read(ctx, core.Call{Name: name, Args: []any{selection, step.Position}, Result: &step}, confirm)
		if err != nil || step.Found != "" {
			return scanStep{Found: step.Found}, err
		}
		if step.First {
			clear(queues)
		}
		for _, name := range step.Deleted {
			delete(queues, name)
		}
		for name, status := range step.Status.Queues {
			if _, seen := queues[name]; seen {
				repeated++
			}
			queues[name] = status
		}
		if step.Next != 0 && (next == 0 || step.Next < next) {
			next = step.Next
		}
		if step.Claimable != 0 && (claimable == 0 || step.Claimable < claimable) {
			claimable = step.Claimable
		}
		if !step.More {
			step.Status.Queues = queues
			step.Next = next
			step.Claimable = claimable
			return step, nil
		}
	}
}

func checkQueues(names []string) error {
	if len(names) > MaxBatch {
		return fmt.Errorf("%d queues are named, the limit is %d; name none to select all: %w", len(names), MaxBatch, queue.ErrTooLarge)
	}
	return core.CheckQueues(names)
}

// Status implements queue.Store. It reads the primary, and does not wait for
// replicas as Wait does.
func (s operations) Status(ctx context.Context, o queue.StatusOptions) (queue.Status, error) {
	return s.r.ScanStatus(ctx, o)
}

// ScanStatus implements core.StatusScanner.
func (r *runner) ScanStatus(ctx context.Context, o queue.StatusOptions) (queue.Status, error) {
	if err := checkQueues(o.Queues); err != nil {
		return queue.Status{}, err
	}
	all, err := r.scan(ctx, "status", o.Queues, false)
	return all.Status, err
}

// Reap implements queue.Store. Leases end only by their deadline or by receipt.
func (s operations) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	o, err := validate.ReapOptions(o)
	if err = cmp.Or(err, checkQueues(o.Queues)); err != nil {
		return nil, err
	}
	if o.Receipt != nil {
		return s.Client.Reap(ctx, o)
	}
	if len(o.Queues) == 0 {
		o.Queues, err = s.r.overdueQueues(ctx, o.Limit)
		if err != nil {
			return nil, err
		}
	}
	if len(o.Queues) > 0 && !o.StartBy.IsZero() {
		o.Queues, o.StartBy, err = s.r.planReap(ctx, o.Queues, o.StartBy)
		if err != nil {
			return nil, err
		}
	}
	if len(o.Queues) == 0 {
		return nil, core.Maintain(ctx, s.r)
	}
	o.Queues = slices.Compact(slices.Sorted(slices.Values(o.Queues)))
	return s.Client.Reap(ctx, o)
}

// planReap returns those of the queues that have an expired lease, or none if
// startBy has passed. It converts startBy to the server's clock, because a script
// that has been sent may wait there for any time.
func (r *runner) planReap(ctx context.Context, names []string, startBy time.Time) (overdue []string, onServer time.Time, _ error) {
	found, err := query[struct {
		Now    int64
		Queues []string
	}](ctx, r, "overdueAmong", names)
	left := time.Until(startBy)
	if err != nil || core.Passed(startBy) {
		return nil, time.Time{}, err
	}
	return found.Queues, time.UnixMilli(found.Now).Add(left), nil
}

// overdueQueues returns the queues with an expired lease, or at least the first
// enough of them.
func (r *runner) overdueQueues(ctx context.Context, enough int) (names []string, err error) {
	type page struct {
		Queues []string
		Last   string
	}
	for p, more := (page{}), true; more && len(names) < enough; more = p.Last != "" {
		p, err = query[page](ctx, r, "overdueQueues", p.Last, queuesPerStep)
		if err != nil {
			return nil, err
		}
		names = append(names, p.Queues...)
	}
	return names, nil
}
