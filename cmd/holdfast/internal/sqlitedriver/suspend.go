//go:build unix && !holdfast_lite

package sqlitedriver

import (
	"context"
	"database/sql/driver"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
)

// writing is held, shared, by each connection that may have the write lock.
// Ctrl-Z waits for them: a stopped process would keep that lock.
var writing sync.RWMutex

// DelaySuspend makes SIGTSTP, SIGTTIN and SIGTTOU stop the process only between
// its write transactions. It takes effect at the first connection, so a command
// that opens no SQLite database keeps the default behaviour. Only main should call
// it, because it cannot be undone.
func DelaySuspend() {
	beforeWrite = sync.OnceFunc(func() {
		suspend := notifySuspend()
		go func() {
			for {
				<-suspend
				writing.Lock()
				// A terminal repeats SIGTTIN and SIGTTOU until the process stops.
				// Those must not stop it again once it continues.
				signal.Stop(suspend)
				stopUntilContinued()
				suspend = notifySuspend()
				writing.Unlock()
			}
		}()
	})
}

func notifySuspend() chan os.Signal {
	suspend := make(chan os.Signal, 1)
	signal.Notify(suspend, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU)
	return suspend
}

func stopUntilContinued() {
	resume := make(chan os.Signal, 1)
	signal.Notify(resume, syscall.SIGCONT)
	defer signal.Stop(resume)
	if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err == nil {
		<-resume
	}
}

var beforeWrite = func() {}

func startWriting() {
	beforeWrite()
	writing.RLock()
}

// plainConn is what package database/sql uses of the driver's connection.
type plainConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.Validator
}

// conn holds writing from the first statement that may take the write lock until it
// is back in the pool, which includes a checkpoint after the commit. A read does not
// hold it, because a read may wait for the terminal.
type conn struct {
	plainConn
	holds bool
}

// BeginTx is what the engine uses for writes only.
func (c *conn) BeginTx(ctx context.Context, o driver.TxOptions) (driver.Tx, error) {
	c.hold()
	return c.plainConn.BeginTx(ctx, o)
}

func (c *conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	if takesWriteLock(query) {
		c.hold()
	}
	return c.plainConn.ExecContext(ctx, query, args)
}

func (c *conn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	if takesWriteLock(query) {
		c.hold()
	}
	return c.plainConn.PrepareContext(ctx, query)
}

// takesWriteLock recognizes how the engine takes the lock without BeginTx.
func takesWriteLock(query string) bool {
	return query == "BEGIN IMMEDIATE" || strings.HasSuffix(query, "journal_mode = WAL") || strings.HasSuffix(query, "wal_checkpoint(TRUNCATE)")
}

// IsValid is called when the connection returns to the pool.
func (c *conn) IsValid() bool {
	c.release()
	return c.plainConn.IsValid()
}

// Close locks the database for a checkpoint if this is its last connection.
func (c *conn) Close() error {
	c.hold()
	defer c.release()
	return c.plainConn.Close()
}

func (c *conn) hold() {
	if !c.holds {
		startWriting()
		c.holds = true
	}
}

func (c *conn) release() {
	if c.holds {
		c.holds = false
		writing.RUnlock()
	}
}
