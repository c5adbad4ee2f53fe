//go:build unix

package faultfs

import (
	"os"
	"testing"

	"example.com/holdfast/internal/crashtest/internal/fscheck"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }

// store creates a disk and opens /store in a new process.
func store(t *testing.T) (*simfs.Disk, *simfs.Process, fsguard.Dir) {
	t.Helper()
	d := simfs.NewDisk()
	d.MkdirAll("/store")
	p := d.Process()
	return d, p, openRoot(t, p)
}

var (
	ok       = fscheck.OK
	openRoot = fscheck.OpenRoot
	wantErr  = fscheck.WantErr
)

func must[T any](v T, err error) func(*testing.T) T { return fscheck.Must(v, err) }
