// Package tables maps the records and indexes of package core to the SQL schema
// that the scripts in migrations/ build. It runs inside a transaction that the
// caller owns, and imports no SQLite driver.
//
// Primary records are rows (rows.go, save.go). Core's index entries are not
// stored: they are read from SQL indexes on those rows (ranges.go, load.go).
// A transaction's writes are buffered until it is saved (cache.go,
// overlay.go).
package tables
