//go:build unix

package doctor

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/doctor/steps"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
)

// A fakeTypeFS wraps the real filesystem and reports chosen filesystem types.
type fakeTypeFS struct {
	fsguard.FS
	kinds map[string]string // type by directory; the default is ext4
}

func (p fakeTypeFS) OpenRoot(path string) (fsguard.Dir, error) {
	d, err := p.FS.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	return fakeTypeDir{d, p, path}, nil
}

func (p fakeTypeFS) Stat(path string) (fsguard.Info, error) {
	info, err := p.FS.Stat(path)
	return p.withDevice(path, info), err
}

// withDevice assigns a device number per filesystem type.
func (p fakeTypeFS) withDevice(path string, info fsguard.Info) fsguard.Info {
	info.Dev = uint64(len(p.kinds[path]))
	return info
}

type fakeTypeDir struct {
	fsguard.Dir
	p    fakeTypeFS
	path string
}

func (d fakeTypeDir) Info() (fsguard.Info, error) {
	info, err := d.Dir.Info()
	return d.p.withDevice(d.path, info), err
}

func (d fakeTypeDir) Space() (fsguard.Space, error) {
	space, err := d.Dir.Space()
	space.Type = cmp.Or(d.p.kinds[d.path], "ext4")
	return space, err
}

// onDisk reports ext4 even if the temporary directory is on tmpfs.
var onDisk = fakeTypeFS{FS: fsguard.OS()}

// prepareOn runs prepare on fsys.
func prepareOn(ctx context.Context, s *clitest.Runner, fsys fsguard.FS, f doctorFlags, asJSON bool) clitest.Result {
	s.T.Helper()
	var out, errs bytes.Buffer
	sess := session.New(strings.NewReader(""), &out, &errs)
	sess.Dir, sess.Command, sess.JSON = s.Dir, "holdfast doctor", asJSON
	if s.Engine != nil {
		sess.Engine = *s.Engine
	}
	if err := powerPrepare(ctx, sess, fsys, f); err != nil {
		sess.Report(err)
	}
	if err := sess.Flush(); err != nil {
		s.T.Fatal(err)
	}
	return clitest.Result{Code: sess.ExitCode, Out: out.String(), Err: errs.String()}
}

// refusedOn checks that prepare fails without output or leftover files.
func refusedOn(s *clitest.Runner, fsys fsguard.FS, f doctorFlags, exit int, code string) session.ErrorLine {
	s.T.Helper()
	got := prepareOn(s.T.Context(), s, fsys, f, true)
	l := clitest.Decode[session.ErrorLine](s.T, got.Err)
	if got.Code != exit || l.Code != code || got.Out != "" {
		s.T.Errorf("%+v, want exit %d, %s", got, exit, code)
	}
	if _, err := os.Lstat(powerDir(s)); !errors.Is(err, os.ErrNotExist) {
		s.T.Errorf("%s: left behind: %v", code, err)
	}
	return l
}

// anotherBoot is the id of a boot before this one.
const anotherBoot = "00000000-0000-0000-0000-000000000000"

// prepared creates a power test of n steps that appears to be from an earlier
// boot.
func prepared(t *testing.T, seed uint64, n int) *clitest.Runner {
	t.Helper()
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	got := prepareOn(t.Context(), s, onDisk, doctorFlags{seed: seed, steps: uint64(n)}, false)
	check := "holdfast doctor --power-test check --dir " + s.Dir + "\n"
	if got.Code != clierr.ExitDone || !strings.HasSuffix(got.Out, fmt.Sprintln("acknowledged", n)) || !strings.Contains(got.Out, check) {
		t.Fatalf("got %+v, want %d steps and the command %q", got, n, check)
	}
	setOrigin(s, powerOrigin{seed, anotherBoot})
	return s
}

func powerDir(s *clitest.Runner) string { return filepath.Join(s.Dir, powerName) }

// powerRunner returns a runner for the power test's store.
func powerRunner(s *clitest.Runner) *clitest.Runner {
	return &clitest.Runner{T: s.T, Dir: filepath.Join(powerDir(s), powerStore)}
}

// verdictWithoutReboot returns the expected verdict for an intact store without a reboot.
func verdictWithoutReboot() string {
	if systemBoot().ID == "" {
		return powerPass
	}
	return powerNoCut
}

// checked runs check and requires the given verdict and its exit code.
func checked(s *clitest.Runner, verdict string, args ...string) powerResult {
	s.T.Helper()
	got := s.Run(append([]string{"doctor", "--power-test", "check", "--json"}, args...)...)
	want := map[string]struct {
		exit      int
		code, run string
	}{
		powerPass: {}, powerConsistent: {},
		powerNoCut: {clierr.ExitNothing, "nothing", "rm -r " + powerDir(s)},
		powerFail:  {clierr.ExitOperator, "check_failed", "holdfast doctor --dir " + s.Dir},
	}[verdict]
	if got.Out == "" {
		s.T.Fatalf("%q: %+v", args, got)
	}
	r := clitest.Decode[powerResult](s.T, got.Out)
	if got.Code != want.exit || r.Verdict != verdict || r.OK != (want.exit == clierr.ExitDone) || (len(r.Reasons) > 0) != (verdict == powerFail) {
		s.T.Fatalf("%q: exit %d, %+v", args, got.Code, r)
	}
	if want.exit != clierr.ExitDone {
		if l := clitest.Decode[session.ErrorLine](s.T, got.Err); l.Code != want.code || l.Run != want.run || r.Next != want.run || len(r.Reasons) > 0 && !strings.Contains(l.Error, r.Reasons[0]) {
			s.T.Errorf("%q: %+v", args, l)
		}
	}
	return r
}

// setOrigin overwrites the stored seed and boot ID.
func setOrigin(s *clitest.Runner, o powerOrigin) {
	s.T.Helper()
	powerRunner(s).Must("cursor", steps.Queue, "--set", o.String())
}

func notInMemory(t *testing.T) {
	testrun.UseDisk(t)
	t.Helper()
	d, err := fsguard.OS().OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if space, err := d.Space(); err != nil || inMemory(space) {
		testrun.Skip(t, fmt.Sprintf("the temporary directory is on %s, which the power test rejects: %v", space.Type, err))
	}
}
