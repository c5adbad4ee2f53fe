//go:build unix

package holdfast

import (
	"context"

	"example.com/holdfast/internal/fsguard"
)

// Status holds file counts. Only regular files count as entries. An ID counts
// as both pending and processing if it was enqueued again or its claim was
// interrupted. The counts are not an atomic snapshot, so zero does not prove
// that the queue is drained.
type Status struct {
	Pending, Processing, Failed int

	Delivered   int  // markers that an interrupted acknowledgement left
	Retirements bool // whether the retirements directory exists
	Locks       int  // transfer locks and .reclaim markers
	Temporary   int
}

// Status counts the files in both directories without locking.
func (s *Store) Status(ctx context.Context) (Status, error) {
	var st Status
	if err := ctx.Err(); err != nil {
		return st, err
	}
	q, err := s.queue.reopen()
	if err != nil {
		return st, err
	}
	defer q.Close()
	listed, err := q.ReadDir()
	if err != nil {
		return st, err
	}
	for _, name := range listed {
		switch {
		case IsLockFile(name):
			st.Locks++
		case isTemp(name):
			st.Temporary++
		case name == retirementsDir:
			st.Retirements = true
		default:
			for suffix, count := range map[string]*int{pendingSuffix: &st.Pending, processingSuffix: &st.Processing, deliveredSuffix: &st.Delivered} {
				if err := tally(q, name, suffix, count); err != nil {
					return Status{}, err
				}
			}
		}
	}
	if s.fail == nil {
		return st, nil
	}
	failed, err := s.fail.reopen()
	if err != nil {
		return st, err
	}
	defer failed.Close()
	listed, err = failed.ReadDir()
	if err != nil {
		return st, err
	}
	for _, name := range listed {
		if err := tally(failed, name, pendingSuffix, &st.Failed); err != nil {
			return Status{}, err
		}
	}
	return st, nil
}

// tally increments count if name is an entry with suffix. A file removed since
// the listing still counts.
func tally(dir fsguard.Dir, name, suffix string, count *int) error {
	if _, ok := cutID(name, suffix); !ok {
		return nil
	}
	info, exists, err := lstat(dir, name)
	if err == nil && (!exists || info.Mode.IsRegular()) {
		*count++
	}
	return err
}
