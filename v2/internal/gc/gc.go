package gc

import (
	"cmp"
	"context"
	"errors"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// collector holds the state of one Run.
type collector struct {
	Options
	store  Store
	report *Report

	plan     plan             // from the latest snapshot
	stale    bool             // the collector has committed since that snapshot
	segments map[string]int64 // index objects of the latest state seen

	kept map[string]bool // paths already counted in report.Kept
	errs []error         // of single entries
}

// Run collects the store and updates report as it goes. If single entries cannot
// be read or deleted, it continues and returns the first such error at the end.
func Run(ctx context.Context, store Store, o Options, report *Report) error {
	c := &collector{Options: o, store: store, report: report, stale: true, kept: map[string]bool{}}
	if err := c.markAndSweep(ctx); err != nil {
		return err
	}
	if !c.DryRun {
		before := report.LiveBytes + report.ReclaimableBytes + report.FreedBytes
		swept := report.FreedBytes
		err := c.rewrite(ctx)
		// Count only the net gain of rewriting.
		report.FreedBytes = max(swept, before-report.LiveBytes-report.ReclaimableBytes)
		if err != nil {
			return err
		}
	}
	report.Done = true
	return cmp.Or(c.errs...)
}

// rewrite runs the phases that commit. If one runs out of space, the others may
// still free some.
func (c *collector) rewrite(ctx context.Context) error {
	for _, phase := range []func(context.Context) error{c.finishRemovals, c.repack, c.compact} {
		if err := phase(ctx); isFull(err) {
			c.report.OutOfSpace = true
		} else if err != nil {
			return err
		}
		if err := c.markAndSweep(ctx); err != nil {
			return err
		}
	}
	return nil
}

// markAndSweep renews a stale plan and deletes the garbage that it finds.
func (c *collector) markAndSweep(ctx context.Context) error {
	if !c.stale {
		return nil
	}
	if err := c.store.Snapshot(ctx, c.mark); err != nil {
		return err
	}
	c.stale = false
	return c.sweep(ctx, c.plan.garbage)
}

// retryIfFull calls commit. On a full disk it deletes garbage, empties the write
// buffer by compacting, and tries once more.
func (c *collector) retryIfFull(ctx context.Context, commit func() error) error {
	if err := commit(); !isFull(err) {
		return err
	}
	if err := c.markAndSweep(ctx); err != nil {
		return err
	}
	if err := c.compact(ctx); err != nil {
		return err
	}
	return commit()
}

func (c *collector) finishRemovals(ctx context.Context) error {
	for _, name := range c.plan.removals {
		if err := core.FinishRemoval(ctx, removalBackend{c: c}, name); err != nil {
			return err
		}
	}
	return nil
}

// removalBackend commits the steps of core.FinishRemoval, which calls only Run.
type removalBackend struct {
	core.Backend
	c *collector
}

func (b removalBackend) Run(ctx context.Context, op *core.Op) error {
	err := b.c.retryIfFull(ctx, func() error {
		return b.c.store.Commit(ctx, op.Kind, func(s *Step) error { return s.Tx.Update(op.Apply) })
	})
	if err != nil {
		return err
	}
	return b.c.afterCommit(ctx, nil)
}

// afterCommit deletes the index objects and the given payload objects that a
// commit has replaced, so that the next step can use their space.
func (c *collector) afterCommit(ctx context.Context, replaced []garbage) error {
	c.stale = true
	c.report.Total += int64(len(replaced))
	return c.sweep(ctx, replaced)
}

func isFull(err error) bool {
	return errors.Is(err, queue.ErrFull) && !errors.Is(err, queue.ErrUncertain)
}
