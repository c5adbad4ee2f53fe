//go:build unix

// Package drivertest holds the tests that every SQLite driver must pass. Package
// sqlite runs some of them on ncruces/go-sqlite3. The module in
// engine/sqlite/drivers runs all of them on each supported driver.
package drivertest

import (
	"context"
	"database/sql"
	"path/filepath"
	"testing"

	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

// A Driver is a registered driver and the parameters that the guide gives for it.
type Driver struct{ Name, Parameters string }

// The supported drivers. The test must import the one that it uses.
var (
	Modernc = Driver{"sqlite", "_pragma=busy_timeout(10000)&_pragma=synchronous(full)&_txlock=immediate"}
	Ncruces = Driver{"sqlite3", Modernc.Parameters}
	Mattn   = Driver{"sqlite3", "_busy_timeout=10000&_synchronous=FULL&_txlock=immediate"}
)

// Main is the TestMain of a package that uses d.
func (d Driver) Main(m *testing.M) {
	testrun.Main(m, map[string]func([]string) error{"work": d.work, "insert": d.insert})
}

func (d Driver) source(path string) string { return "file:" + path + "?" + d.Parameters }

func (d Driver) open(path string) (*sql.DB, error) { return sql.Open(d.Name, d.source(path)) }

func (d Driver) openDB(t testing.TB, path string) *sql.DB {
	t.Helper()
	db, err := d.open(path)
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	return db
}

// patient keeps a slow machine from failing a test.
var patient = sqlite.Options{BusyTimeout: -1}

func openStore(t testing.TB, db *sql.DB, o sqlite.Options) *sqlite.Store {
	t.Helper()
	s, err := sqlite.OpenOrCreate(context.Background(), db, &o)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

func newPath(t testing.TB) string { return filepath.Join(t.TempDir(), "app.db") }

func message(id string) queue.Message { return queue.Message{ID: id, Payload: []byte(`"` + id + `"`)} }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// errOf drops the result of a call.
func errOf[T any](_ T, err error) error { return err }

func depth(sample, exhaustive int) int {
	if testrun.Exhaustive() {
		return exhaustive
	}
	return sample
}
