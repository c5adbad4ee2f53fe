//go:build unix

package faultfs

import (
	"errors"
	"os"
	"testing"

	"example.com/holdfast/internal/crashtest/leak"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

func TestMain(m *testing.M) { os.Exit(leak.Main(m)) }

// store creates a disk and opens /store in a new process.
func store(t *testing.T) (*simfs.Disk, *simfs.Process, fsguard.Dir) {
	t.Helper()
	d := simfs.NewDisk()
	d.MkdirAll("/store")
	p := d.Process()
	return d, p, openRoot(t, p)
}

func openRoot(t *testing.T, p fsguard.FS) fsguard.Dir {
	t.Helper()
	dir, err := p.OpenRoot("/store")
	ok(t, err)
	return dir
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// must unwraps a result or fails the test: must(dir.Create("a"))(t).
func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		ok(t, err)
		return v
	}
}

func wantErr(t *testing.T, got error, op fsguard.Op, want error) {
	t.Helper()
	var e *fsguard.Error
	if !errors.As(got, &e) || e.Op != op || !errors.Is(got, want) {
		t.Errorf("got %v, want %s: %v", got, op, want)
	}
}
