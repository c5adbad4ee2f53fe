package mount

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// isolatedEnv names the test that runs in a process of its own.
const isolatedEnv = "HOLDFAST_TEST_ALONE"

// Isolate reruns the test in a child process with a private mount namespace. It
// returns true in the child; the parent should return. The kernel releases the
// child's mounts and loop devices however it exits.
func Isolate(t *testing.T) bool {
	t.Helper()
	if os.Getenv(isolatedEnv) == t.Name() {
		return true
	}
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"-test.v", "-test.run=" + partOf(t.Name())}
	flag.Visit(func(f *flag.Flag) { // pass on the package's own flags
		if !strings.HasPrefix(f.Name, "test.") {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	if testing.Short() {
		args = append(args, "-test.short")
	}
	if end, ok := t.Deadline(); ok {
		args = append(args, "-test.timeout="+time.Until(end).String())
	}
	cmd := exec.CommandContext(t.Context(), exe, args...)
	// Let the parent clean up temporary files if the child is killed.
	cmd.Env = append(os.Environ(), isolatedEnv+"="+t.Name(), "TMPDIR="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // Pdeathsig fires when this thread exits
	defer runtime.UnlockOSThread()
	out, err := cmd.CombinedOutput()
	t.Logf("in a mount namespace of its own:\n%s", out)
	if err := ended(t.Name(), string(out), err); err != nil {
		t.Error(err)
	}
	return false
}

// ended returns an error unless the child passed or skipped the named test.
func ended(name, out string, err error) error {
	if err != nil {
		return err
	}
	for line := range strings.Lines(out) {
		for _, how := range []string{"PASS", "SKIP"} {
			if strings.HasPrefix(strings.TrimLeft(line, " "), "--- "+how+": "+name+" (") {
				return nil
			}
		}
	}
	return fmt.Errorf("%s did not finish in the child process", name)
}

// partOf returns a -test.run pattern for name that keeps this run's subtest
// filter.
func partOf(name string) string {
	parts := strings.Split(name, "/")
	pattern := slices.Clone(parts)
	for i, part := range pattern {
		pattern[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	whole := strings.Join(pattern, "/")
	f := flag.Lookup("test.run")
	if f == nil {
		return whole
	}
	var below []string
	for _, asked := range split(f.Value.String(), '|') {
		levels := split(asked, '/')
		switch {
		case !leadTo(levels, parts):
		case len(levels) <= len(parts):
			return whole
		default:
			below = append(below, strings.Join(append(slices.Clone(pattern), levels[len(parts):]...), "/"))
		}
	}
	if len(below) == 0 {
		return whole
	}
	return strings.Join(below, "|")
}

// leadTo reports whether the pattern levels select a test or its subtests.
func leadTo(levels, parts []string) bool {
	for i, part := range parts[:min(len(levels), len(parts))] {
		if matched, err := regexp.MatchString(levels[i], part); err != nil || !matched {
			return false
		}
	}
	return true
}

// split splits pattern at each sep outside brackets, like package testing.
func split(pattern string, sep byte) (parts []string) {
	from := 0
	round := 0
	square := 0
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '\\':
			i++
		case '[':
			square++
		case ']':
			square = max(0, square-1)
		case '(':
			if square == 0 {
				round++
			}
		case ')':
			if square == 0 {
				round--
			}
		case sep:
			if round == 0 && square == 0 {
				parts = append(parts, pattern[from:i])
				from = i + 1
			}
		}
	}
	return append(parts, pattern[from:])
}
