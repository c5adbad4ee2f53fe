//go:build unix && !holdfast_lite

package sqlitedriver

import (
	"context"
	"database/sql/driver"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// writing is held, shared, by each connection that may have the write lock.
// Ctrl-Z waits for them: a stopped process would keep that lock.
var writing sync.RWMutex

// DelaySuspend makes SIGTSTP stop the process only between its write
// transactions. It takes effect at the first of them, so a command that writes
// no SQLite database keeps the default behaviour. Only main should call it,
// because it cannot be undone.
func DelaySuspend() {
	beforeWrite = sync.OnceFunc(func() {
		suspend, resume := make(chan os.Signal, 1), make(chan os.Signal, 1)
		signal.Notify(suspend, syscall.SIGTSTP)
		go func() {
			for range suspend {
				writing.Lock()
				signal.Notify(resume, syscall.SIGCONT)
				if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err == nil {
					<-resume
				}
				signal.Stop(resume)
				writing.Unlock()
			}
		}()
	})
}

var beforeWrite = func() {}

// plainConn is what package database/sql uses of the driver's connection.
type plainConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.Validator
}

// conn holds writing from the engine's BeginTx until it is back in the pool, which
// includes a checkpoint after the commit.
type conn struct {
	plainConn
	holds bool
}

func (c *conn) BeginTx(ctx context.Context, o driver.TxOptions) (driver.Tx, error) {
	if !c.holds {
		beforeWrite()
		writing.RLock()
		c.holds = true
	}
	return c.plainConn.BeginTx(ctx, o)
}

// IsValid is called when the connection returns to the pool.
func (c *conn) IsValid() bool {
	c.release()
	return c.plainConn.IsValid()
}

func (c *conn) Close() error {
	defer c.release()
	return c.plainConn.Close()
}

func (c *conn) release() {
	if c.holds {
		c.holds = false
		writing.RUnlock()
	}
}
