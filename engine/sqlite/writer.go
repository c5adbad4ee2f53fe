package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"strings"
	"sync"
	"time"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/groupcommit"
	"example.com/holdfast/queue"
)

// writer implements groupcommit.Engine: one batch is one SQLite transaction.
type writer struct {
	db         *database
	space      *space
	shrinker   shrinker
	statements statementCache
	usage      lockUsage
	batcher    *groupcommit.Batcher[*call]
	release    sync.Once
	released   chan struct{}

	name   string         // in the header's list of writers; see resolve.go
	tables *tables.Tables // from the last transaction, or nil

	// These are set from Lock until the end of Serve.
	loan *loan
	tx   *sql.Tx
	conn *conn // on tx
}

type call struct {
	op    *core.Op
	force bool // commit even if nothing has changed
	err   error
	retry bool // the batch did not fit on the disk
}

func (c *call) payloadBytes() (total int64) {
	for _, size := range c.op.Payloads {
		total += int64(size)
	}
	return total
}

// loneWait is how long a lone caller waits for a connection itself, unable to
// notice its context. After that a goroutine waits for it.
const loneWait = 10 * time.Millisecond

func newWriter(db *database, s *space) *writer {
	w := &writer{db: db, space: s, name: newWriterName(), released: make(chan struct{})}
	w.batcher = groupcommit.New(w, 0)
	return w
}

func (w *writer) submit(ctx context.Context, c *call) error {
	ctx, cancel := w.db.limitWait(ctx)
	defer cancel()
	cost := groupcommit.Cost{Exclusive: true, Bytes: c.payloadBytes()}
	err := w.submitUntilServed(ctx, c, cost)
	if c.retry && errors.Is(err, queue.ErrFull) {
		// Run alone, so that an enqueue that does not fit cannot fail an ack.
		cost.Bytes = groupcommit.MaxBytes + 1
		return w.submitUntilServed(ctx, c, cost)
	}
	return err
}

// submitUntilServed repeats a call that meets a lock in the middle of its batch.
// With cache=shared, readers lock single tables.
func (w *writer) submitUntilServed(ctx context.Context, c *call, cost groupcommit.Cost) error {
	var unserved error
	err := w.db.whileBusy(ctx, func() error {
		unserved = w.batcher.Submit(ctx, c, cost)
		if unserved != nil {
			return nil
		}
		return c.err
	})
	if unserved != nil && unserved == ctx.Err() {
		return whyEnded(ctx)
	}
	return cmp.Or(unserved, err)
}

// Lock waits until the store is closed. The callers leave at their own deadlines.
func (w *writer) Lock(_, wait bool) (locked bool, err error) {
	w.usage.start()
	if !wait {
		return w.tryLock()
	}
	if err := w.awaitLock(); err != nil {
		return false, err
	}
	w.usage.update()
	if !w.usage.mustYield {
		return true, nil
	}
	// The pause starts only now, because another store may have held the lock.
	w.rollback()
	w.returnLoan()
	w.db.pause(yieldPause)
	w.usage.mustYield = false
	err = w.awaitLock()
	return err == nil, err
}

func (w *writer) tryLock() (locked bool, err error) {
	if w.usage.mustYield {
		return false, nil
	}
	ctx, cancel := context.WithTimeoutCause(w.db.open, loneWait, errTimedOut)
	defer cancel()
	err = w.begin(ctx)
	if isBusy(err) {
		return false, nil
	}
	return err == nil, err
}

func (w *writer) awaitLock() error {
	return w.db.whileBusy(w.db.open, func() error { return w.begin(w.db.open) })
}

// begin borrows a connection and tries once to take the write lock.
func (w *writer) begin(ctx context.Context) error {
	w.statements.prepareMissed(ctx, w.db.pool)
	l, err := w.db.connect(ctx)
	if err != nil {
		return err
	}
	// Only a *sql.Tx can use the pool's statements on a chosen connection.
	tx, err := l.pooled.BeginTx(context.Background(), nil)
	if err != nil {
		l.release()
		return fromDriver(err)
	}
	c := newConn(tx)
	c.prepare = func(query string) (*sql.Stmt, error) { return w.statements.get(tx, query) }
	w.loan = l
	w.tx = tx
	w.conn = c
	if err := takeWriteLock(c); err != nil {
		w.rollback()
		w.returnLoan()
		return err
	}
	return nil
}

