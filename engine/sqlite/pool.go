package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// A loan is a connection from the application's pool, held for one transaction.
type loan struct {
	*conn
	pooled *sql.Conn

	// busyTimeout is the application's setting in milliseconds. It is 0 on the
	// connection during the loan: SQLite's own wait could not be cancelled, and
	// would keep the connection from the application.
	busyTimeout int64

	broken bool // it must not go back into the pool
}

// borrow waits for a connection until ctx ends, and lends it out unchecked.
func (db *database) borrow(ctx context.Context) (*loan, error) {
	pooled, err := db.pool.Conn(ctx)
	if err != nil {
		if ctx.Err() != nil {
			return nil, whyEnded(ctx)
		}
		return nil, fromDriver(err)
	}
	l := &loan{conn: newConn(pooled), pooled: pooled}
	err = l.run("PRAGMA busy_timeout", &l.busyTimeout)
	if err == nil && l.busyTimeout != 0 {
		err = l.run("PRAGMA busy_timeout = 0")
	}
	if err != nil {
		l.release()
		return nil, err
	}
	return l, nil
}

// connect is like borrow, but the connection's settings are checked and all that
// it can read is durable.
func (db *database) connect(ctx context.Context) (*loan, error) {
	if err := checkFile(db.path, db.file); err != nil {
		return nil, err
	}
	l, err := db.borrow(ctx)
	if err != nil {
		return nil, err
	}
	if err := db.log.validate(l); err != nil {
		l.release()
		return nil, err
	}
	return l, nil
}

// release returns the connection to the pool with the application's settings.
func (l *loan) release() {
	l.closeStatements()
	if l.busyTimeout != 0 {
		if err := l.setBusyTimeout(l.busyTimeout); err != nil {
			l.broken = true
		}
	}
	if l.broken {
		_ = l.pooled.Raw(func(any) error { return driver.ErrBadConn }) // the pool then closes it
	}
	_ = l.pooled.Close() // fails only if the pool has taken it back already
}

func (l *loan) setBusyTimeout(milliseconds int64) error {
	return l.run(fmt.Sprintf("PRAGMA busy_timeout = %d", milliseconds))
}

// transact calls f in a transaction that begin starts, and rolls back unless f
// commits. It avoids BeginTx, with which some drivers take the write lock even
// for a read.
func (l *loan) transact(begin string, f func() error) error {
	if err := l.run(begin); err != nil {
		return err
	}
	defer l.rollback()
	return f()
}

// rollback ends the transaction, if there is one.
func (l *loan) rollback() {
	err := l.run("ROLLBACK")
	if err != nil && !strings.Contains(err.Error(), "no transaction is active") {
		l.broken = true
	}
}

// checkDurability refuses a connection whose commits a power cut could undo.
// The connection must have read the database: some drivers lower their default
// when they find it in WAL mode.
func checkDurability(c *conn) error {
	if err := checkSynchronous(c); err != nil {
		return err
	}
	var journal string
	if err := c.run("PRAGMA journal_mode", &journal); err != nil {
		return err
	}
	if journal != "wal" {
		return unsafeSetting("journal_mode is "+journal+", want WAL", "_pragma=journal_mode(wal)", "_journal_mode=WAL")
	}
	return nil
}

func checkSynchronous(c *conn) error {
	const full = 2
	var level int64
	if err := c.run("PRAGMA synchronous", &level); err != nil {
		return err
	}
	if level < full {
		return unsafeSetting("synchronous is below FULL, so a power cut could lose messages", "_pragma=synchronous(full)", "_synchronous=FULL")
	}
	return nil
}

// enableFullSync makes the connection flush the drive's cache on macOS, where
// fsync does not (https://sqlite.org/pragma.html#pragma_fullfsync). Not every
// driver has a parameter for that, so it is set instead of checked.
func enableFullSync(c *conn) error {
	if runtime.GOOS != "darwin" && runtime.GOOS != "ios" {
		return nil
	}
	return c.run("PRAGMA fullfsync = ON")
}

func unsafeSetting(problem, parameter, mattnParameter string) error {
	return fmt.Errorf("%s; open the database as file:PATH?%s (with mattn/go-sqlite3: %s): %w", problem, parameter, mattnParameter, queue.ErrUnsafe)
}

// limitWait returns a context that also ends after BusyTimeout.
func (db *database) limitWait(ctx context.Context) (context.Context, context.CancelFunc) {
	if db.options.BusyTimeout < 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, db.options.BusyTimeout, errTimedOut)
}

var errTimedOut = fmt.Errorf("no connection or lock became free within BusyTimeout; end your own transaction or rows before calling the store, or use EnqueueTx: %w", errBusy)

// whyEnded returns the error for a wait that ctx has ended.
func whyEnded(ctx context.Context) error {
	if cause := context.Cause(ctx); cause == errTimedOut || cause == queue.ErrClosed {
		return cause
	}
	return ctx.Err()
}

// whileBusy calls f until it is not refused by another connection's lock, or
// until ctx ends. The pauses stay short, because SQLite does not queue those who
// wait.
func (db *database) whileBusy(ctx context.Context, f func() error) error {
	var since time.Time
	for pause := 200 * time.Microsecond; ctx.Err() == nil; pause = min(2*pause, 8*time.Millisecond) {
		if err := f(); !isBusy(err) {
			return err
		}
		if since.IsZero() {
			since = time.Now()
		}
		if db.options.OnBusy != nil {
			if err := db.options.OnBusy(time.Since(since)); err != nil {
				return err
			}
		}
		time.Sleep(rand.N(pause))
	}
	return whyEnded(ctx)
}
