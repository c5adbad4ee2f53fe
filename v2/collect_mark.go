//go:build unix

package holdfast

import (
	"context"
	"slices"
)

// mark takes the referenced objects off the list of candidates. It holds the
// lock only to take a snapshot. A commit creates an object and refers to it
// under one hold of the lock, so an object that was listed before the snapshot
// and is unreferenced in it stays unreferenced for ever.
func (c *collection) mark(ctx context.Context) error {
	var snapshot *held
	defer func() { snapshot.release() }()
	err := c.s.submit(ctx, c.call(func(v *view) (err error) {
		snapshot.release() // from an earlier attempt
		snapshot, err = v.hold()
		return err
	}))
	if err != nil {
		return err
	}
	if errs := snapshot.st.tree.Check(); errs != nil {
		return indexError(errs[0])
	}
	named, err := objectsOf(snapshot.st)
	if err != nil {
		return err
	}
	listed := len(c.order)
	c.order = slices.DeleteFunc(c.order, func(t token) bool { return named[t] })
	c.report.Named = int64(listed - len(c.order))
	c.report.Looked += c.report.Named
	return nil
}