// takeWriteLock upgrades a transaction that the driver may have begun as
// deferred. It changes no row.
func takeWriteLock(c *conn) error {
	_, err := c.Exec("DELETE FROM holdfast_store WHERE 0")
	return err
}

// rollback ends the transaction, unless it has been committed.
func (w *writer) rollback() {
	if err := w.tx.Rollback(); err != nil && !errors.Is(err, sql.ErrTxDone) {
		w.loan.rollback()
	}
}

func (w *writer) returnLoan() {
	w.loan.release()
	w.loan = nil
	w.tx = nil
	w.conn = nil
}

func (w *writer) Serve(batch []*call) {
	defer w.usage.update()
	defer w.returnLoan()
	err := w.apply(batch)
	w.rollback()
	if err == nil {
		w.shrinker.afterTransaction(w.loan, &w.db.log)
		return
	}
	w.tables = nil
	if u, ok := errors.AsType[*queue.UncertainError](err); ok {
		reportUncertain(batch, u)
		if w.space.exhausted() { // SQLite reports an I/O error if it cannot index a longer log
			_ = w.db.log.makeRoom(w.loan) // the calls are uncertain, not refused
		}
		return
	}
	// Refusals are void too: they may depend on an earlier call of the batch.
	full := errors.Is(err, queue.ErrFull)
	if full {
		err = cmp.Or(w.db.log.makeRoom(w.loan), err)
	}
	for _, c := range batch {
		c.err = fromCore(err)
		c.retry = full
	}
}

// reportUncertain gives each call its own copy of u, with the call's result.
func reportUncertain(batch []*call, u *queue.UncertainError) {
	for _, c := range batch {
		own := *u
		own.Refused = c.err
		if c.err == nil && c.op.Uncertain != nil {
			c.op.Uncertain(&own)
		}
		c.err = &own
		c.retry = false
	}
}

// apply runs the calls and commits their changes.
func (w *writer) apply(batch []*call) error {
	t, err := w.db.openTables(w.conn, w.tables)
	if err != nil {
		return err
	}
	w.tables = t
	tx := w.db.newTx(t)
	force := false
	enqueues := false
	payloadBytes := int64(0)
	for _, c := range batch {
		c.err = fromCore(tx.UpdateBuffered(c.op.Apply))
		if w.conn.failed != nil {
			return w.conn.failed
		}
		force = force || c.force
		enqueues = enqueues || c.op.Kind == core.Enqueue
		payloadBytes += c.payloadBytes()
	}
	tx.Flush()
	if !tx.Changed() && !force {
		_, err := t.Flush(func(string) bool { return false })
		return err
	}
	if err := w.space.checkLogGrowth(w.conn, w.db.log.bytes(), payloadBytes, enqueues); err != nil {
		return err
	}
	t.Writers = recordCommit(t.Writers, w.name, tx.Base+1)
	if err := w.save(enqueues); err != nil {
		return err
	}
	return w.commit()
}

// save writes the changes, and refuses them if they add pages that do not fit on
// the disk.
func (w *writer) save(enqueues bool) error {
	before, err := pageCount(w.conn)
	if err != nil {
		return err
	}
	if err := w.tables.Save(); err != nil {
		return err
	}
	after, err := pageCount(w.conn)
	if err != nil {
		return err
	}
	if after <= before {
		return nil
	}
	return w.space.checkGrowth(after, enqueues)
}

func (w *writer) commit() error {
	err := w.tx.Commit() // the commit point
	if err == nil {
		w.db.log.durable.Store(w.tables.Revision)
		w.db.watcher.committed(w.tables.Revision)
		return nil
	}
	w.loan.rollback() // not every driver does
	if known := fromDriver(err); isBusy(known) || strings.Contains(err.Error(), sqliteFull) {
		return known // the log has no commit record
	}
	// The commit record may be in the log, where recovery would find it.
	u := &queue.UncertainError{Revision: w.tables.Revision, Commit: w.db.id + ":" + w.name, Err: err}
	w.name = newWriterName()
	return u
}

func (w *writer) Release() { w.release.Do(func() { close(w.released) }) }

func (w *writer) close() error {
	w.batcher.Close()
	<-w.released // Lock gives up once the database is closed
	w.statements.close()
	return w.space.dir.Close()
}
