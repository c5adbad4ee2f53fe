//go:build unix

package doctorcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/doctor"
	holdfast "example.com/holdfast/v2"
)

// An existing store is described but not modified.
func TestDoctorBesideAStore(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	s.Must("enqueue", "chat", "2")
	s.Must("claim", "chat", "--lease", "none")
	before := tree(t, s.Dir)
	x := clitest.Decode[checkResult](t, s.Must("doctor", "--json"))
	if x.Fit == doctor.No || !x.Exists || x.Place != s.Dir || len(x.Checks) != len(doctor.Names())+1 {
		t.Errorf("%+v", x)
	}
	if l := x.Store; l == nil || l.ID == "" || l.Pending != 1 || l.Processing != 1 || l.Failed != 0 || !l.Confirmed || l.OnDeadOwner != holdfast.Stop || l.Error != "" {
		t.Errorf("the store: %+v", l)
	}
	if c, _ := x.Check("store"); c.Outcome != doctor.Works {
		t.Errorf("the trial: %+v", c)
	}
	if after := tree(t, s.Dir); after != before {
		t.Errorf("it changed\n%s\nto\n%s", before, after)
	}
	if text := s.Must("doctor"); !strings.Contains(text, "\nstore      1 message pending, 1 message processing, 0\n           messages failed; on_dead_owner is stop\n") {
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
	spoil := func(name, text string) func(*testing.T, *clitest.Runner) {
		return func(t *testing.T, s *clitest.Runner) {
			spoilFile(t, filepath.Join(s.Dir, ".fs-safe-queue-v2", name), text)
		}
	}
	for name, c := range map[string]struct {
		spoil func(*testing.T, *clitest.Runner)
		says  string
		next  string // without --dir
		told  bool   // it can be read
	}{
		"corrupt":     {spoil("state.json", "{}"), "cannot be read: ", "holdfast verify", false},
		"no state":    {func(t *testing.T, s *clitest.Runner) { lose(s, ".fs-safe-queue-v2/state.json") }, "cannot be read: ", "holdfast init --resume", false},
		"in a commit": {func(t *testing.T, s *clitest.Runner) { leaveRecord(t, s.Dir) }, "stands inside a commit", "holdfast recover", true},
	} {
		t.Run(name, func(t *testing.T) {
			s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "store")}
			s.Must("init")
			c.spoil(t, s)
			next := c.next + " --dir " + s.Dir
			x := clitest.Decode[checkResult](t, s.Must("doctor", "--json"))
			if x.Fit != doctor.Warnings || x.Store == nil || (x.Store.Error == "") != c.told || x.Store.Severity != doctor.Warning || x.Next != next {
				t.Errorf("%+v, %+v", x.Store, x.Next)
			}
			words := strings.Join(strings.Fields(s.Must("doctor")), " ")
			if !strings.Contains(words, " warning the store that is there ") || !strings.Contains(words, c.says) || !strings.Contains(words, " next "+next+" fit for v2: with warnings") {
				t.Errorf("%s", words)
			}
		})
	}
}

// lose removes a file.
func lose(s *clitest.Runner, name string) {
	s.T.Helper()
	if err := os.Remove(filepath.Join(s.Dir, name)); err != nil {
		s.T.Fatal(err)
	}
}

// A non-empty directory causes a warning, even if its permissions are unsafe
// too.
func TestDoctorInAFullDirectory(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	spoilFile(t, filepath.Join(s.Dir, "notes"), "")
	next := "holdfast init --dir " + s.Dir + "/holdfast"
	if x := clitest.Decode[checkResult](t, s.Must("doctor", "--json")); x.Fit != doctor.Warnings || x.Holds != "notes" || x.Store != nil || x.Next != next {
		t.Errorf("%+v", x)
	}
	if text := s.Must("doctor"); !strings.Contains(text, "\nwarning    init wants an empty directory, and notes is there\n") || !strings.HasSuffix(text, "\nfit for v2: with warnings\n") {
		t.Errorf("%s", text)
	}
	(&clitest.Runner{T: t, Dir: s.Dir + "/holdfast"}).Must("init") // the suggested command works
	if err := os.Chmod(s.Dir, 0o777); err != nil {
		t.Fatal(err)
	}
	if got := s.Run("doctor"); got.Code != clierr.ExitOperator || !strings.Contains(got.Out, "\nstore      none is there\n") || !strings.HasSuffix(got.Err, "; run: chmod 700 "+s.Dir+"\n") {
		t.Errorf("%+v", got)
	}
}
