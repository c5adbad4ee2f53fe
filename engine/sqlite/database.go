package sqlite

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/internal/clock"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// database implements core.Backend on the application's connection pool.
type database struct {
	pool     *sql.DB
	options  Options
	schema   tables.Schema
	path, id string
	file     fs.FileInfo
	log      writeAheadLog

	open  context.Context // ends with the cause queue.ErrClosed
	close func() error

	writer    *writer
	reading   chan struct{} // one element per read in progress
	watcher   watcher
	enqueueTx sync.Mutex
}

// maxReaders limits the connections that reads take from the pool.
const maxReaders = 4

func newDatabase(pool *sql.DB, o Options, schema tables.Schema) *database {
	open, cancel := context.WithCancelCause(context.Background())
	db := &database{pool: pool, options: o, schema: schema, open: open, reading: make(chan struct{}, maxReaders)}
	db.watcher.arrived = make(chan struct{}, 1)
	db.close = sync.OnceValue(func() error {
		cancel(queue.ErrClosed)
		db.watcher.close()
		for range maxReaders {
			db.reading <- struct{}{}
		}
		err := db.writer.close()
		if o.CloseDB {
			return errors.Join(err, pool.Close())
		}
		return err
	})
	return db
}

func newToken() string { return strings.ToLower(rand.Text()) }

func (db *database) now() core.Instant {
	if db.options.Now == nil {
		return core.Instant(clock.Read())
	}
	now := core.Instant{Wall: db.options.Now()}
	if db.options.Uptime != nil {
		now.BootID, now.Boot = db.options.Uptime()
	}
	return now
}

// openTables reads the header in c's transaction. cached may be nil.
func (db *database) openTables(c tables.Conn, cached *tables.Tables) (*tables.Tables, error) {
	t, err := db.schema.Open(c, cached)
	if err != nil {
		return nil, err
	}
	if t.ID != db.id {
		return nil, fmt.Errorf("%s now holds another store; open it again: %w", db.path, queue.ErrReplaced)
	}
	return t, nil
}

func (db *database) newTx(t *tables.Tables) *core.Tx {
	return &core.Tx{
		Tables: t, StoreID: db.id, Commit: newToken(), Base: t.Revision, Now: db.now(), ReadPayload: t.ReadPayload,
		// No holder is ever proven dead, so all can share one name.
		Holder: func() (string, error) { return "process", nil },
	}
}

func (db *database) Run(ctx context.Context, op *core.Op) error {
	if op.Kind == core.Read {
		return db.read(ctx, func(_ *conn, tx *core.Tx) error { return op.Apply(tx) })
	}
	if op.Kind == core.Grow { // a claim or, rarely, a setting
		defer db.watcher.claimed()
	}
	return db.writer.submit(ctx, &call{op: op})
}

// read calls f on a snapshot.
func (db *database) read(ctx context.Context, f func(*conn, *core.Tx) error) error {
	return db.readWith(ctx, db.whileBusy, func(l *loan) error { return db.view(l, f) })
}

// view calls f in a read transaction.
func (db *database) view(l *loan, f func(*conn, *core.Tx) error) error {
	return l.transact("BEGIN", func() error {
		t, err := db.openTables(l.conn, nil)
		if err != nil {
			return err
		}
		db.log.durable.Store(t.Revision)
		return fromCore(db.newTx(t).View(func(tx *core.Tx) error { return f(l.conn, tx) }))
	})
}

// readWith lends f a connection for each attempt that retry makes.
func (db *database) readWith(ctx context.Context, retry func(context.Context, func() error) error, f func(*loan) error) error {
	if db.open.Err() != nil {
		return queue.ErrClosed
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(db.open, func() { cancel(queue.ErrClosed) })()
	ctx, stop := db.limitWait(ctx)
	defer stop()

	select {
	case db.reading <- struct{}{}:
		defer func() { <-db.reading }()
	case <-ctx.Done():
		return whyEnded(ctx)
	}
	return retry(ctx, func() error {
		l, err := db.connect(ctx)
		if err != nil {
			return err
		}
		defer l.release()
		return f(l)
	})
}

// checkFile refuses to use a file that nobody could open again.
func checkFile(path string, opened fs.FileInfo) error {
	now, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(now, opened) {
		return fmt.Errorf("%s: %w", path, queue.ErrReplaced)
	}
	return err
}
