package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// ErrBusy is returned by EnqueueTx when the application's transaction cannot get
// the write lock. Roll the transaction back and run it again.
var ErrBusy = errors.New("another connection is writing to the database")

// EnqueueTx enqueues a message inside the application's transaction: the message
// exists if and only if tx commits, and the result is valid only then. tx must
// come from github.com/ncruces/go-sqlite3/driver. If its main database is not the
// store's file, EnqueueTx returns queue.ErrInvalid.
//
// The message is as durable as that commit. Open the database with
// _pragma=synchronous(full), because the driver's default can lose commits in a
// power cut.
//
// By default tx already holds the write lock. In a deferred transaction
// EnqueueTx waits for it until the connection's busy timeout, whatever happens to
// ctx, or not at all if tx has read before; then it returns [ErrBusy]. Until tx
// ends, the store's other changes wait, so do not call them while holding tx.
//
// After a refusal, such as queue.ErrDuplicate, tx is unchanged and usable. If a
// write fails, EnqueueTx rolls tx back, so that no part of it can be committed.
func (s *Store) EnqueueTx(ctx context.Context, tx *sql.Tx, queueName string, m queue.Message) (queue.Enqueued, error) {
	o := s.db.options
	return core.NewStore(appTx{s.db, tx}, o.MaxPayloadBytes, o.MaxPayloadDepth).Enqueue(ctx, queueName, m)
}

// appTx is a core.Backend and a tables.Conn on the application's transaction.
// Its statements take no context: SQLite answers an interrupted write by rolling
// back the whole transaction.
type appTx struct {
	*database
	tx *sql.Tx
}

func (a appTx) Run(ctx context.Context, op *core.Op) error {
	if err := cmp.Or(ctx.Err(), context.Cause(a.open)); err != nil {
		return err
	}
	if err := a.lock(); err != nil {
		return classify(err)
	}
	a.enqueueTx.Lock() // goroutines may share tx
	defer a.enqueueTx.Unlock()
	t, err := a.openTables(a)
	if err != nil {
		return classify(err)
	}
	tx := a.newTx(t)
	if err := tx.Update(op.Apply); err != nil || !tx.Changed() {
		return classify(err)
	}
	if err := t.Save(); err != nil {
		_ = a.tx.Rollback() // fails if SQLite has already rolled back
		return fmt.Errorf("the transaction was rolled back: %w", classify(err))
	}
	return nil
}

// lock checks that the transaction is on the store's file, and takes the write
// lock. It reads no table first, because SQLite would then not wait for the lock.
func (a appTx) lock() error {
	if a.tx == nil {
		return fmt.Errorf("the transaction is nil: %w", queue.ErrInvalid)
	}
	var path string
	if err := a.Query("PRAGMA database_list", nil, []any{new(int64), new(string), &path}, nil); err != nil {
		return err
	}
	switch file, err := os.Stat(path); {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case err != nil || !os.SameFile(file, a.file):
		return fmt.Errorf("the transaction is on %q, but the store is in %q: %w", path, a.path, queue.ErrInvalid)
	}
	_, err := a.Exec("DELETE FROM holdfast_store WHERE 0")
	return err
}

func (a appTx) Query(query string, args, dest []any, next func() bool) error {
	rows, err := a.tx.Query(query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for more := true; more && rows.Next(); more = next != nil && next() {
		if err := rows.Scan(dest...); err != nil {
			return err
		}
	}
	return rows.Err()
}

func (a appTx) Exec(query string, args ...any) (int64, error) {
	result, err := a.tx.Exec(query, args...)
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}
