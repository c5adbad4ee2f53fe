package scripttest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/crashtest/testrun"
)

// A shell runs command lines as an operator would paste them.
type shell struct {
	t     *testing.T
	dir   string
	bin   string              // has holdfast
	store string              // the value of HOLDFAST_STORE
	user  *syscall.Credential // nil: the test's own
}

// newShell returns a shell in a new directory that every user can enter.
func newShell(t *testing.T, store string) *shell {
	testrun.StartsProcess(t)
	dir, err := os.MkdirTemp("", "holdfast-advice-")
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	check(t, os.Chmod(dir, 0o755))
	// Another user may be unable to reach the test binary by its path.
	check(t, os.Symlink("/proc/self/fd/3", filepath.Join(dir, "holdfast")))
	return &shell{t: t, dir: dir, bin: dir, store: store}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run runs script, checks its exit code and returns all its output.
func (s *shell) run(code int, script string) string {
	s.t.Helper()
	self, err := os.Open("/proc/self/exe")
	check(s.t, err)
	defer self.Close()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = s.dir
	cmd.ExtraFiles = []*os.File{self}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.user}
	cmd.Env = append(os.Environ(), clitest.AsCommand+"=1", "GORACE=atexit_sleep_ms=0", "PATH="+s.bin+":"+os.Getenv("PATH"), "HOLDFAST_STORE="+s.store)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		s.t.Fatalf("%s\ngot %v, want exit code %d:\n%s", script, err, code, out)
	}
	return string(out)
}

// find returns the last group of pattern's first match in text.
func (s *shell) find(text, pattern string) string {
	s.t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if m == nil {
		s.t.Fatalf("no match for %s in:\n%s", pattern, text)
	}
	return m[len(m)-1]
}

// suggested returns the command that text suggests.
func (s *shell) suggested(text string) string {
	s.t.Helper()
	return s.find(text, `(?m)run: (.*)$`)
}

// works checks that a message passes through the store. flags are for each command.
func (s *shell) works(flags string) {
	s.t.Helper()
	s.run(0, strings.ReplaceAll(`
		holdfast enqueue probe 1 FLAGS
		holdfast ack FLAGS "$(holdfast claim probe FLAGS | sed -n 's/^ *receipt *//p')"
		holdfast verify FLAGS`, "FLAGS", flags))
}
