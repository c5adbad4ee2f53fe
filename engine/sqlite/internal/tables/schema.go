package tables

import (
	"cmp"
	"fmt"
	"strings"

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

	// Script runs any number of statements that have no parameters.
	Script(text string) error
}

// StoredVersion returns the version of the database's schema, or 0 if it holds no
// store. It returns an error if the database cannot hold one, or has other
// objects under Holdfast's names.
func StoredVersion(c Conn) (version int64, err error) {
	var encoding string
	if err := c.Query("PRAGMA encoding", nil, []any{&encoding}, nil); err != nil || encoding != "UTF-8" {
		return 0, cmp.Or(err, fmt.Errorf("the database uses %s, a store needs UTF-8: %w", encoding, queue.ErrVersion))
	}
	found, err := objectNames(c)
	if err != nil || len(found) == 0 {
		return 0, err
	}
	var hasVersion bool
	err = c.Query("SELECT count(*) FROM pragma_table_info('holdfast_store') WHERE name = 'version'", nil, []any{&hasVersion}, nil)
	if err != nil {
		return 0, err
	}
	if !hasVersion && found["holdfast_payloads"] {
		return 0, corrupt("holdfast_store is missing or has no version")
	}
	if !hasVersion {
		return 0, fmt.Errorf("the database has holdfast_ tables, but no schema version in holdfast_store; use another database: %w", queue.ErrVersion)
	}
	if err := c.Query("SELECT version FROM holdfast_store", nil, []any{&version}, nil); err != nil {
		return 0, err
	}
	if version <= 0 {
		return 0, corrupt("holdfast_store has no row with a version")
	}
	return version, nil
}

// objectNames returns the names of the tables, indexes and views that start with
// holdfast_.
func objectNames(c Conn) (map[string]bool, error) {
	var name string
	found := map[string]bool{}
	err := c.Query("SELECT lower(name) FROM sqlite_schema WHERE lower(name) GLOB 'holdfast_*'", nil, []any{&name}, func() bool {
		found[name] = true
		return true
	})
	return found, err
}

// CheckObjects returns queue.ErrCorrupt if a table or index that this package
// reads is missing. It ignores how they were spelled when they were created.
func CheckObjects(c Conn) error {
	found, err := objectNames(c)
	if err != nil {
		return err
	}
	needed := []string{"holdfast_payloads"}
	for _, r := range ranges {
		needed = append(needed, strings.Fields(r.load)...)
	}
	for _, name := range needed {
		if strings.HasPrefix(name, "holdfast_") && !found[name] {
			return corrupt("%s is missing from the database", name)
		}
	}
	return nil
}

// Header is the row of holdfast_store.
type Header struct {
	ID                   string
	Version              int64
	Revision, Fence      uint64
	Writers              string
	created, lastPayload int64
	copying              string
}

// ReadHeader reads the header. The caller must check its Version before it uses
// any other table. No migration removes one of these columns, so that a program
// can always find out that another has upgraded the store.
func ReadHeader(c Conn) (h Header, err error) {
	var rows int64
	columns := []any{&h.ID, &h.Version, &h.created, &h.Revision, &h.Fence, &h.lastPayload, &h.copying, &h.Writers}
	err = c.Query("SELECT id, version, created, revision, fence, payloads, copying, writers FROM holdfast_store", nil, columns, func() bool {
		rows++
		return true
	})
	if err == nil && rows != 1 {
		return h, corrupt("holdfast_store has %d rows", rows)
	}
	return h, err
}

func corrupt(format string, args ...any) error {
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), queue.ErrCorrupt)
}
