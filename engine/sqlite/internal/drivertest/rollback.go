//go:build unix

package drivertest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"testing"

	"example.com/holdfast/queue"
)

// wantRolledBack checks that EnqueueTx has refused and ended tx, and that no part
// of a message is in db.
func wantRolledBack(t *testing.T, db *sql.DB, tx *sql.Tx, got error) {
	t.Helper()
	if field, ok := errors.AsType[*queue.FieldError](got); !ok || field.Field != "tx" {
		t.Fatalf("got error %v, want one that names tx", got)
	}
	wantError(t, tx.Commit(), sql.ErrTxDone)
	for _, table := range []string{"payloads", "messages", "queues", "store WHERE payloads > 0"} {
		var rows int
		must(t, db.QueryRow("SELECT count(*) FROM holdfast_"+table).Scan(&rows))
		if rows != 0 {
			t.Fatalf("holdfast_%s has %d rows", table, rows)
		}
	}
}

func (d Driver) testRolledBackBefore(t *testing.T) {
	ctx := t.Context()
	db := d.openDB(t, newPath(t))
	db.SetMaxOpenConns(1)
	s := openStore(t, db, patient)
	must(t, errOf(db.Exec(createOrders)))
	tx, err := db.Begin()
	must(t, err)
	defer tx.Rollback()
	if _, err := tx.Exec("INSERT OR ROLLBACK INTO orders VALUES ('a'), ('a')"); err == nil {
		t.Fatal("the conflict was accepted")
	}
	wantRolledBack(t, db, tx, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: message("a")})))
	must(t, placeOrder(ctx, db, s, "a"))
}

// Another goroutine's statement rolls the transaction back before statement k of
// EnqueueTx, for each k.
func (d Driver) testRolledBackDuring(t *testing.T) {
	ctx := t.Context()
	path := newPath(t)
	db := d.openDB(t, path)
	s := openStore(t, db, patient)
	plain, err := db.Driver().Open(d.source(path))
	must(t, err)
	conn := &rollbackConn{Conn: plain}
	faulty := sql.OpenDB(conn)
	defer faulty.Close()
	for k := 1; ; k++ {
		tx, err := faulty.Begin()
		must(t, err)
		defer tx.Rollback()
		conn.countdown = k
		_, err = s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: message("a")})
		if conn.countdown > 0 {
			must(t, err)
			must(t, tx.Commit())
			break
		}
		wantRolledBack(t, db, tx, err)
	}
	must(t, s.Verify(ctx))
}

// A rollbackConn rolls back when it has counted its statements down to zero. It is
// its own connector.
type rollbackConn struct {
	driver.Conn
	countdown int
}

func (c *rollbackConn) Connect(context.Context) (driver.Conn, error) { return c, nil }

func (c *rollbackConn) Driver() driver.Driver { return nil }

func (c *rollbackConn) Prepare(query string) (driver.Stmt, error) {
	c.countdown--
	if c.countdown == 0 {
		if _, err := c.Conn.(driver.ExecerContext).ExecContext(context.Background(), "ROLLBACK", nil); err != nil {
			return nil, err
		}
	}
	return c.Conn.Prepare(query)
}
