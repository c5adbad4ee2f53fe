//go:build unix

package holdfast

import (
	"context"
	"slices"

	"example.com/holdfast/v2/internal/disk"
)

// mark takes the referenced objects off the list of candidates. It holds the
// lock only to take a snapshot. A commit creates an object and refers to it
// under one hold of the lock, so an object that was listed before the snapshot
// and is unreferenced in it stays unreferenced for ever.
func (c *collection) mark(ctx context.Context) error {
	var snapshot *disk.Snapshot
	defer func() { snapshot.Release() }()
	err := c.s.submit(ctx, c.call(func(v *view) (err error) {
		snapshot.Release() // from an earlier attempt
		snapshot, err = v.hold()
		return err
	}))
	if err != nil {
		return err
	}
	if errs := snapshot.State.Tree.Check(); errs != nil {
		return disk.IndexError(errs[0])
	}
	named, err := disk.ReferencedObjects(snapshot.State)
	if err != nil {
		return err
	}
	listed := len(c.order)
	c.order = slices.DeleteFunc(c.order, func(t disk.Token) bool { return named[t] })
	c.report.Named = int64(listed - len(c.order))
	c.report.Looked += c.report.Named
	return nil
}
