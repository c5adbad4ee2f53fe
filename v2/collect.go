//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/gc"
)

// CollectOptions configure [Store.Collect]. The zero value works.
type CollectOptions struct {
	// DryRun measures the store and changes nothing. It works on a read-only
	// handle, where Options.ReadLockTimeout applies. Without the lock, it may
	// count the files of a commit in progress as reclaimable.
	DryRun bool

	// StepEntries is the most objects that one hold of the lock deletes or
	// repacks, from 1 to 65536. Zero: 256.
	StepEntries int

	// Progress, if not nil, is called between steps. It may use the store.
	Progress func(CollectReport)
}

const (
	defaultStepEntries = 256
	maxStepEntries     = 1 << 16
)

// CollectReport describes what Collect did and the space that is still in use.
type CollectReport struct {
	DryRun     bool   `json:"dry_run"`
	Done       bool   `json:"done"`         // it ran to the end
	Deferred   bool   `json:"deferred"`     // it stopped with ErrDeferred
	OutOfSpace bool   `json:"out_of_space"` // it skipped work that did not fit on the disk
	Revision   uint64 `json:"revision"`     // the last one that it read

	// Bytes of allocated blocks, as du counts them. The first three add up to
	// the size of the store when Collect returns. The gain from repacking and
	// compacting is an estimate.
	LiveBytes        int64 `json:"live_bytes"`        // what a collection keeps
	ReclaimableBytes int64 `json:"reclaimable_bytes"` // what a collection can still free
	ReserveBytes     int64 `json:"reserve_bytes"`
	FreedBytes       int64 `json:"freed_bytes"` // net; zero in a dry run

	// Deleted objects and temporary files, and the lengths of their files. A dry
	// run counts those that are unreferenced now.
	Objects   int64 `json:"objects"`
	Bytes     int64 `json:"bytes"`
	Temps     int64 `json:"temps"`
	TempBytes int64 `json:"temp_bytes"`

	LiveObjects int64 `json:"live_objects"` // objects in use
	Repacked    int64 `json:"repacked"`     // payloads moved to new objects
	Compactions int64 `json:"compactions"`  // commits that compacted the index

	// Kept lists what Collect could not safely delete or repack, by reason.
	Kept []CollectKept `json:"kept"`

	Examined int64 `json:"examined"` // entries examined in the current pass
	Total    int64 `json:"total"`    // entries of the current pass

	Holds       int64         `json:"holds"`           // times that it took the lock
	LongestHold time.Duration `json:"longest_hold_ns"` // not counting reading the state
}

// CollectKept holds the Count of entries that Collect kept for one Reason, the
// path of the First of them, and the first Error, if any.
type CollectKept = gc.Kept

// Values of CollectKept.Reason.
const (
	KeptName       = gc.KeptName       // a foreign name in objects/
	KeptKind       = gc.KeptKind       // an object with links or foreign files
	KeptTemp       = gc.KeptTemp       // a temporary file that is not a regular file
	KeptUnreadable = gc.KeptUnreadable // reading failed
	KeptRefused    = gc.KeptRefused    // deleting failed
	KeptDamaged    = gc.KeptDamaged    // an object in use that failed its checksum
)

// Collect frees disk space. The store never calls it by itself.
//
// It first deletes unreferenced objects and leftover temporary files. Then it
// finishes interrupted removals, repacks small or sparse objects and compacts
// the index. Those steps are durable commits that change no visible message or
// receipt. They may use the reserve, so Collect works on a full disk. It commits
// nothing if there is little to gain. Other calls run between its steps.
//
// On an error the report covers the work done so far, and it is always safe to
// call Collect again. It returns ErrDeferred while a backup, a verification or
// another Collect runs, ErrStaleLock if the store needs recovery, and a
// *CorruptError, before deleting anything, if the index is damaged. If single
// entries cannot be read or deleted, it continues and returns the first such
// error at the end.
func (s *Store) Collect(ctx context.Context, o CollectOptions) (CollectReport, error) {
	r := gc.Report{DryRun: o.DryRun, Kept: []gc.Kept{}}
	switch {
	case o.StepEntries < 0 || o.StepEntries > maxStepEntries:
		return CollectReport(r), fmt.Errorf("StepEntries is %d, must be from 0 to %d: %w", o.StepEntries, maxStepEntries, queue.ErrInvalid)
	case s.readOnly && !o.DryRun:
		return CollectReport(r), ErrReadOnly
	}
	err := s.runCollection(ctx, gc.Options{
		Layout: gcLayout, Index: s.opts.seam.Index,
		DryRun: o.DryRun, StepEntries: cmp.Or(o.StepEntries, defaultStepEntries),
		Progress: func() {
			if o.Progress != nil {
				report := CollectReport(r)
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
	return CollectReport(r), disk.IndexError(err)
}

// CollectGarbage implements queue.Store. It calls [Store.Collect] with the
// default options and returns the report's FreedBytes.
func (s *Store) CollectGarbage(ctx context.Context) (freed int64, err error) {
	r, err := s.Collect(ctx, CollectOptions{})
	return r.FreedBytes, err
}
