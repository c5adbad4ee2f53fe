package sqlite

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/internal/bootclock"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// database implements core.Backend with one writing connection and a few
// reading ones.
type database struct {
	options  Options
	path, id string
	file     fs.FileInfo

	open  context.Context // ends with the cause queue.ErrClosed
	close func() error

	writer    *writer
	readers   chan *conn    // idle ones
	reading   chan struct{} // one element per read in progress
	watcher   watcher
	enqueueTx sync.Mutex
}

const maxReaders = 4

func newDatabase(o Options) *database {
	open, cancel := context.WithCancelCause(context.Background())
	db := &database{options: o, open: open, readers: make(chan *conn, maxReaders), reading: make(chan struct{}, maxReaders)}
	db.close = sync.OnceValue(func() (err error) {
		cancel(queue.ErrClosed)
		for range maxReaders {
			db.reading <- struct{}{}
		}
		for len(db.readers) > 0 {
			err = errors.Join(err, (<-db.readers).close())
		}
		// The last connection checkpoints, so it needs the writer's settings.
		return errors.Join(err, db.writer.close())
	})
	return db
}

func newToken() string { return strings.ToLower(rand.Text()) }

func (db *database) now() core.Instant {
	if db.options.Now != nil {
		return core.Instant{Wall: db.options.Now()}
	}
	return core.Instant(bootclock.Read())
}

// openTables reads the header in c's transaction.
func (db *database) openTables(c tables.Conn) (*tables.Tables, error) {
	t, err := tables.Open(c)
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
	return db.writer.submit(ctx, &call{op: op})
}

// read calls f on a snapshot.
func (db *database) read(ctx context.Context, f func(*conn, *core.Tx) error) error {
	return db.withReader(ctx, func(c *conn) error {
		return db.whileBusy(ctx, func() error { return db.view(c, f) })
	})
}

// view calls f in a read transaction of c.
func (db *database) view(c *conn, f func(*conn, *core.Tx) error) error {
	return c.transact("BEGIN", func() error {
		t, err := db.openTables(c)
		if err != nil {
			return err
		}
		return db.newTx(t).View(func(tx *core.Tx) error { return f(c, tx) })
	})
}

// withReader lends f one of the reading connections.
func (db *database) withReader(ctx context.Context, f func(*conn) error) (err error) {
	select {
	case db.reading <- struct{}{}:
		defer func() { <-db.reading }()
	case <-ctx.Done():
		return ctx.Err()
	case <-db.open.Done():
		return queue.ErrClosed
	}
	if err := checkFile(db.path, db.file); err != nil {
		return err
	}
	var c *conn
	select {
	case c = <-db.readers:
	default:
		if c, err = db.connect(); err != nil {
			return classify(err)
		}
	}
	defer func() { db.readers <- c }()
	return classify(f(c))
}

// checkFile refuses to use a file that nobody could open again.
func checkFile(path string, opened fs.FileInfo) error {
	now, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(now, opened) {
		return fmt.Errorf("%s: %w", path, queue.ErrReplaced)
	}
	return err
}
