package sqlite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/ncruces/go-sqlite3"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// conn is a connection that keeps its prepared statements. It implements
// tables.Conn. One goroutine uses it at a time.
type conn struct {
	raw        *sqlite3.Conn
	statements map[string]*sqlite3.Stmt
}

const (
	maxStatements = 256

	// The driver panics if a connection outgrows its address space, and an
	// insert can take four times the payload. The application's connections
	// have 256 MiB by default.
	maxMemory       = 256 << 20 << (bits.UintSize / 64)
	maxPayloadBytes = 32 << 20
)

// connect opens an existing file without reading it.
func (db *database) connect() (*conn, error) {
	// modeof gives the write-ahead log the permissions of the database.
	query := url.Values{"mode": {"rw"}, "modeof": {db.path}, "vfs": {vfsName}}
	uri := url.URL{Scheme: "file", Path: db.path, RawQuery: strings.ReplaceAll(query.Encode(), "+", "%20")}
	raw, err := sqlite3.OpenContext(sqlite3.WithMaxMemory(context.Background(), maxMemory), uri.String())
	if err != nil {
		return nil, err
	}
	// Without this, SQLite plans a statement again for each set of arguments.
	if _, err := raw.Config(sqlite3.DBCONFIG_ENABLE_QPSG, true); err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	return &conn{raw, map[string]*sqlite3.Stmt{}}, nil
}

func (c *conn) Query(query string, args, dest []any, next func() bool) error {
	s, err := c.bind(query, args)
	if err != nil {
		return err
	}
	for more := true; more && s.Step(); more = next != nil && next() {
		for i, d := range dest {
			switch d := d.(type) {
			case *string:
				if text := s.ColumnRawText(i); *d != string(text) {
					*d = string(text)
				}
			case *int64:
				*d = s.ColumnInt64(i)
			case *uint64:
				*d = uint64(s.ColumnInt64(i))
			case *bool:
				*d = s.ColumnBool(i)
			default:
				*d.(*[]byte) = s.ColumnBlob(i, nil)
			}
		}
	}
	return cmp.Or(s.Err(), s.Reset(), s.ClearBindings())
}

func (c *conn) Exec(query string, args ...any) (changed int64, err error) {
	err = c.Query(query, args, nil, nil)
	return c.raw.Changes(), err
}

// run runs a statement without arguments and stores its first row in dest.
func (c *conn) run(query string, dest ...any) error { return c.Query(query, nil, dest, nil) }

func (c *conn) bind(query string, args []any) (s *sqlite3.Stmt, err error) {
	if s = c.statements[query]; s == nil {
		if len(c.statements) == maxStatements {
			c.closeStatements()
		}
		if s, _, err = c.raw.PrepareFlags(query, sqlite3.PREPARE_PERSISTENT); err != nil {
			return nil, err
		}
		c.statements[query] = s
	}
	for i, arg := range args {
		switch arg := arg.(type) {
		case *string:
			err = s.BindText(i+1, *arg)
		case *int64:
			err = s.BindInt64(i+1, *arg)
		case *uint64:
			err = s.BindInt64(i+1, int64(*arg))
		default:
			err = s.BindBool(i+1, *arg.(*bool))
		}
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

// transact calls f in a transaction, and rolls back unless f commits.
func (c *conn) transact(begin string, f func() error) error {
	if err := c.run(begin); err != nil {
		return err
	}
	defer c.rollback()
	return f()
}

// rollback ends the transaction, if SQLite has not done so after an error.
func (c *conn) rollback() {
	if !c.raw.GetAutocommit() {
		_ = c.run("ROLLBACK") // if this fails, so does the next BEGIN
	}
}

func (c *conn) closeStatements() {
	for _, s := range c.statements {
		_ = s.Close() // it only repeats the error of the last run
	}
	clear(c.statements)
}

func (c *conn) close() error {
	c.closeStatements()
	return c.raw.Close()
}

func isBusy(err error) bool { return errors.Is(err, sqlite3.BUSY) || errors.Is(err, sqlite3.PROTOCOL) }

// whileBusy calls f until it is not refused by another connection's lock. The
// pauses stay short, because SQLite does not queue those who wait.
func (db *database) whileBusy(ctx context.Context, f func() error) error {
	var since time.Time
	for pause := 100 * time.Microsecond; ; pause = min(2*pause, 4*time.Millisecond) {
		if err := cmp.Or(ctx.Err(), context.Cause(db.open)); err != nil {
			return err
		}
		if err := f(); !isBusy(err) {
			return err
		}
		if since = cmp.Or(since, time.Now()); db.options.OnBusy != nil {
			if err := db.options.OnBusy(time.Since(since)); err != nil {
				return err
			}
		}
		time.Sleep(rand.N(pause))
	}
}

// classify adds the matching error of package queue to an error from SQLite.
func classify(err error) error {
	var class error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, sqlite3.FULL), errors.Is(err, sqlite3.IOERR_SHMSIZE), errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		class = queue.ErrFull
	case errors.Is(err, sqlite3.CORRUPT), errors.Is(err, sqlite3.CONSTRAINT), errors.Is(err, core.ErrInconsistent):
		class = queue.ErrCorrupt
	case errors.Is(err, sqlite3.NOTADB):
		class = queue.ErrVersion
	case errors.Is(err, sqlite3.READONLY):
		class = queue.ErrReadOnly
	case isBusy(err):
		class = ErrBusy
	default:
		return err
	}
	return fmt.Errorf("%w: %w", err, class)
}
