package core

import "context"

// Snapshotter is implemented by a Runner that can hold one confirmed revision
// while others commit.
type Snapshotter interface {
	// Snapshot calls f once, and returns its error as it is.
	Snapshot(ctx context.Context, f func(Snapshot) error) error
}

// CopyChecker must be implemented by a Runner that is no Snapshotter.
type CopyChecker interface {
	// CheckCopy implements Transfer.Check.
	CheckCopy(ctx context.Context) error
}

// A Snapshot passes use a transaction on one revision. That is never committed,
// but later calls see its changes.
type Snapshot func(use func(*Tx) error) error

// Export implements Exporter.
func (s Snapshot) Export(ctx context.Context, after string, limit int) (out Exported, err error) {
	if err := ctx.Err(); err != nil {
		return out, err
	}
	err = s(func(tx *Tx) error {
		return tx.View(func(tx *Tx) error {
			out = tx.exportRecords(after, limit)
			return nil
		})
	})
	return out, err
}

func (t transfer) Snapshot(ctx context.Context, f func(Exporter) error) error {
	engine, ok := t.runner.(Snapshotter)
	if !ok {
		return f(t)
	}
	return engine.Snapshot(ctx, func(s Snapshot) error {
		if err := s(func(tx *Tx) error { return tx.finishRemovals(ctx) }); err != nil {
			return err
		}
		return f(s)
	})
}

// finishRemovals finishes all removals if there is one that an export cannot
// present as finished.
func (tx *Tx) finishRemovals(ctx context.Context) error {
	return tx.Update(func(tx *Tx) error {
		names := tx.Removing()
		needed := false
		for _, name := range names {
			q := tx.queue(name)
			needed = needed || q.Extended || q.Removal == abandonImport
		}
		if !needed {
			return nil
		}
		for _, name := range names {
			for q := tx.queue(name); q.Removal != ""; {
				if err := ctx.Err(); err != nil {
					return err
				}
				q.continueRemoval()
			}
		}
		return nil
	})
}

func (t transfer) Check(ctx context.Context) error {
	engine, ok := t.runner.(Snapshotter)
	if !ok {
		return t.runner.(CopyChecker).CheckCopy(ctx)
	}
	return engine.Snapshot(ctx, func(s Snapshot) error {
		return s(func(tx *Tx) error {
			return tx.View(func(tx *Tx) error {
				marker, _ := get[string](tx, copyKey)
				set(tx, copyKey, marker, "")
				return tx.Check()
			})
		})
	})
}

func (t transfer) DatabaseFile() string {
	if engine, ok := t.runner.(interface{ DatabaseFile() string }); ok {
		return engine.DatabaseFile()
	}
	return ""
}
