package sqlite

import (
	"context"
	"database/sql"
	"fmt"
)

// session is a *sql.Conn or a *sql.Tx.
type session interface {
	PrepareContext(ctx context.Context, query string) (*sql.Stmt, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// conn runs statements for the duration of one call. It implements tables.Conn.
// One goroutine uses it at a time.
type conn struct {
	session session

	// interrupt ends running statements. It is only set for reads, because SQLite
	// answers an interrupted write by rolling back the whole transaction.
	interrupt context.Context

	prepare    func(query string) (*sql.Stmt, error)
	statements map[string]*sql.Stmt

	// failed is the first error of Query or Exec. SQLite may have rolled back
	// then, and would commit each later statement by itself.
	failed error
}

func newConn(s session) *conn {
	c := &conn{session: s, interrupt: context.Background(), statements: map[string]*sql.Stmt{}}
	c.prepare = func(query string) (*sql.Stmt, error) { return s.PrepareContext(c.interrupt, query) }
	return c
}

func (c *conn) Query(query string, args, dest []any, next func() bool) error {
	return c.withStatement(query, func(s *sql.Stmt) error {
		rows, err := s.QueryContext(c.interrupt, dereference(args)...)
		if err != nil {
			return err
		}
		return scan(rows, dest, next)
	})
}

func (c *conn) Exec(query string, args ...any) (changed int64, err error) {
	err = c.withStatement(query, func(s *sql.Stmt) error {
		result, err := s.ExecContext(c.interrupt, dereference(args)...)
		if err != nil {
			return err
		}
		changed, err = result.RowsAffected()
		return err
	})
	return changed, err
}

func (c *conn) Script(text string) error {
	if c.failed == nil {
		c.failed = c.run(text)
	}
	return c.failed
}

func (c *conn) withStatement(query string, f func(*sql.Stmt) error) error {
	if c.failed != nil {
		return c.failed
	}
	s := c.statements[query]
	if s == nil {
		var err error
		s, err = c.prepare(query)
		if err != nil {
			c.failed = fromDriver(err)
			return c.failed
		}
		c.statements[query] = s
	}
	c.failed = fromDriver(f(s))
	return c.failed
}

// run runs a PRAGMA or a transaction statement, and stores its first row in
// dest. It keeps no prepared statement: SQLite evaluates most pragmas while it
// prepares them.
func (c *conn) run(query string, dest ...any) error {
	if len(dest) == 0 {
		_, err := c.session.ExecContext(context.Background(), query)
		return fromDriver(err)
	}
	rows, err := c.session.QueryContext(context.Background(), query)
	if err != nil {
		return fromDriver(err)
	}
	return fromDriver(scan(rows, dest, nil))
}

func (c *conn) closeStatements() {
	for _, s := range c.statements {
		_ = s.Close() // it only repeats the error of the last run
	}
	clear(c.statements)
}

// dereference converts the arguments of tables.Conn to driver values.
func dereference(args []any) []any {
	values := make([]any, len(args))
	for i, arg := range args {
		switch arg := arg.(type) {
		case *string:
			values[i] = *arg
		case *int64:
			values[i] = *arg
		case *uint64:
			values[i] = int64(*arg)
		case *bool:
			values[i] = *arg
		default:
			panic(fmt.Sprintf("unsupported argument type %T", arg))
		}
	}
	return values
}

// scan reads rows as tables.Conn.Query describes, and closes them.
func scan(rows *sql.Rows, dest []any, next func() bool) error {
	defer rows.Close()
	targets := make([]any, len(dest))
	for i, d := range dest {
		switch d := d.(type) {
		case *int64:
			targets[i] = (*signedColumn)(d)
		case *uint64:
			targets[i] = (*unsignedColumn)(d)
		default:
			targets[i] = d
		}
	}
	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return err
		}
		if next == nil || !next() {
			return rows.Close()
		}
	}
	return rows.Err()
}

// signedColumn scans an integer without the reflection that database/sql uses.
type signedColumn int64

func (c *signedColumn) Scan(value any) error {
	n, ok := value.(int64)
	if !ok {
		return fmt.Errorf("got %T, want an integer", value)
	}
	*c = signedColumn(n)
	return nil
}

// unsignedColumn reverses the conversion in dereference.
type unsignedColumn uint64

func (c *unsignedColumn) Scan(value any) error {
	var n signedColumn
	err := n.Scan(value)
	*c = unsignedColumn(n)
	return err
}
