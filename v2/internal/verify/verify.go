//go:build unix

package verify

import (
	"context"
	"fmt"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Options mirrors filestore.VerifyOptions, which documents the fields.
type Options struct {
	Progress func(done, total int64)
	Workers  int
}

const (
	defaultWorkers = 8 // or the number of CPUs, if that is lower
	maxWorkers     = 64
	maxOrphaned    = 100
)

// Validate returns queue.ErrInvalid if an option is out of range.
func (o Options) Validate() error {
	if o.Workers < 0 || o.Workers > maxWorkers {
		return fmt.Errorf("the number of workers is %d; use 1 to %d, or 0 for the default: %w", o.Workers, maxWorkers, queue.ErrInvalid)
	}
	return nil
}

// Run verifies a snapshot, given the listing that was taken with it. It does
// not need the transfer lock. Index faults come first in the report, then
// payload faults, then those of other files.
func Run(ctx context.Context, snap *disk.Snapshot, files *Listing, o Options) (Report, error) {
	inv, err := readInventory(ctx, snap)
	if err != nil {
		return Report{}, err
	}
	r := inv.Report
	if len(r.Faults) > 0 {
		// A damaged segment may refer to any object.
		r.Orphans = -1
		r.OrphanBytes = -1
	} else {
		orphans, size, err := Orphans(snap.Objects, files.objects, inv.Referenced)
		if err != nil {
			return Report{}, err
		}
		r.Orphans = int64(len(orphans))
		r.OrphanBytes = size
		r.Orphaned = append(r.Orphaned, orphans[:min(len(orphans), maxOrphaned)]...)
	}
	faults, err := checkPayloads(ctx, snap.Objects, inv, o)
	if err != nil {
		return Report{}, err
	}
	r.Faults = append(append(r.Faults, faults...), files.report.Faults...)
	r.Temps = files.report.Temps
	r.TempBytes = files.report.TempBytes
	r.OK = len(r.Faults) == 0
	return r, nil
}
