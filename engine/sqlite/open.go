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
// the store is from a later release, queue.ErrCorrupt if a table or index is
// missing, queue.ErrInvalid if the database is in memory, and queue.ErrUnavailable.
//
// Open upgrades the schema of an earlier release in one transaction, which is
// durable on nil. From then on, all calls of programs of that release return
// queue.ErrVersion. A read-only connection reads that schema as it is; see also
// [Options.NoUpgrade].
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
	return openSchema(ctx, pool, o, mode, tables.Current())
}

// openSchema lets tests act as another release.
func openSchema(ctx context.Context, pool *sql.DB, o *Options, mode openMode, schema tables.Schema) (*Store, error) {
	if pool == nil {
		return nil, &queue.FieldError{Field: "db", Reason: "is nil", Err: queue.ErrInvalid}
	}
	options, err := cmp.Or(o, &Options{}).checked()
	if err != nil {
		return nil, err
	}
	db := newDatabase(pool, options, schema)
	ctx, cancel := db.limitWait(ctx)
	defer cancel()
	if err := db.whileBusy(ctx, func() error { return db.start(ctx, mode) }); err != nil {
		if db.path != "" {
			return nil, fmt.Errorf("%s: %w", db.path, err)
		}
		return nil, err
	}
	s := &Store{db: db}
	s.Store = operations{core.NewStore(db, options.MaxPayloadBytes, options.MaxPayloadDepth), s, db}
	return s, nil
}

// start validates the database, and creates or upgrades the store if necessary.
// It writes nothing before the validation has passed.
func (db *database) start(ctx context.Context, mode openMode) error {
	l, err := db.borrow(ctx)
	if err != nil {
		return err
	}
	defer l.release()
	if err := db.locate(l.conn); err != nil {
		return err
	}
	var version int64
	err = l.transact("BEGIN", func() (err error) {
		version, err = db.inspect(l.conn, mode)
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
	if version == 0 || version < db.schema.Version() && !db.options.NoUpgrade {
		err := l.transact("BEGIN IMMEDIATE", func() error { return db.migrate(ctx, l.conn, mode) })
		onlyReads := version != 0 && errors.Is(err, queue.ErrReadOnly) // which needs no upgrade
		if err != nil && !onlyReads {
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

// inspect returns the schema version of the store, or 0 if there is none. It
// reads the store's ID, and returns an error if mode forbids what it finds.
func (db *database) inspect(c *conn, mode openMode) (version int64, err error) {
	version, err = tables.StoredVersion(c)
	switch {
	case err != nil:
		return 0, err
	case version == 0 && mode == mustExist:
		return 0, queue.ErrNoStore
	case version == 0:
		return 0, nil
	}
	if err := db.schema.Supports(version); err != nil {
		return 0, err
	}
	switch {
	case mode == mustCreate:
		return 0, queue.ErrExists
	case version == db.schema.Version():
		return version, db.identify(c)
	}
	header, err := tables.ReadHeader(c)
	db.id = header.ID
	return version, err
}

// identify checks that a store of the current version is complete, and reads its ID.
func (db *database) identify(c *conn) error {
	if err := tables.CheckObjects(c); err != nil {
		return err
	}
	header, err := tables.ReadHeader(c)
	db.id = header.ID
	return err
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

// migrate creates or upgrades the store and commits, unless another process was
// faster.
func (db *database) migrate(ctx context.Context, c *conn, mode openMode) error {
	version, err := db.inspect(c, mode)
	if err != nil || version == db.schema.Version() {
		return err
	}
	if version == 0 {
		_, marker := core.FirstMarker(db.options.ForRestore)
		err = db.schema.Create(c, newToken(), marker, db.now())
	} else {
		err = db.schema.Upgrade(c, version)
	}
	if err != nil {
		return err
	}
	if err := db.identify(c); err != nil {
		return err
	}
	return c.run("COMMIT") // the commit point
}
