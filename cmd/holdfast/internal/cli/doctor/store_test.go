//go:build unix

package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	holdfast "example.com/holdfast/v2"
)

// An existing store is described but not modified.
func TestDoctorWithAnExistingStore(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	s.Must("enqueue", "chat", "2")
	s.Must("claim", "chat", "--lease", "none")
	before := tree(t, s.Dir)
	x := clitest.Decode[doctorResult](t, s.Must("doctor", "--json"))
	if x.Verdict == severityFail || !x.Exists || x.CheckedDir != s.Dir || len(x.Checks) != len(checkNames())+1 {
		t.Errorf("%+v", x)
	}
	if l := x.Store; l == nil || l.ID == "" || l.Pending != 1 || l.Processing != 1 || l.Failed != 0 || !l.Confirmed || l.OnDeadOwner != string(holdfast.Stop) || l.Error != "" {
		t.Errorf("the store: %+v", l)
	}
	if c, _ := x.Check("store"); c.Outcome != outcomePassed {
		t.Errorf("the store check: %+v", c)
	}
	if after := tree(t, s.Dir); after != before {
		t.Errorf("the store changed from\n%s\nto\n%s", before, after)
	}
	if text := s.Must("doctor"); !strings.Contains(text, "1 pending") {
		t.Errorf("%s", text)
	}
}

// tree lists a directory with the content of each file.
func tree(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			fmt.Fprintln(&b, path)
			return err
		}
		text, err := os.ReadFile(path)
		fmt.Fprintf(&b, "%s %q\n", path, text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// An unreadable store is only a warning, because the verdict is about the
// directory.
func TestDoctorWithABrokenStore(t *testing.T) {
	damage := func(name, text string) func(*testing.T, *clitest.Runner) {
		return func(t *testing.T, s *clitest.Runner) {
			writeFile(t, filepath.Join(s.Dir, ".fs-safe-queue-v2", name), text)
		}
	}
	for name, c := range map[string]struct {
		damage   func(*testing.T, *clitest.Runner)
		next     string // without --dir
		readable bool
	}{
		"corrupt":     {damage("state.json", "{}"), "holdfast verify", false},
		"no state":    {func(t *testing.T, s *clitest.Runner) { removeFile(s, ".fs-safe-queue-v2/state.json") }, "holdfast init --resume", false},
		"in a commit": {func(t *testing.T, s *clitest.Runner) { leaveRecord(t, s.Dir) }, "holdfast recover", true},
	} {
		t.Run(name, func(t *testing.T) {
			s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "store")}
			s.Must("init")
			c.damage(t, s)
			next := c.next + " --dir " + s.Dir
			x := clitest.Decode[doctorResult](t, s.Must("doctor", "--json"))
			if x.Verdict != severityWarning || x.Store == nil || (x.Store.Error == "") != c.readable || x.Store.Severity != severityWarning || x.Next != next {
				t.Errorf("%+v, %+v", x.Store, x.Next)
			}
			words := strings.Join(strings.Fields(s.Must("doctor")), " ")
			if !strings.Contains(words, "WARN") || !strings.Contains(words, next) {
				t.Errorf("%s", words)
			}
		})
	}
}

// removeFile removes a file.
func removeFile(s *clitest.Runner, name string) {
	s.T.Helper()
	if err := os.Remove(filepath.Join(s.Dir, name)); err != nil {
		s.T.Fatal(err)
	}
}

// A non-empty directory causes a warning, even if its permissions are unsafe
// too.
func TestDoctorInANonEmptyDirectory(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	writeFile(t, filepath.Join(s.Dir, "notes"), "")
	next := "holdfast init --dir " + s.Dir + "/holdfast"
	if x := clitest.Decode[doctorResult](t, s.Must("doctor", "--json")); x.Verdict != severityWarning || x.FirstEntry != "notes" || x.Store != nil || x.Next != next {
		t.Errorf("%+v", x)
	}
	if text := s.Must("doctor"); !strings.Contains(text, "notes") {
		t.Errorf("%s", text)
	}
	(&clitest.Runner{T: t, Dir: s.Dir + "/holdfast"}).Must("init") // the suggested command works
	if err := os.Chmod(s.Dir, 0o777); err != nil {
		t.Fatal(err)
	}
	if got := s.Run("doctor"); got.Code != clierr.ExitOperator || !strings.HasSuffix(got.Err, "; run: chmod 700 "+s.Dir+"\n") {
		t.Errorf("%+v", got)
	}
}
