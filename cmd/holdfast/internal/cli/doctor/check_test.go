//go:build unix

package doctor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/doctor/steps"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

func TestPowerTest(t *testing.T) {
	const n = 25
	s := prepared(t, 5, n)
	for _, acknowledged := range []int{n, n - 1, 0} {
		r := checked(s, powerPass, "--acknowledged", fmt.Sprint(acknowledged))
		if *r.Steps != n || *r.Acknowledged != uint64(acknowledged) || *r.Seed != 5 || r.Recovered || len(r.Proven) != 2 || r.Next != "rm -r "+powerDir(s) {
			t.Errorf("%+v", r)
		}
	}
	if r := checked(s, powerConsistent); *r.Steps != n || r.Acknowledged != nil || len(r.Proven) != 1 || !strings.Contains(r.NotProven[0], "--acknowledged") {
		t.Errorf("%+v", r)
	}
	if r := checked(s, powerFail, "--acknowledged", fmt.Sprint(n+1)); *r.Steps != n {
		t.Errorf("%+v", r)
	}
}

// Each kind of damage is a FAIL once a step has been acknowledged.
func TestPowerTestFails(t *testing.T) {
	inStore := func(name string) func(*clitest.Runner) string {
		return func(s *clitest.Runner) string { return filepath.Join(powerRunner(s).Dir, ".fs-safe-queue-v2", name) }
	}
	state, format := inStore("state.json"), inStore("format.json")
	for name, c := range map[string]struct {
		damage func(s *clitest.Runner) error
		reason string
	}{
		"rolled back to an older copy": {func(s *clitest.Runner) error {
			older := prepared(t, 5, 4) // same seed, four steps
			return errors.Join(os.RemoveAll(powerDir(s)), os.CopyFS(powerDir(s), os.DirFS(powerDir(older))), private(powerDir(s)))
		}, "step 4"},
		"everything missing":  {func(s *clitest.Runner) error { return os.RemoveAll(powerDir(s)) }, "--dir"},
		"store missing":       {func(s *clitest.Runner) error { return os.RemoveAll(powerRunner(s).Dir) }, "read"},
		"state missing":       {func(s *clitest.Runner) error { return os.Remove(state(s)) }, "read"},
		"state zeroed":        {func(s *clitest.Runner) error { return os.WriteFile(state(s), make([]byte, 4096), 0o600) }, "read"},
		"format file missing": {func(s *clitest.Runner) error { return os.Remove(format(s)) }, "read"},
		"first step missing":  {func(s *clitest.Runner) error { return clearCursor(powerRunner(s)) }, "first commit"},
		"payload missing":     {func(s *clitest.Runner) error { return removeAPayload(powerRunner(s).Dir) }, "objects/"},
		"extra message": {func(s *clitest.Runner) error {
			powerRunner(s).Must("enqueue", steps.Queue, "1")
			return nil
		}, "step 13"},
	} {
		t.Run(name, func(t *testing.T) {
			s := prepared(t, 5, 12)
			if err := c.damage(s); err != nil {
				t.Fatal(err)
			}
			r := checked(s, powerFail, "--acknowledged", "12")
			if !strings.Contains(strings.Join(r.Reasons, "\n"), c.reason) {
				t.Errorf("%q, want %q", r.Reasons, c.reason)
			}
		})
	}
}

// private restores owner-only permissions on a copied store.
func private(dir string) error {
	return filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() {
			return os.Chmod(path, 0o700)
		}
		return os.Chmod(path, 0o600)
	})
}

func removeAPayload(dir string) error {
	// The newest message is pending, so its object is live.
	objects, err := filepath.Glob(filepath.Join(dir, ".fs-safe-queue-v2", "objects", "*", "payload.json"))
	for _, o := range objects {
		err = errors.Join(err, os.Remove(o))
	}
	return err
}

func clearCursor(s *clitest.Runner) error {
	s.Must("cursor", steps.Queue, "--set", "")
	return nil
}

// A commit interrupted by the power cut is recovered and reported.
func TestPowerTestRecovers(t *testing.T) {
	s := prepared(t, 2, 5)
	leaveRecord(t, powerRunner(s).Dir)
	if r := checked(s, powerPass, "--acknowledged", "5"); !r.Recovered {
		t.Errorf("%+v", r)
	}
}

