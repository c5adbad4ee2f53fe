package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3/driver"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newPath(t testing.TB) string { return filepath.Join(t.TempDir(), "queue.db") }

// dsn names a database with the settings that the documentation asks for.
func dsn(path string, parameters ...string) string {
	query := append([]string{"_pragma=synchronous(full)", "_txlock=deferred"}, parameters...)
	return (&url.URL{Scheme: "file", Path: path, RawQuery: strings.Join(query, "&")}).String()
}

// openSQL opens a database as an application would.
func openSQL(t testing.TB, path string, parameters ...string) *sql.DB {
	db, err := driver.Open(dsn(path, parameters...))
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

// openStore opens or creates a store on a pool of its own.
func openStore(t testing.TB, path string, o *Options) *Store {
	t.Helper()
	options := *cmp.Or(o, &Options{})
	options.CloseDB = true
	return openOn(t, openSQL(t, path), &options)
}

// openOn opens or creates a store that is closed when the test ends.
func openOn(t testing.TB, db *sql.DB, o *Options) *Store {
	t.Helper()
	options := *cmp.Or(o, &Options{})
	options.BusyTimeout = cmp.Or(options.BusyTimeout, -1) // the machine may be slow
	s, err := OpenOrCreate(context.Background(), db, &options)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// newStore returns an empty store that is verified when the test ends.
func newStore(t testing.TB, o *Options) *Store {
	t.Helper()
	s := openStore(t, newPath(t), o)
	t.Cleanup(func() { must(t, openStore(t, s.db.path, nil).Verify(context.Background())) })
	return s
}

func (s *Store) parked() int { return int(s.db.watcher.parked.Load()) }

func depth(sample, exhaustive int) int {
	if testrun.Exhaustive() {
		return exhaustive
	}
	return sample
}

func wantError(t testing.TB, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got error %v, want %v", got, want)
	}
}

// errOf drops the result of a call.
func errOf[T any](_ T, err error) error { return err }

func message(id string) queue.Message { return queue.Message{ID: id, Payload: []byte(`"` + id + `"`)} }

func (s *Store) add(id string) error { return errOf(s.Enqueue(context.Background(), "q", message(id))) }

func wantIDs(t *testing.T, s *Store, want ...string) {
	t.Helper()
	page, err := s.List(t.Context(), "q", queue.ListOptions{State: queue.Live})
	must(t, err)
	if !slices.EqualFunc(page.Entries, want, func(e queue.Entry, id string) bool { return e.ID == id }) {
		t.Fatalf("got messages %+v, want %q", page.Entries, want)
	}
}

func execSQL(t *testing.T, path, script string) {
	t.Helper()
	db := openSQL(t, path)
	must(t, errOf(db.Exec(script)))
	must(t, db.Close())
}

func begin(t *testing.T, path string) *sql.Tx {
	tx, err := openSQL(t, path).Begin()
	must(t, err)
	t.Cleanup(func() { tx.Rollback() })
	return tx
}

func background(f func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	return done
}
