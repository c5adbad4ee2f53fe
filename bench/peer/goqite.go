//go:build unix && cgo

package peer

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"

	_ "github.com/mattn/go-sqlite3"
	"maragu.dev/goqite"
)

// sqliteDriver is also the driver of the SQLite engine.
const sqliteDriver = "mattn/go-sqlite3 (cgo)"

// Goqite returns a peer for goqite on SQLite.
func Goqite() Peer {
	return Peer{
		Key: "goqite", Name: "goqite (SQLite)",
		Config: version("maragu.dev/goqite") + " on mattn/go-sqlite3 (cgo) with one connection, WAL, `synchronous=FULL`, " +
			"immediate transactions, cached prepared statements and a 5 s busy timeout.",
		Open: openGoqite,
	}
}

type goqiteQueue struct {
	dir string
	db  *sql.DB
	q   *goqite.Queue
}

// openDB opens the database of goqite or River and reads its settings back.
func openDB(ctx context.Context, dir string) (*sql.DB, error) {
	db, err := sql.Open("sqlite3", "file:"+filepath.Join(dir, "queue.db")+
		"?_journal=WAL&_synchronous=FULL&_timeout=5000&_fk=true&_txlock=immediate&_stmt_cache_size=64")
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	var journal, synchronous string
	err = db.QueryRowContext(ctx, `select * from pragma_journal_mode, pragma_synchronous`).Scan(&journal, &synchronous)
	if err == nil && (journal != "wal" || synchronous != "2") {
		err = fmt.Errorf("journal_mode is %s and synchronous is %s, want wal and 2 (FULL)", journal, synchronous)
	}
	if err != nil {
		db.Close()
		return nil, err
	}
	return db, nil
}

func openGoqite(ctx context.Context, dir string) (Queue, error) {
	db, err := openDB(ctx, dir)
	if err != nil {
		return nil, err
	}
	if err := goqiteTables(ctx, db); err != nil {
		db.Close()
		return nil, err
	}
	return &goqiteQueue{dir, db, newGoqite(db)}, nil
}

func newGoqite(db *sql.DB) *goqite.Queue {
	return goqite.New(goqite.NewOpts{DB: db, Name: queueName, Timeout: lease})
}

func goqiteTables(ctx context.Context, db *sql.DB) error {
	var n int
	err := db.QueryRowContext(ctx, `select count(*) from sqlite_master where name = 'goqite'`).Scan(&n)
	if err != nil || n > 0 {
		return err
	}
	schema, err := goqiteSchema()
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, schema)
	return err
}

// goqiteSchema reads the schema from goqite's build-time source directory,
// because the module does not embed it.
func goqiteSchema() (string, error) {
	source, _ := runtime.FuncForPC(reflect.ValueOf(goqite.New).Pointer()).FileLine(0)
	if !filepath.IsAbs(source) { // built with -trimpath
		cache, err := exec.Command("go", "env", "GOMODCACHE").Output()
		if err != nil {
			return "", fmt.Errorf("finding the module cache: %w", err)
		}
		source = filepath.Join(strings.TrimSpace(string(cache)), source)
	}
	text, err := os.ReadFile(filepath.Join(filepath.Dir(source), "schema_sqlite.sql"))
	if err != nil {
		return "", fmt.Errorf("reading goqite's schema from the module cache: %w", err)
	}
	return string(text), nil
}

func (q *goqiteQueue) inTx(ctx context.Context, f func(tx *sql.Tx) error) error {
	tx, err := q.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if err := f(tx); err != nil {
		tx.Rollback()
		return err
	}
	return tx.Commit()
}

func (q *goqiteQueue) Enqueue(ctx context.Context, payloads ...[]byte) error {
	return q.inTx(ctx, func(tx *sql.Tx) error {
		for _, p := range payloads {
			if err := q.q.SendTx(ctx, tx, goqite.Message{Body: p}); err != nil {
				return err
			}
		}
		return nil
	})
}

func (q *goqiteQueue) Claim(ctx context.Context, n int) ([]Claim, error) {
	return q.AckAndClaim(ctx, nil, n)
}

func (q *goqiteQueue) Ack(ctx context.Context, claims []Claim) error {
	_, err := q.AckAndClaim(ctx, claims, 0)
	return err
}

func (q *goqiteQueue) AckAndClaim(ctx context.Context, claims []Claim, n int) (got []Claim, err error) {
	ids, err := tokens[goqite.ID](claims)
	if err != nil {
		return nil, err
	}
	err = q.inTx(ctx, func(tx *sql.Tx) error {
		for _, id := range ids {
			if err := q.q.DeleteTx(ctx, tx, id); err != nil {
				return err
			}
		}
		for range n {
			m, err := q.q.ReceiveTx(ctx, tx)
			if err != nil {
				return err
			}
			if m == nil {
				return nil
			}
			got = append(got, Claim{Payload: m.Body, token: m.ID})
		}
		return nil
	})
	return got, err
}

func (q *goqiteQueue) Unacked(ctx context.Context) (n int, err error) {
	return n, q.db.QueryRowContext(ctx, `select count(*) from goqite`).Scan(&n)
}

func (q *goqiteQueue) Close() error { return q.db.Close() }
