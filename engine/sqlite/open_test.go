package sqlite

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/queue"
)

// filesBeside returns the content of the files in path's directory, except for
// the shared memory, which readers write to.
func filesBeside(t *testing.T, path string) map[string]string {
	entries, err := os.ReadDir(filepath.Dir(path))
	must(t, err)
	files := map[string]string{}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), "-shm") {
			data, err := os.ReadFile(filepath.Join(filepath.Dir(path), e.Name()))
			must(t, err)
			files[e.Name()] = string(data)
		}
	}
	return files
}

// crashCopy copies a database as the death of all its processes would leave it.
func crashCopy(t *testing.T, path string) string {
	to := newPath(t)
	for name, data := range filesBeside(t, path) { // Android traps the system call of os.CopyFS
		must(t, os.WriteFile(filepath.Join(filepath.Dir(to), name), []byte(data), 0o600))
	}
	return to
}

func TestRefusedFilesAreUnchanged(t *testing.T) {
	for name, c := range map[string]struct {
		text, script string
		store        bool
		mode         openMode
		want         error
		names        string
	}{
		"no store":      {script: "CREATE TABLE users (id)", mode: mustExist, want: queue.ErrNoStore},
		"exists":        {store: true, mode: mustCreate, want: queue.ErrExists},
		"one byte":      {text: "x", mode: mayCreate, want: queue.ErrVersion},
		"text":          {text: strings.Repeat("notes\n", 1000), mode: mayCreate, want: queue.ErrVersion},
		"foreign table": {script: "CREATE TABLE Holdfast_Messages (id)", mode: mayCreate, want: queue.ErrVersion},
		"UTF-16":        {script: "PRAGMA encoding = 'UTF-16'; CREATE TABLE users (id)", mode: mayCreate, want: queue.ErrVersion},
		"missing index": {store: true, script: "DROP INDEX holdfast_by_key", mode: mayCreate, want: queue.ErrCorrupt},
		"before 0.1.0":  {store: true, script: "UPDATE holdfast_store SET version = 4", mode: mayCreate, want: queue.ErrVersion, names: "before Holdfast 0.1.0"},
		"newer":         {store: true, script: "UPDATE holdfast_store SET version = 99", mode: mayCreate, want: queue.ErrVersion, names: "version 99 is from a later release"},
	} {
		t.Run(name, func(t *testing.T) {
			path := newPath(t)
			if c.store {
				must(t, openStore(t, path, nil).Close())
			}
			if c.text != "" {
				must(t, os.WriteFile(path, []byte(c.text), 0o600))
			}
			if c.script != "" {
				execSQL(t, path, c.script)
			}
			before := filesBeside(t, path)
			db := openSQL(t, path)
			_, err := open(t.Context(), db, nil, c.mode)
			wantError(t, err, c.want)
			if !strings.Contains(err.Error(), c.names) {
				t.Errorf("got %q, want it to say %q", err, c.names)
			}
			must(t, db.Close())
			if !maps.Equal(before, filesBeside(t, path)) {
				t.Error("the files have changed")
			}
		})
	}
}

func TestInvalidArguments(t *testing.T) {
	for _, o := range []Options{{MaxPayloadBytes: 65 << 20}, {MaxPayloadDepth: -1}, {PollInterval: -1}} {
		wantError(t, errOf(Create(t.Context(), openSQL(t, newPath(t)), &o)), queue.ErrInvalid)
	}
	wantError(t, errOf(Create(t.Context(), nil, nil)), queue.ErrInvalid)
	wantError(t, errOf(Create(t.Context(), openSQL(t, "name", "mode=memory"), nil)), queue.ErrInvalid)
}

func TestConcurrentFirstOpens(t *testing.T) {
	for mode, want := range map[openMode]uint64{mustCreate: 1, mayCreate: 8} {
		path := newPath(t)
		var results []<-chan error
		for range 8 {
			db := openSQL(t, path)
			results = append(results, background(func() error {
				s, err := open(t.Context(), db, &Options{BusyTimeout: -1}, mode)
				if err != nil {
					return err
				}
				return errors.Join(s.add(""), s.Close())
			}))
		}
		for _, done := range results {
			if err := <-done; !errors.Is(err, queue.ErrExists) {
				must(t, err)
			}
		}
		status, err := openStore(t, path, nil).Status(t.Context(), queue.StatusOptions{})
		if must(t, err); status.Queues["q"].Pending != want {
			t.Errorf("got %+v, want %d pending", status, want)
		}
	}
}

func TestChangedWhileOpen(t *testing.T) {
	s := openStore(t, newPath(t), nil)
	must(t, s.add("a"))
	execSQL(t, s.db.path, "UPDATE holdfast_store SET id = 'other'")
	wantError(t, s.add("b"), queue.ErrReplaced)
	execSQL(t, s.db.path, "UPDATE holdfast_store SET version = 99")
	wantError(t, s.add("b"), queue.ErrVersion)
	must(t, os.Remove(s.db.path))
	wantError(t, s.add("b"), queue.ErrReplaced)
}

func TestBackupOpens(t *testing.T) {
	s, backup := newStore(t, nil), newPath(t)
	must(t, s.add("a"))
	must(t, errOf(openSQL(t, s.db.path).Exec("VACUUM INTO ?", backup)))
	restored := openStore(t, backup, nil)
	must(t, restored.add("b"))
	wantIDs(t, restored, "a", "b")
	must(t, restored.Verify(t.Context()))
}
