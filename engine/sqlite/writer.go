package sqlite

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"sync"

	"github.com/ncruces/go-sqlite3"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/groupcommit"
	"example.com/holdfast/queue"
)

// writerSettings last for the connection, except for page_size, which affects
// only a new file. A commit changes a few bytes on each of several pages, so
// small pages write less. Android has no directory for temporary files. The
// page cache keeps its default size: a commit that has rebalanced a B-tree walks
// the whole cache, so a larger one is slower.
const writerSettings = `
	PRAGMA page_size = 2048;
	PRAGMA synchronous = FULL;
	PRAGMA fullfsync = ON;
	PRAGMA temp_store = MEMORY;
	PRAGMA journal_size_limit = 8388608`

// writer implements groupcommit.Engine: one batch is one SQLite transaction.
type writer struct {
	db       *database
	conn     *conn
	log      *logFile
	logInfo  fs.FileInfo
	space    *space
	batcher  *groupcommit.Batcher[*call]
	release  sync.Once
	released chan struct{}

	name    string         // in the header's list of writers; see resolve.go
	tables  *tables.Tables // from the last transaction, or nil
	version any            // SQLite's data version for which tables is valid
}

type call struct {
	op    *core.Op
	force bool // commit even if nothing has changed
	err   error
	retry bool // the batch did not fit on the disk
}

func newWriter(db *database, c *conn) (_ *writer, err error) {
	w := &writer{db: db, conn: c, name: newWriterName(), released: make(chan struct{})}
	w.batcher = groupcommit.New(w, 0)
	if w.log, err = fileOf[*logFile](c, sqlite3.FCNTL_JOURNAL_POINTER); err != nil {
		return nil, err
	}
	if w.logInfo, err = os.Stat(db.path + "-wal"); err != nil {
		return nil, err
	}
	if wrap := db.options.wrapLog; wrap != nil {
		w.log.File = wrap(w.log.File)
	}
	w.space, err = newSpace(c, db.path)
	return w, err
}

func (w *writer) submit(ctx context.Context, c *call) error {
	cost := groupcommit.Cost{Exclusive: true}
	for _, size := range c.op.Payloads {
		cost.Bytes += int64(size)
	}
	if err := w.batcher.Submit(ctx, c, cost); err != nil {
		return err
	}
	if c.retry {
		// Run alone, so that an enqueue that does not fit cannot fail an ack.
		cost.Bytes = groupcommit.MaxBytes + 1
		if err := w.batcher.Submit(ctx, c, cost); err != nil {
			return err
		}
	}
	return c.err
}

func (w *writer) Lock(_, wait bool) (locked bool, err error) {
	begin := func() error { return w.conn.run("BEGIN IMMEDIATE") }
	if wait {
		err = w.db.whileBusy(context.Background(), begin)
	} else if err = begin(); isBusy(err) {
		return false, nil
	}
	return err == nil, classify(err)
}

func (w *writer) Serve(batch []*call) {
	err := w.apply(batch)
	w.conn.rollback()
	if err == nil {
		w.space.limitLog()
		return
	}
	w.tables = nil
	if u, ok := errors.AsType[*queue.UncertainError](err); ok {
		for _, c := range batch {
			own := *u
			if own.Refused = c.err; c.err == nil && c.op.Uncertain != nil {
				c.op.Uncertain(&own)
			}
			c.err = &own
		}
		return
	}
	// Refusals are void too: they may depend on an earlier call of the batch.
	err = classify(err)
	full := errors.Is(err, queue.ErrFull)
	for _, c := range batch {
		c.err, c.retry = err, full
	}
	if full {
		w.space.checkpoint()
	}
}

// apply runs the calls and commits their changes.
func (w *writer) apply(batch []*call) error {
	if err := w.refresh(); err != nil {
		return err
	}
	tx, force, enqueues := w.db.newTx(w.tables), false, false
	for _, c := range batch {
		err := tx.Update(c.op.Apply)
		if w.conn.raw.GetAutocommit() { // SQLite has rolled back after an I/O error
			return cmp.Or(err, error(sqlite3.ABORT_ROLLBACK))
		}
		c.err = classify(err)
		force, enqueues = force || c.force, enqueues || c.op.Kind == core.Enqueue
	}
	if !tx.Changed() && !force {
		_, err := w.tables.Flush(func(string) bool { return false })
		return err
	}
	w.tables.Writers = recordCommit(w.tables.Writers, w.name, tx.Base+1)
	if err := w.tables.Save(); err != nil {
		return err
	}
	if err := w.space.allocate(enqueues); err != nil {
		return err
	}
	return w.commit()
}

// refresh drops the cached records if another connection has committed.
func (w *writer) refresh() error {
	if err := cmp.Or(checkFile(w.db.path, w.db.file), checkFile(w.db.path+"-wal", w.logInfo)); err != nil {
		return err
	}
	version, err := w.conn.raw.FileControl("", sqlite3.FCNTL_DATA_VERSION)
	if err == nil && (w.tables == nil || version != w.version) {
		w.tables, err = w.db.openTables(w.conn)
	}
	w.version = version
	return err
}

func (w *writer) commit() error {
	switch err := w.log.commit(w.conn); { // the commit point
	case errors.Is(err, sqlite3.FULL): // a write failed, so the log has no commit record
		return err
	case err != nil:
		// The commit record may be in the log, where recovery would find it.
		u := &queue.UncertainError{Revision: w.tables.Revision, Commit: w.db.id + ":" + w.name, Err: err}
		w.name = newWriterName()
		if errors.Is(err, sqlite3.IOERR_SHMSIZE) { // no space to index a longer log
			w.conn.rollback()
			w.space.checkpoint()
		}
		return u
	}
	w.version, _ = w.conn.raw.FileControl("", sqlite3.FCNTL_DATA_VERSION) // nil drops the cache
	w.db.watcher.observe(w.tables.Revision)
	return nil
}

func (w *writer) Release() { w.release.Do(func() { close(w.released) }) }

func (w *writer) close() error {
	w.batcher.Close()
	<-w.released // Lock gives up once the database is closed
	return errors.Join(w.conn.close(), w.space.dir.Close())
}
