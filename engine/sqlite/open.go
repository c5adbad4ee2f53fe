package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Open opens the store in db, a SQLite database in a file. db may come from any
// driver, and the application may keep using it. o may be nil.
//
// The connections of db need synchronous=FULL and a busy timeout; the package
// documentation has an example for each driver. Otherwise Open returns
// queue.ErrUnsafe and names the parameter to add. It returns queue.ErrNoStore if
// the database has no store, queue.ErrVersion if it is not a SQLite database or
// its holdfast_ tables are not those of this version, queue.ErrInvalid if it is
// in memory, and [ErrBusy].
func Open(ctx context.Context, db *sql.DB, o *Options) (*Store, error) {
	return open(ctx, db, o, mustExist)
}

// Create adds a store to db and switches the database to WAL mode. On nil the
// store is durable. Create returns queue.ErrExists if the database has a store,
// and otherwise fails as [Open] does. Creation is atomic.
func Create(ctx context.Context, db *sql.DB, o *Options) (*Store, error) {
	return open(ctx, db, o, mustCreate)
}

// OpenOrCreate opens the store in db, or creates it if there is none. Several
// processes may call it at once. It fails as [Open] does.
func OpenOrCreate(ctx context.Context, db *sql.DB, o *Options) (*Store, error) {
	return open(ctx, db, o, mayCreate)
}

type openMode int

const (
	mustExist openMode = iota
	mustCreate
	mayCreate
)

// minPageBytes is the size of the smallest database that is not empty.
const minPageBytes = 512

func open(ctx context.Context, pool *sql.DB, o *Options, mode openMode) (*Store, error) {
	if pool == nil {
		return nil, &queue.FieldError{Field: "db", Reason: "is nil", Err: queue.ErrInvalid}
	}
	options, err := cmp.Or(o, &Options{}).checked()
	if err != nil {
		return nil, err
	}
	db := newDatabase(pool, options)
	ctx, cancel := db.limitWait(ctx)
	defer cancel()
	if err := db.whileBusy(ctx, func() error { return db.start(ctx, mode) }); err != nil {
		if db.path != "" {
			return nil, fmt.Errorf("%s: %w", db.path, err)
		}
		return nil, err
	}
	return &Store{core.NewStore(db, options.MaxPayloadBytes, options.MaxPayloadDepth), db}, nil
}

// start validates the database, and creates the store if necessary. It writes
// nothing before the validation has passed.
func (db *database) start(ctx context.Context, mode openMode) error {
	l, err := db.borrow(ctx)
	if err != nil {
		return err
	}
	defer l.release()
	if err := db.locate(l.conn); err != nil {
		return err
	}
	var exists bool
	err = l.transact("BEGIN", func() (err error) {
		exists, err = db.inspect(l.conn, mode)
		return err
	})
	if err != nil {
		return err
	}
	if err := checkSynchronous(l.conn); err != nil {
		return err
	}
	if l.busyTimeout == 0 {
		const problem = "busy_timeout is 0, so the application's writes would fail whenever a worker writes"
		return unsafeSetting(problem, "_pragma=busy_timeout(10000)", "_busy_timeout=10000")
	}
	if err := enableWAL(l.conn); err != nil {
		return err
	}
	if err := db.log.adopt(l, true); err != nil {
		return err
	}
	if !exists {
		if err := l.transact("BEGIN IMMEDIATE", func() error { return db.create(l.conn, mode) }); err != nil {
			return err
		}
	}
	space, err := newSpace(l.conn, db.path)
	if err != nil {
		return err
	}
	db.writer = newWriter(db, space)
	return nil
}

// mainFile returns the name of c's database file, or "" if it has none.
func mainFile(c *conn) (path string, err error) {
	err = c.run("PRAGMA database_list", new(int64), new(string), &path)
	return path, err
}

// locate finds the database file.
func (db *database) locate(c *conn) error {
	path, err := mainFile(c)
	if err != nil {
		return err
	}
	file, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &queue.FieldError{Field: "db", Reason: "must be a database in a file; for tests, use a temporary directory or package memory", Err: queue.ErrInvalid}
	case err != nil:
		return err
	case file.Size() > 0 && file.Size() < minPageBytes: // SQLite would overwrite a file of one byte
		return fmt.Errorf("%s is not a database: %w", path, queue.ErrVersion)
	}
	db.path = filepath.Clean(path)
	db.file = file
	db.log.path = db.path + "-wal"
	return nil
}

// inspect reports whether the database has a store, and reads its ID. It returns
// an error if mode forbids what it finds.
func (db *database) inspect(c *conn, mode openMode) (exists bool, err error) {
	exists, err = tables.Exists(c)
	switch {
	case err != nil:
		return false, err
	case !exists && mode == mustExist:
		return false, queue.ErrNoStore
	case !exists:
		return false, nil
	case mode == mustCreate:
		return true, queue.ErrExists
	}
	header, err := tables.ReadHeader(c)
	db.id = header.ID
	return true, err
}

// enableWAL changes a setting of the file, which all connections then follow.
func enableWAL(c *conn) error {
	var journal string
	if err := c.run("PRAGMA main.journal_mode = WAL", &journal); err != nil {
		return err
	}
	if journal != "wal" {
		return fmt.Errorf("WAL mode is not available here: %w", errors.ErrUnsupported)
	}
	return c.run("PRAGMA schema_version", new(int64)) // opens the log
}

// create creates the store and commits, unless another process was faster.
func (db *database) create(c *conn, mode openMode) error {
	if exists, err := db.inspect(c, mode); err != nil || exists {
		return err
	}
	db.id = newToken()
	if err := tables.Create(c, db.id, db.now()); err != nil {
		return err
	}
	return c.run("COMMIT")
}
