package memory

import (
	"context"

	"example.com/holdfast/internal/core"
)

// Check checks the consistency of all records.
func (s *Store) Check(ctx context.Context) error {
	return s.db.Run(ctx, &core.Op{Apply: (*core.Tx).Check})
}

// Keys returns the keys of all records. The store must be idle.
func (s *Store) Keys() []string { return s.db.tables.tree.Keys() }
