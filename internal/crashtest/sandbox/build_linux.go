package sandbox

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// A Launcher builds binaries and runs them under the confine command.
type Launcher struct{ goTool, path string }

// NewLauncher builds confine. It skips the test in a quick run, and
// under the race detector, which would not affect the built binaries.
func NewLauncher(t *testing.T) *Launcher {
	t.Helper()
	testrun.NeedFull(t, "rebuilds this package")
	if testrun.RaceDetector() {
		t.Skip("rebuilds this package: runs without the race detector")
	}
	Need(t)
	goTool, err := exec.LookPath("go")
	if err != nil {
		testrun.Skip(t, "needs the go command to build without cgo")
	}
	l := &Launcher{goTool: goTool}
	l.path = l.Build(t, "example.com/holdfast/internal/crashtest/sandbox/confine")
	return l
}

// Build builds a command without cgo and returns its path.
func (l *Launcher) Build(t *testing.T, pkg string) string {
	t.Helper()
	return l.build(t, pkg, "build")
}

func (l *Launcher) build(t *testing.T, pkg string, args ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "binary")
	cmd := exec.CommandContext(t.Context(), l.goTool, append(args, "-o", path, "-ldflags=-s -w", pkg)...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go %q of %s: %v\n%s", args, pkg, err, out)
	}
	return path
}

// BuildTests builds the tests of the package in dir and returns the binary's
// path.
func (l *Launcher) BuildTests(t *testing.T, dir string) string {
	t.Helper()
	return l.build(t, dir, "test", "-c", "-vet=off")
}

// Command returns a command that runs path under a filter. It unsets the
// variables of package testrun and points TMPDIR at a directory that t cleans
// up.
func (l *Launcher) Command(t *testing.T, how Confinement, path string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), l.path, append([]string{string(how), path}, args...)...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return name == "HOLDFAST_REQUIRE_ALL" || name == "HOLDFAST_FULL" || name == "HOLDFAST_EXHAUSTIVE"
	})
	cmd.Env = append(cmd.Env, "TMPDIR="+t.TempDir())
	if how != WithoutLinks {
		cmd.Env = append(cmd.Env, "ANDROID_ROOT=/system") // always set on Android
	}
	return cmd
}
