package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// EnqueueTx enqueues a message inside the application's transaction: the message
// exists if and only if tx commits, and the result is valid only then. It uses
// only tx, and no other connection. If the main database of tx is not the store's
// file, EnqueueTx returns queue.ErrInvalid.
//
// A typed queue builds c:
//
//	store.EnqueueTx(ctx, tx, mail.Change(Mail{To: "ann"}, queue.EnqueueOptions{}))
//
// The message is as durable as that commit, so EnqueueTx returns queue.ErrUnsafe
// if the connection has less than synchronous=FULL.
//
// With _txlock=immediate, tx already holds the write lock. Otherwise EnqueueTx
// waits for it until the connection's busy timeout, whatever happens to ctx, or
// not at all if tx has read before; then it returns queue.ErrUnavailable. Until tx ends, the
// store's other changes wait, so do not call them while holding tx.
//
// After a refusal, such as queue.ErrDuplicate, tx is unchanged and usable. If a
// write fails, EnqueueTx rolls tx back, so that no part of it can be committed.
//
// SQLite itself rolls a transaction back after some errors, such as an interrupted
// write or ON CONFLICT ROLLBACK. If that happens before or during the call,
// EnqueueTx stores no message, ends tx and returns a [queue.FieldError] for "tx".
// Goroutines may share tx, but must not commit it or roll back to a savepoint
// while EnqueueTx runs: that could keep a part of the message.
//
// To call it on a wrapped store, use store.Unwrap().(*sqlite.Store). The wrapper
// does not see the call.
func (s *Store) EnqueueTx(ctx context.Context, tx *sql.Tx, c queue.EnqueueChange) (queue.Enqueued, error) {
	o := s.db.options
	return core.NewStore(appTx{s.db, tx}, o.MaxPayloadBytes, o.MaxPayloadDepth).Enqueue(ctx, c.Queue, c.Message)
}

// appTx is a core.Backend on the application's transaction.
type appTx struct {
	*database
	tx *sql.Tx
}

func (a appTx) Run(ctx context.Context, op *core.Op) error {
	if err := cmp.Or(ctx.Err(), context.Cause(a.open)); err != nil {
		return err
	}
	if a.tx == nil {
		return fmt.Errorf("the transaction is nil: %w", queue.ErrInvalid)
	}
	c := newConn(a.tx)
	defer c.closeStatements()
	if err := a.checkSameFile(c); err != nil {
		return err
	}
	// Nothing may read a table first: SQLite would then not wait for the lock.
	if err := takeWriteLock(c); err != nil {
		return err
	}
	if err := checkDurability(c); err != nil {
		return err
	}
	a.enqueueTx.Lock() // goroutines may share tx
	defer a.enqueueTx.Unlock()
	if err := a.checkActive(c); err != nil {
		return err
	}
	t, err := a.openTables(c, nil)
	if err != nil {
		return err
	}
	tx := a.newTx(t)
	refusal := fromCore(tx.Update(op.Apply))
	if refusal != nil || !tx.Changed() {
		if err := a.checkActive(c); err != nil {
			return err
		}
		// The answer may rest on a commit that this connection has recovered from
		// the log, and tx may commit nothing that would sync it.
		return cmp.Or(a.log.sync(), refusal)
	}
	if err := a.save(c, t); err != nil {
		_ = a.tx.Rollback() // fails if SQLite has already rolled back
		return fmt.Errorf("the transaction was rolled back: %w", fromCore(err))
	}
	return nil
}

// save writes nothing outside the transaction, although a statement of another
// goroutine may roll it back between any two of these.
func (a appTx) save(c *conn, t *tables.Tables) error {
	if err := t.Mark(newWriterName()); err != nil {
		return err
	}
	// This proves that the mark is not committed, and that what was read is current.
	if err := a.checkActive(c); err != nil {
		return err
	}
	err := t.Save()
	if errors.Is(err, queue.ErrCorrupt) { // or the mark is gone
		return cmp.Or(a.checkActive(c), err)
	}
	return err
}

// checkActive refuses a transaction that SQLite has rolled back. Package sql does
// not know of that, and each further statement would commit by itself.
func (a appTx) checkActive(c *conn) error {
	if err := c.run("BEGIN"); err != nil {
		if strings.Contains(err.Error(), "within a transaction") {
			return nil
		}
		return err
	}
	_ = a.tx.Rollback() // undoes the BEGIN; fails only if tx has ended meanwhile
	const reason = "was rolled back by SQLite when one of its statements failed; check their errors, and run the whole transaction again"
	return &queue.FieldError{Field: "tx", Reason: reason, Err: queue.ErrInvalid}
}

// checkSameFile refuses a transaction on another database.
func (db *database) checkSameFile(c *conn) error {
	path, err := mainFile(c)
	if err != nil {
		return err
	}
	file, err := os.Stat(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err != nil || !os.SameFile(file, db.file) {
		return fmt.Errorf("the transaction is on %q, but the store is in %q: %w", path, db.path, queue.ErrInvalid)
	}
	return nil
}
