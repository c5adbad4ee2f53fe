package sqlite

import (
	"context"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Snapshot implements core.Snapshotter with one read transaction. Writers
// continue while f runs, but the write-ahead log cannot be reset.
func (db *database) Snapshot(ctx context.Context, f func(core.Snapshot) error) error {
	var result error // kept from read, which would call f again for a busy error
	err := db.read(ctx, func(_ *conn, tx *core.Tx) error {
		result = f(func(use func(*core.Tx) error) error {
			if db.open.Err() != nil {
				return queue.ErrClosed
			}
			return fromCore(use(tx))
		})
		return nil
	})
	if err != nil {
		return err
	}
	return result
}

// DatabaseFile lets core.Transfer keep backups away from the database's files.
func (db *database) DatabaseFile() string { return db.path }