// An unreadable store is not a FAIL unless a step was acknowledged.
func TestPowerTestRefusals(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	none := s.Refused(clierr.ExitNothing, "nothing", "doctor", "--power-test", "check")
	if l := clitest.Decode[session.ErrorLine](t, none.Err); l.Run != "holdfast doctor --power-test prepare --dir "+s.Dir {
		t.Errorf("%+v", l)
	}
	s = prepared(t, 1, 1)
	twice := s.Refused(clierr.ExitRefused, "refused", "doctor", "--power-test", "prepare")
	if l := clitest.Decode[session.ErrorLine](t, twice.Err); l.Run != "holdfast doctor --power-test check --dir "+s.Dir || !strings.Contains(l.Error, powerDir(s)) {
		t.Errorf("%+v", l)
	}
	state := filepath.Join(powerRunner(s).Dir, ".fs-safe-queue-v2", "state.json")
	afterDamage := func(damage error, exit int, code, wantText, run string) {
		t.Helper()
		if damage != nil {
			t.Fatal(damage)
		}
		if l := clitest.Decode[session.ErrorLine](t, s.Refused(exit, code, "doctor", "--power-test", "check").Err); !strings.Contains(l.Error, wantText) || l.Run != run {
			t.Errorf("%+v, want %q, %q", l, wantText, run)
		}
	}
	const ended = "first step"
	remove := "rm -r " + powerDir(s)
	afterDamage(clearCursor(powerRunner(s)), clierr.ExitNothing, "nothing", ended, remove)
	afterDamage(os.WriteFile(state, []byte("{}"), 0o600), clierr.ExitOperator, "corrupt", "--acknowledged", "")
	afterDamage(os.RemoveAll(powerRunner(s).Dir), clierr.ExitNothing, "nothing", ended, remove)
}

// A missing test is a FAIL only if a step was acknowledged.
func TestPowerTestIsMissing(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	gone := &clitest.Runner{T: t, Dir: filepath.Join(s.Dir, "gone")}
	other := filepath.Join(t.TempDir(), powerName)
	journal := func(dir, rest string) string {
		path := filepath.Join(t.TempDir(), "journal")
		writeFile(t, path, fmt.Sprintf("%v\ndir %q\n%s", powerOrigin{1, anotherBoot}, dir, rest))
		return path
	}
	const oneStep, noSteps = "acknowledged 0\n", ""
	for name, c := range map[string]struct {
		s        *clitest.Runner
		args     []string
		exit     int
		code     string
		wantText string
	}{
		"no flags":                             {s, nil, clierr.ExitNothing, "nothing", s.Dir},
		"no step":                              {s, []string{"--acknowledged", "0"}, clierr.ExitNothing, "nothing", s.Dir},
		"a step":                               {s, []string{"--acknowledged", "1"}, clierr.ExitOperator, "check_failed", "--dir"},
		"no directory":                         {gone, nil, clierr.ExitNothing, "nothing", "--dir"},
		"no directory, a step":                 {gone, []string{"--acknowledged", "1"}, clierr.ExitNothing, "nothing", "--dir"},
		"its journal":                          {s, []string{"--journal", journal(powerDir(s), oneStep)}, clierr.ExitOperator, "check_failed", "lost"},
		"its journal, no step":                 {s, []string{"--journal", journal(powerDir(s), noSteps)}, clierr.ExitNothing, "nothing", s.Dir},
		"another test's journal":               {s, []string{"--journal", journal(other, oneStep)}, clierr.ExitRefused, "refused", "--dir " + filepath.Dir(other)},
		"no directory, its journal":            {gone, []string{"--journal", journal(powerDir(gone), oneStep)}, clierr.ExitOperator, "check_failed", "is not mounted"},
		"no directory, another test's journal": {gone, []string{"--journal", journal(other, oneStep)}, clierr.ExitRefused, "refused", "--dir " + filepath.Dir(other)},
	} {
		t.Run(name, func(t *testing.T) {
			got := c.s.Refused(c.exit, c.code, append([]string{"doctor", "--power-test", "check"}, c.args...)...)
			if !strings.Contains(got.Err, c.wantText) {
				t.Errorf("%q, want %q", got.Err, c.wantText)
			}
			if c.code == "nothing" && got.Out != "" {
				t.Errorf("unexpected verdict: %s", got.Out)
			}
		})
	}
}

// Permission and resource errors are reported as such, not as a FAIL.
func TestPowerTestEnvironmentErrors(t *testing.T) {
	s := prepared(t, 1, 1)
	for _, c := range []struct {
		err  error
		code string
		exit int
	}{
		{syscall.EROFS, "io", clierr.ExitIO},
		{syscall.ENOSPC, "io", clierr.ExitIO},
		{os.ErrPermission, "io", clierr.ExitIO},
		{queue.ErrUnsafe, "unsafe", clierr.ExitOperator},
		{holdfast.ErrFilesystem, "unsupported_filesystem", clierr.ExitRefused},
		{context.Canceled, "cancelled", clierr.ExitIO},
		{syscall.EIO, "check_failed", clierr.ExitOperator}, // unreadable data is lost data
		{holdfast.ErrInterruptedInit, "check_failed", clierr.ExitOperator},
	} {
		e := session.V2Engine()
		e.Open = func(context.Context, string, *holdfast.Options) (session.FileStore, error) {
			return nil, fmt.Errorf("open: %w", c.err)
		}
		s.Engine = &e
		s.Refused(c.exit, c.code, "doctor", "--power-test", "check", "--acknowledged", "1")
	}
}
