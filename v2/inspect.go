//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"errors"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/v2/internal/disk"
)

// Inspect implements filestore.Store.
func (s admin) Inspect(ctx context.Context, o filestore.InspectOptions) (filestore.Inspection, error) {
	if err := core.CheckQueues(o.Queues); err != nil {
		return filestore.Inspection{}, err
	}
	out := filestore.Inspection{Orphans: -1, OrphanBytes: -1}
	var snapshot *disk.Snapshot
	var names []string
	defer func() { snapshot.Release() }()
	err := s.read(ctx, func(v *view) (err error) {
		if o.Orphans {
			snapshot.Release() // from an earlier attempt
			snapshot, err = v.snapshot()
			if errors.Is(err, ErrBusy) || errors.Is(err, errMoved) {
				err = nil // an unlocked read raced with a writer: the count is unknown
			} else if err == nil {
				names, err = v.handles.Objects.ReadDir()
			}
		}
		return cmp.Or(err, v.tx.View(func(tx *core.Tx) error {
			out.Status = tx.Status(o.Queues)
			out.Owner = v.owner
			out.Damage = nil
			for _, d := range v.base.Tree.Damaged() {
				out.Damage = append(out.Damage, filestore.Fault{Code: "index", File: disk.IndexPath(d.Object), Reason: d.Reason})
			}
			return nil
		}))
	})
	if err != nil {
		return filestore.Inspection{}, err
	}
	if snapshot == nil {
		return out, nil
	}
	out.Orphans, out.OrphanBytes, err = orphans(snapshot, names)
	if isDamage(err) {
		out.Orphans = -1
		out.OrphanBytes = -1
		return out, nil
	}
	if err != nil {
		return filestore.Inspection{}, err
	}
	return out, nil
}
