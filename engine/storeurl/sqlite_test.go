//go:build unix && !holdfast_lite

package storeurl

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"example.com/holdfast/queue"
)

func TestSQLiteFilesArePrivateAndNamedAsGiven(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a b+c?&x#%41;.db")
	if _, err := Open(t.Context(), "sqlite:"+path, nil); !errors.Is(err, queue.ErrNoStore) {
		t.Errorf("Open returned %v, want ErrNoStore", err)
	}
	s, err := Create(t.Context(), "sqlite:"+path, &Options{SQLiteDriver: "sqlite3"})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{path, path + "-wal"} {
		if info, err := os.Stat(name); err != nil || info.Mode() != 0o600 {
			t.Errorf("got %v, %v, want mode 0600", info, err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if files, err := os.ReadDir(filepath.Dir(path)); len(files) != 1 {
		t.Errorf("Close left %v, %v, want only the database", files, err)
	}
}

func TestMissingSQLiteDriver(t *testing.T) {
	dir := t.TempDir()
	_, err := Create(t.Context(), "sqlite:"+dir+"/q.db", &Options{SQLiteDriver: "absent"})
	if field, ok := errors.AsType[*queue.FieldError](err); !ok || field.Field != "SQLiteDriver" {
		t.Errorf("got %v, want an error that names SQLiteDriver", err)
	}
	if files, _ := os.ReadDir(dir); len(files) != 0 {
		t.Errorf("the refused call left %v", files)
	}
}
