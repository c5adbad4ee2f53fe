package sqlite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ncruces/go-sqlite3"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Open opens the store in the database at path, which is a file name and not a
// URI. o may be nil. It returns queue.ErrNoStore if there is no such file or it
// has no store, and queue.ErrVersion if it is not a SQLite database or its
// holdfast_ tables are not those of this version. A refused file is unchanged.
// On Linux it returns queue.ErrUnsafe if another handle has the file open with a
// different write-ahead log, as through a hard link.
func Open(ctx context.Context, path string, o *Options) (*Store, error) {
	return open(ctx, path, o, mustExist)
}

// Create adds a store to the database at path and switches that to WAL mode. A
// missing file is created with mode 0600; its directory must exist. On nil the
// store is durable. Create returns queue.ErrExists if the database has a
// store, and refuses the same foreign files as [Open]. Creation is atomic.
func Create(ctx context.Context, path string, o *Options) (*Store, error) {
	return open(ctx, path, o, mustCreate)
}

// OpenOrCreate opens the store at path, or creates it if there is none. Several
// processes may call it at once.
func OpenOrCreate(ctx context.Context, path string, o *Options) (*Store, error) {
	return open(ctx, path, o, mayCreate)
}

type openMode int

const (
	mustExist openMode = iota
	mustCreate
	mayCreate
)

func open(ctx context.Context, path string, o *Options, mode openMode) (*Store, error) {
	options, err := cmp.Or(o, &Options{}).checked()
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	db := newDatabase(options)
	if err = db.locate(path, mode); err == nil {
		err = db.start(ctx, mode)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, classify(err))
	}
	return &Store{core.NewStore(db, options.MaxPayloadBytes, options.MaxPayloadDepth), db}, nil
}

// locate finds or creates the database file.
func (db *database) locate(path string, mode openMode) (err error) {
	if path == "" || path == ":memory:" {
		return fmt.Errorf("the path must name a file: %w", queue.ErrInvalid)
	}
	if mode != mustExist {
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err == nil {
			err = f.Close()
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	switch db.file, err = os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return queue.ErrNoStore
	case err != nil:
		return err
	case !db.file.Mode().IsRegular():
		return fmt.Errorf("not a regular file: %w", queue.ErrVersion)
	}
	if path, err = filepath.EvalSymlinks(path); err == nil {
		db.path, err = filepath.Abs(path)
	}
	return err
}

// start opens the connection that writes.
func (db *database) start(ctx context.Context, mode openMode) error {
	_, noLog := os.Lstat(db.path + "-wal")
	c, err := db.connect()
	if err != nil {
		return err
	}
	if err = db.whileBusy(ctx, func() error { return db.prepare(c, mode) }); err == nil {
		err = db.requireOneLog(c)
	}
	if err == nil {
		err = db.syncLog(c)
	}
	if err == nil {
		db.writer, err = newWriter(db, c)
	}
	if err != nil {
		// Closing must not copy somebody else's log into a refused database.
		_, _ = c.raw.Config(sqlite3.DBCONFIG_NO_CKPT_ON_CLOSE, noLog == nil)
		_ = c.close() // err is the one to report
	}
	return err
}

// prepare validates the database, configures it and creates the store if
// necessary. It writes nothing before the validation has passed.
func (db *database) prepare(c *conn, mode openMode) error {
	var exists bool
	inspect := func() (err error) {
		switch exists, err = tables.Exists(c); {
		case exists && mode == mustCreate:
			return queue.ErrExists
		case exists:
			header, err := tables.ReadHeader(c)
			db.id = header.ID
			return err
		case err == nil && mode == mustExist:
			return queue.ErrNoStore
		}
		return err
	}
	if err := c.transact("BEGIN", inspect); err != nil {
		return err
	}
	if err := c.raw.Exec(writerSettings); err != nil {
		return err
	}
	var journal string
	if err := c.run("PRAGMA journal_mode = WAL", &journal); err != nil || journal != "wal" {
		return cmp.Or(err, fmt.Errorf("WAL mode is not available here: %w", errors.ErrUnsupported))
	}
	if exists {
		return c.transact("BEGIN", inspect) // opens the log if the mode has changed
	}
	return c.transact("BEGIN IMMEDIATE", func() error {
		if err := inspect(); err != nil || exists { // another process was faster
			return err
		}
		db.id = newToken()
		if err := tables.Create(c, db.id, db.now()); err != nil {
			return err
		}
		return c.run("COMMIT")
	})
}

// syncLog makes everything that c can read durable. The first connection after
// a crash also recovers a commit whose writer died before its fsync.
func (db *database) syncLog(c *conn) error {
	for _, name := range []string{db.path + "-wal", filepath.Dir(db.path)} {
		f, err := os.Open(name)
		if err == nil {
			err = cmp.Or(f.Sync(), f.Close())
		}
		if err != nil {
			return err
		}
	}
	// If that writer's fsync failed, the kernel will not write those pages
	// again. A checkpoint does. It is refused while another one is running.
	if _, _, err := c.raw.WALCheckpoint("main", sqlite3.CHECKPOINT_PASSIVE); err != nil && !isBusy(err) && !errors.Is(classify(err), queue.ErrFull) {
		return err
	}
	// The driver creates this file by the umask. It may belong to another user.
	_ = os.Chmod(db.path+"-shm", db.file.Mode().Perm())
	return nil
}
