// Package tables maps the records and indexes of package core to the SQL schema
// in schema.sql. It runs inside a transaction that the caller owns, and imports
// no SQLite driver.
//
// Primary records are rows (rows.go, save.go). Core's index entries are not
// stored: they are read from SQL indexes on those rows (ranges.go, load.go).
package tables

import (
	"cmp"
	_ "embed"
	"fmt"
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Conn runs statements. Arguments and destinations are pointers to string,
// int64, uint64 or bool; a destination may also be a *[]byte.
type Conn interface {
	// Query stores each row in dest and calls next, until that returns false.
	// If next is nil, it reads at most one row. next runs no statements.
	Query(query string, args, dest []any, next func() bool) error

	// Exec returns the number of changed rows.
	Exec(query string, args ...any) (changed int64, err error)
}

// version must change with every change to schema.sql, comments included.
const version = 4

//go:embed schema.sql
var schema string

func statements() []string { return strings.Split(strings.TrimSuffix(schema, ";\n"), ";\n\n") }

// Create creates the tables of an empty store.
func Create(c Conn, id string, now core.Instant) error {
	for _, statement := range statements() {
		if _, err := c.Exec(statement); err != nil {
			return err
		}
	}
	created := core.CreatedRecord(now).Value.(int64)
	_, err := c.Exec("INSERT INTO holdfast_store (id, version, created) VALUES (?, ?, ?)", &id, new(int64(version)), &created)
	return err
}

// Exists reports whether the database holds a store. It returns an error if it
// has a part of one, another version, or other objects under the same names.
func Exists(c Conn) (bool, error) {
	var name, text string
	if err := c.Query("PRAGMA encoding", nil, []any{&text}, nil); err != nil || text != "UTF-8" {
		return false, cmp.Or(err, fmt.Errorf("the database uses %s, a store needs UTF-8: %w", text, queue.ErrVersion))
	}
	found := map[string]string{}
	err := c.Query("SELECT lower(name), sql FROM sqlite_schema WHERE lower(name) GLOB 'holdfast_*'", nil, []any{&name, &text}, func() bool {
		found[name] = text
		return true
	})
	if err != nil || len(found) == 0 {
		return false, err
	}
	for _, statement := range statements() {
		if name := strings.Fields(statement)[2]; found[name] != statement {
			v := int64(version)
			_ = c.Query("SELECT version FROM holdfast_store", nil, []any{&v}, nil) // only for a better message
			return false, cmp.Or(checkVersion(v), fmt.Errorf("%s is missing or was not created by Holdfast; use another database: %w", name, queue.ErrVersion))
		}
	}
	_, err = ReadHeader(c)
	return err == nil, err
}

func checkVersion(v int64) error {
	if v != version {
		return fmt.Errorf("schema version %d, this program reads %d; use the release that wrote it: %w", v, version, queue.ErrVersion)
	}
	return nil
}

// Header is the row of holdfast_store.
type Header struct {
	ID                   string
	Revision, Fence      uint64
	Writers              string
	created, lastPayload int64
	copying              string
}

// ReadHeader reads the header and checks the schema version.
func ReadHeader(c Conn) (h Header, err error) {
	var v, rows int64
	columns := []any{&h.ID, &v, &h.created, &h.Revision, &h.Fence, &h.lastPayload, &h.copying, &h.Writers}
	err = c.Query("SELECT id, version, created, revision, fence, payloads, copying, writers FROM holdfast_store", nil, columns, func() bool {
		rows++
		return true
	})
	if err != nil {
		return h, err
	}
	if rows != 1 {
		return h, corrupt("holdfast_store has %d rows", rows)
	}
	return h, checkVersion(v)
}

func corrupt(format string, args ...any) error {
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), queue.ErrCorrupt)
}
