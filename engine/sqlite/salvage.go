package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"strings"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
)

// salvageSource implements salvage.Source with a tables.Salvager. It holds no
// transaction open: Unchanged proves that all reads saw one revision.
type salvageSource struct {
	pool     *sql.DB // nil unless Close closes it
	loan     *loan
	conn     salvageConn
	path     string
	salvager *tables.Salvager
}

// salvageConn goes on after an error, which is safe because it only reads.
type salvageConn struct{ *conn }

func (c salvageConn) Query(query string, args, dest []any, next func() bool) error {
	c.failed = nil
	err := c.conn.Query(query, args, dest, next)
	if err != nil && strings.Contains(err.Error(), "no such column") { // the table's definition is damaged
		err = fmt.Errorf("%w: %w", err, queue.ErrCorrupt)
	}
	return cmp.Or(c.interrupt.Err(), err)
}

// OpenDamaged opens the store in db as the source of transfer.Salvage, even if [Open]
// refuses it as corrupt. It reads the tables and changes nothing. Open db with
// mode=ro, or SQLite moves the log into the database file when db is closed. Of the
// options only CloseDB applies. The caller must close the result.
//
// Errors include queue.ErrNoStore, queue.ErrVersion, and queue.ErrCorrupt if not
// even the list of tables is readable.
func OpenDamaged(ctx context.Context, db *sql.DB, o *Options) (queue.DamagedStore, error) {
	if db == nil {
		return nil, &queue.FieldError{Field: "db", Reason: "is nil", Err: queue.ErrInvalid}
	}
	pooled, err := db.Conn(ctx)
	if err != nil {
		return nil, fromDriver(err)
	}
	// The connection's settings change, so it must not return to the pool.
	l := &loan{conn: newConn(pooled), pooled: pooled, broken: true}
	s := &salvageSource{loan: l, conn: salvageConn{l.conn}}
	if err := s.start(ctx); err != nil {
		l.release()
		return nil, err
	}
	if o != nil && o.CloseDB {
		s.pool = db
	}
	return s, nil
}

func (s *salvageSource) start(ctx context.Context) (err error) {
	s.conn.interrupt = ctx
	// With writable_schema, SQLite also reads a file that has lost its end.
	if err := s.conn.run("PRAGMA query_only = ON; PRAGMA writable_schema = ON; PRAGMA cell_size_check = ON"); err != nil {
		return err
	}
	s.salvager, err = tables.Current().NewSalvager(s.conn)
	if err != nil {
		return err
	}
	s.path, err = mainFile(s.conn.conn)
	return err
}

func (s *salvageSource) StoreID(ctx context.Context) (string, error) {
	s.conn.interrupt = ctx
	header, err := s.salvager.Header()
	return header.ID, err
}

func (s *salvageSource) Read(ctx context.Context) (*salvage.Remains, error) {
	s.conn.interrupt = ctx
	remains, err := s.salvager.Read()
	if err != nil {
		return nil, err
	}
	remains.Path = s.path
	return remains, nil
}

func (s *salvageSource) Payload(ctx context.Context, p *core.Payload) ([]byte, error) {
	s.conn.interrupt = ctx
	return s.salvager.Payload(p)
}

func (s *salvageSource) Leftovers(ctx context.Context, used []*core.Payload, found func(salvage.Lost) error) error {
	s.conn.interrupt = ctx
	return s.salvager.Leftovers(used, found)
}

func (s *salvageSource) Unchanged(ctx context.Context) error {
	s.conn.interrupt = ctx
	return s.salvager.Unchanged()
}

func (s *salvageSource) Close() error {
	s.loan.release()
	if s.pool == nil {
		return nil
	}
	return s.pool.Close()
}
