//go:build unix

package doctor

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moby/sys/mountinfo"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// Roles are the subprocess entry points of this test binary.
var Roles = map[string]func(args []string) error{}

var rootMount = &mountinfo.Info{Mountpoint: "/", FSType: "ext4", Source: "/dev/sda1", Options: "rw"}

// on returns a healthy machine with the given filesystem.
func on(fs fsguard.FS) machine {
	return machine{
		FS: fs, UID: uint32(os.Geteuid()), MinFree: 8 << 20,
		Resolve:   func(path string) (string, error) { return path, nil },
		Mounts:    func() ([]*mountinfo.Info, error) { return []*mountinfo.Info{rootMount}, nil },
		Boot:      func() bootInfo { return bootInfo{ID: "b", Clock: true} },
		TestStore: func(context.Context, string) error { return nil },
		After: func(time.Duration) <-chan time.Time {
			over := make(chan time.Time, 1)
			over <- time.Time{}
			return over
		},
	}
}

// simulated is a disk with an empty directory /home on it.
func simulated(t *testing.T) (*simfs.Disk, *simfs.Process) {
	t.Helper()
	disk := simfs.NewDisk()
	p := disk.Process()
	root, err := p.OpenRoot("/")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(root.Mkdir("home"), root.Close()); err != nil {
		t.Fatal(err)
	}
	return disk, p
}

// examineDir calls Examine and fails the test on error.
func examineDir(t *testing.T, m machine, dir string) examReport {
	t.Helper()
	r, err := m.Examine(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, c := range r.Checks {
		if names = append(names, c.Name); c.Description == "" || c.Purpose == "" || c.Outcome == "" || c.Severity == "" {
			t.Errorf("%s is incomplete: %+v", c.Name, c)
		}
	}
	if want := slices.Insert(checkNames(), slices.Index(names, scratchDirectory), scratchDirectory); !slices.Equal(names, want) {
		t.Errorf("the checks are %v, want %v", names, want)
	}
	return r
}

// left lists a directory of a simulated disk.
func left(t *testing.T, p fsguard.FS, dir string) []string {
	t.Helper()
	d, err := p.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	names, err := d.ReadDir()
	if err := errors.Join(err, d.Close()); err != nil {
		t.Fatal(err)
	}
	return names
}

// checksWith returns the names of the checks with a given severity.
func checksWith(r examReport, w checkSeverity) string {
	var names []string
	for _, c := range r.WithSeverity(w) {
		names = append(names, c.Name)
	}
	return strings.Join(names, " ")
}

// realMachine is systemMachine with its timeouts replaced by a hang guard.
func realMachine() machine {
	m := systemMachine()
	m.After = func(time.Duration) <-chan time.Time { return time.After(time.Minute) }
	return m
}
