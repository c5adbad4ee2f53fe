//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/gc"
)

const (
	defaultStepEntries = 256
	maxStepEntries     = 1 << 16
)

// Collect implements filestore.Store.
func (s admin) Collect(ctx context.Context, o filestore.CollectOptions) (filestore.CollectReport, error) {
	r := gc.Report{DryRun: o.DryRun, Kept: []gc.Kept{}}
	switch {
	case o.StepEntries < 0 || o.StepEntries > maxStepEntries:
		return r, fmt.Errorf("StepEntries is %d, must be from 0 to %d: %w", o.StepEntries, maxStepEntries, queue.ErrInvalid)
	case s.readOnly && !o.DryRun:
		return r, queue.ErrReadOnly
	}
	err := s.runCollection(ctx, gc.Options{
		Layout: gcLayout, Index: s.opts.seam.Index,
		DryRun: o.DryRun, StepEntries: cmp.Or(o.StepEntries, defaultStepEntries),
		Progress: func() {
			if o.Progress != nil {
				report := r
				report.Kept = slices.Clone(r.Kept)
				o.Progress(report)
			}
		},
	}, &r)
	r.Deferred = errors.Is(err, ErrDeferred)
	if u, ok := errors.AsType[*queue.UncertainError](err); ok {
		// Both outcomes hold the same messages, so there is nothing to resolve.
		err = fmt.Errorf("garbage collection stopped at an unconfirmed commit: %w", u.Err)
	}
	return r, disk.IndexError(err)
}

// CollectGarbage frees disk space and returns the number of bytes freed, also on
// error. The store never calls it by itself; see worker.Options.CollectEvery.
//
// It deletes the objects of finished messages, repacks sparse objects and
// compacts the index, in durable steps between which other calls run. It works
// on a full disk, and may be interrupted and repeated at any time. It returns
// ErrDeferred while a backup, a verification or another collection runs, and
// deletes nothing if the index is damaged.
func (s operations) CollectGarbage(ctx context.Context) (freed int64, err error) {
	r, err := admin{s.handle}.Collect(ctx, filestore.CollectOptions{})
	return r.FreedBytes, err
}
