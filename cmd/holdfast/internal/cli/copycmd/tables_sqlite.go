//go:build unix && !holdfast_lite

package copycmd

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"net/url"

	"example.com/holdfast/cmd/holdfast/internal/sqlitedriver"
)

// extractTables fills the empty file to with all of the database scratch except
// its store, and checks the result. It leaves scratch unusable.
func extractTables(ctx context.Context, scratch, to string) error {
	// DROP TABLE would read the store's damaged pages. Without an entry in the
	// schema, nothing reads them.
	err := withDatabase(scratch, func(db *sql.DB) error {
		_, err := db.ExecContext(ctx, "DELETE FROM sqlite_schema WHERE lower(tbl_name) GLOB 'holdfast_*'")
		return err
	})
	if err != nil {
		return err
	}
	// Only a new connection reads the schema again.
	err = withDatabase(scratch, func(db *sql.DB) error {
		_, err := db.ExecContext(ctx, "VACUUM INTO ?", to)
		return err
	})
	if err != nil {
		return err
	}
	return withDatabase(to, func(db *sql.DB) error {
		var result string
		if err := db.QueryRowContext(ctx, "PRAGMA integrity_check(1)").Scan(&result); err != nil {
			return err
		}
		if result != "ok" {
			return errors.New("the copy is malformed: " + result)
		}
		return nil
	})
}

func withDatabase(path string, f func(*sql.DB) error) error {
	// With writable_schema, SQLite also reads a file that has lost its end. CHECK
	// constraints may call functions that only the application has.
	const query = "mode=rw&_pragma=writable_schema(on)&_pragma=ignore_check_constraints(on)&_pragma=temp_store(memory)"
	uri := url.URL{Scheme: "file", Path: path, RawQuery: query}
	db, err := sql.Open(sqlitedriver.Name, uri.String())
	if err != nil {
		return err
	}
	return cmp.Or(f(db), db.Close())
}
