//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"errors"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// An Owner identifies the writer that holds the store's lock. Its fields are:
//
//   - Token, which is empty if the lock's record could not be read;
//   - PID, Host and Boot (the boot ID, or empty), for information only;
//   - Since, the time at which it took the lock;
//   - Uncertain, which is true if it recorded an uncertain commit.
type Owner = disk.Owner

// InspectOptions configures [Store.Inspect].
type InspectOptions struct {
	Queues  []string // none: every queue
	Orphans bool     // also count unreferenced objects
}

// An Inspection is a [queue.Status] with details about the store's files.
type Inspection struct {
	queue.Status

	// Owner is the writer whose unfinished commit makes Confirmed false, or nil.
	Owner *Owner

	// Orphans and OrphanBytes count unreferenced objects. They are -1 without
	// InspectOptions.Orphans, or if damage or a busy store prevents counting.
	Orphans     int64
	OrphanBytes int64
}

// Inspect is like Status, but also reports the owner of an unfinished commit.
// With o.Orphans it reads the whole index, after releasing the lock.
func (s *Store) Inspect(ctx context.Context, o InspectOptions) (Inspection, error) {
	if err := core.CheckQueues(o.Queues); err != nil {
		return Inspection{}, err
	}
	out := Inspection{Orphans: -1, OrphanBytes: -1}
	var snapshot *disk.Snapshot
	var names []string
	defer func() { snapshot.Release() }()
	err := s.read(ctx, func(v *view) (err error) {
		if o.Orphans {
			snapshot.Release() // from an earlier attempt
			if snapshot, err = v.snapshot(); errors.Is(err, ErrBusy) || errors.Is(err, errMoved) {
				err = nil // an unlocked read raced with a writer: the count is unknown
			} else if err == nil {
				names, err = v.handles.Objects.ReadDir()
			}
		}
		return cmp.Or(err, v.tx.View(func(tx *core.Tx) error {
			out.Status = tx.Status(o.Queues)
			out.Owner = v.owner
			return nil
		}))
	})
	if err == nil && snapshot != nil {
		if out.Orphans, out.OrphanBytes, err = orphans(snapshot, names); isDamage(err) {
			out.Orphans, out.OrphanBytes, err = -1, -1, nil
		}
	}
	if err != nil {
		return Inspection{}, err
	}
	return out, nil
}
