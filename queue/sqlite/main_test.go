package sqlite

import (
	"context"
	"path/filepath"
	"testing"

	"example.com/holdfast/internal/crashtest/reexec"
)

func TestMain(m *testing.M) { reexec.Main(m, nil) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newPath(t testing.TB) string { return filepath.Join(t.TempDir(), "queue.db") }

// openStore opens or creates a store that is closed when the test ends.
func openStore(t testing.TB, path string, o *Options) *Store {
	t.Helper()
	s, err := OpenOrCreate(t.Context(), path, o)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// newStore returns an empty store that is verified when the test ends.
func newStore(t testing.TB, o *Options) *Store {
	t.Helper()
	s := openStore(t, newPath(t), o)
	t.Cleanup(func() {
		other, err := Open(context.Background(), s.db.path, nil)
		must(t, err)
		defer other.Close()
		must(t, other.Verify(context.Background()))
	})
	return s
}

func (s *Store) parked() int { return int(s.db.watcher.parked.Load()) }
