//go:build unix

package filtered

import (
	"os/exec"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
)

// roles holds the entry points for child processes.
var roles = map[string]func(args []string) error{}

func TestMain(m *testing.M) { testrun.Main(m, roles) }

func child(t *testing.T, role string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := testrun.RoleCommand(t, role, args...)
	cmd.Stderr = nil // let the caller capture it
	// The race detector would sleep for a second at each exit.
	cmd.Env = append(cmd.Env, "GORACE=atexit_sleep_ms=0")
	return cmd
}

// runChild runs a role to its end and fails the test if it did not exit with 0.
func runChild(t *testing.T, role string, args ...string) string {
	t.Helper()
	out, err := child(t, role, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("role %s %q: %v\n%s", role, args, err, out)
	}
	return string(out)
}

var systems = []struct {
	name string
	fsys fsguard.FS
}{{"os", fsguard.OS()}, {"paths", fsguard.Paths()}}

// each runs test against OS and Paths.
func each(t *testing.T, test func(t *testing.T, fsys fsguard.FS)) {
	t.Helper()
	for _, s := range systems {
		t.Run(s.name, func(t *testing.T) { test(t, s.fsys) })
	}
}

// system returns the named implementation.
func system(name string) fsguard.FS {
	for _, s := range systems {
		if s.name == name {
			return s.fsys
		}
	}
	panic("no system " + name)
}

// nameOf is the inverse of system.
func nameOf(fsys fsguard.FS) string {
	for _, s := range systems {
		if s.fsys == fsys {
			return s.name
		}
	}
	panic("an unknown system")
}

// must returns v or ends the test.
func must[T any](v T, err error) func(t *testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// ok ends the test on an error.
func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
