//go:build unix

package doctorcmd

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/sys/mountinfo"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/doctor"
	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
)

// simulatedMachine returns a machine whose simulated disk contains /home, and a
// session for that directory.
func simulatedMachine(t *testing.T, set func(*simfs.Disk)) (m doctor.Machine, sess *session.Session, out, errs *bytes.Buffer) {
	t.Helper()
	disk := simfs.NewDisk()
	p := disk.Process()
	root, err := p.OpenRoot("/")
	if err != nil {
		t.Fatal(err)
	}
	if err := root.Mkdir("home"); err != nil {
		t.Fatal(err)
	}
	if err := root.Close(); err != nil {
		t.Fatal(err)
	}
	disk.SetSpace(fsguard.Space{Type: "ext4", Free: 3 << 30})
	set(disk)
	out, errs = &bytes.Buffer{}, &bytes.Buffer{}
	sess = session.New(strings.NewReader(""), out, errs)
	sess.Dir, sess.Command, sess.Started = "/home", "holdfast doctor", true
	sess.Engine.OpenReadOnly = func(context.Context, string, *holdfast.Options) (session.FileStore, error) {
		return nil, holdfast.ErrNoStore
	}
	m = doctor.Machine{
		FS: p, UID: uint32(os.Geteuid()), Floor: storeFloor,
		Resolve: func(path string) (string, error) { return path, nil },
		Mounts: func() ([]*mountinfo.Info, error) {
			return []*mountinfo.Info{{Mountpoint: "/", FSType: "ext4", Source: "/dev/sda1", Options: "rw"}}, nil
		},
		Boot:  func() doctor.Boot { return doctor.Boot{ID: "b", Clock: true} },
		Trial: func(context.Context, string) error { return nil },
		After: func(time.Duration) <-chan time.Time { return nil },
	}
	return m, sess, out, errs
}

// ask runs the checks, reports any error and returns the exit code.
func ask(t *testing.T, m doctor.Machine, sess *session.Session) int {
	t.Helper()
	if err := examineBy(t.Context(), sess, m); err != nil {
		sess.Report(err)
	}
	if err := sess.Flush(); err != nil {
		t.Fatal(err)
	}
	return sess.ExitCode
}

// The exit code and the next command follow the verdict.
func TestDoctorExit(t *testing.T) {
	for name, c := range map[string]struct {
		set   func(*simfs.Disk)
		alter func(*doctor.Machine)
		exit  int
		last  string // line of the report
		run   string
	}{
		"fit":           {nil, nil, clierr.ExitDone, "fit for v2: yes", ""},
		"with warnings": {func(d *simfs.Disk) { d.SetZeroSizes(true) }, nil, clierr.ExitDone, "fit for v2: with warnings", ""},
		"read-only":     {func(d *simfs.Disk) { d.SetReadOnly(true) }, nil, clierr.ExitOperator, "fit for v2: no", "grep -F ' / ' /proc/self/mounts"},
		"full":          {func(d *simfs.Disk) { d.SetFree(1) }, nil, clierr.ExitOperator, "fit for v2: no", "df /home"},
		"full and read-only": {func(d *simfs.Disk) { d.SetFree(1) }, func(m *doctor.Machine) {
			m.Mounts = func() ([]*mountinfo.Info, error) {
				return []*mountinfo.Info{{Mountpoint: "/home", FSType: "ext4", Source: "/dev/sda1", Options: "ro"}}, nil
			}
		}, clierr.ExitOperator, "fit for v2: no", "grep -F ' /home ' /proc/self/mounts"},
		"network": {func(d *simfs.Disk) { d.SetSpace(fsguard.Space{Type: "nfs", Network: true}) }, nil, clierr.ExitOperator, "fit for v2: no", "df /home"},
		"not permitted": {nil, func(m *doctor.Machine) {
			m.FS = faultfs.Wrap(m.FS, faultfs.FailMatching(func(op fsguard.Op, _ string) bool { return op == fsguard.OpMkdir }, syscall.EACCES, 0))
		}, clierr.ExitOperator, "fit for v2: no", "ls -ld /home"},
		"somebody else's": {nil, func(m *doctor.Machine) { m.UID++ }, clierr.ExitOperator, "fit for v2: no", "ls -ld /home"},
	} {
		t.Run(name, func(t *testing.T) {
			set := c.set
			if set == nil {
				set = func(*simfs.Disk) {}
			}
			m, sess, out, errs := simulatedMachine(t, set)
			if c.alter != nil {
				c.alter(&m)
			}
			got := ask(t, m, sess)
			all := clitest.Lines(out.String())
			if got != c.exit || all[len(all)-1] != c.last || !strings.HasSuffix(strings.TrimSuffix(errs.String(), "\n"), c.run) || (errs.Len() == 0) != (c.run == "") {
				t.Errorf("exit %d, %q, %q; want %d, %q, %q", got, all[len(all)-1], errs, c.exit, c.last, c.run)
			}
		})
	}
}

// An interrupt is reported and leaves no files.
func TestDoctorInterrupted(t *testing.T) {
	m, sess, out, errs := simulatedMachine(t, func(*simfs.Disk) {})
	ctx, cancel := context.WithCancel(t.Context())
	m.Boot = func() doctor.Boot { cancel(); return doctor.Boot{} }
	sess.Report(examineBy(ctx, sess, m))
	if sess.ExitCode != clierr.ExitIO || out.Len() != 0 || errs.String() != "holdfast: /home: stopped; the scratch directory is removed\n" {
		t.Errorf("exit %d, %q, %q", sess.ExitCode, out, errs)
	}
}

// Under Termux, the call that Android 8 forbids is made only with --try.
func TestDoctorUnderTermux(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: t.TempDir(), Env: map[string]string{"TERMUX_VERSION": "0.118"}}
	outcome := func(args ...string) doctor.Check {
		c, _ := clitest.Decode[checkResult](t, s.Must(append([]string{"doctor", "--json"}, args...)...)).Check("rename_no_replace")
		return c
	}
	if c := outcome(); c.Outcome != doctor.NotTried || c.Severity != doctor.Fit || !strings.Contains(c.Seen, "--try rename_no_replace") {
		t.Errorf("%+v", c)
	}
	if c := outcome("--try", "rename_no_replace"); c.Outcome == doctor.NotTried {
		t.Errorf("asked for: %+v", c)
	}
	s.Env = nil
	if c := outcome(); c.Outcome == doctor.NotTried {
		t.Errorf("elsewhere: %+v", c)
	}
	if c := outcome("--skip", "rename_no_replace"); c.Outcome != doctor.NotTried || c.Seen != "left out, as was asked" {
		t.Errorf("left out: %+v", c)
	}
}

func TestDoctorFlags(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	for _, try := range []struct{ args, want string }{
		{"--skip nosuch", `--skip "nosuch": there is no such check; there are filesystem, mount_options, `},
		{"--skip scratch_directory", "there is no such check"},
		{"--try nosuch", `--try "nosuch"`},
		{"--kill-test 0", "from 1 to 10000 rounds"},
		{"--kill-test 10001", "from 1 to 10000 rounds"},
		{"--kill-test x", "invalid argument"},
		{"--kill-test 1 --power-test check", "not both"},
		{"--kill-test 1 --skip watch", "for the checks only"},
		{"--power-test clean", "want prepare or check"},
		{"--power-test check --seed 1", "--seed is for"},
		{"--seed 1", "--seed is for"},
		{"--journal j", "--journal is for --power-test"},
		{"--acknowledged 1", "--acknowledged is for --power-test check"},
		{"--power-test prepare --acknowledged 1", "--acknowledged is for --power-test check"},
		{"--power-test check --acknowledged 1 --journal j", "not both"},
		{"--power-test check --acknowledged 1000001", "at most 1000000 steps"},
		{"--power-test prepare --steps 1000001", "at most 1000000 steps"},
		{"--power-test check --steps 1", "--steps is for"},
		{"here", "give the directory with --dir here"},
		{"--try hard_link --skip hard_link", "--try hard_link and --skip hard_link: give one of them"},
		{"--kill-test 1 --verbose", "--verbose is for the checks only"},
	} {
		args := append([]string{"doctor"}, strings.Fields(try.args)...)
		got := s.Refused(clierr.ExitUsage, "usage", args...)
		if l := clitest.Decode[session.ErrorLine](t, got.Err); !strings.Contains(l.Error, try.want) || l.Run != "holdfast doctor --help" {
			t.Errorf("%s: %+v, want %q", try.args, l, try.want)
		}
	}
	if names, err := os.ReadDir(s.Dir); err != nil || len(names) != 0 {
		t.Errorf("left behind: %v %v", names, err)
	}
}

// Other programs depend on these codes.
func TestDoctorCodesArePinned(t *testing.T) {
	for _, want := range []struct {
		err  error
		code string
		exit int
	}{
		{clierr.ErrUnfit, "unfit", 3},
		{clierr.ErrKillTest, "kill_test", 3},
		{clierr.ErrPowerTest, "power_test", 3},
		{clierr.ErrNoPowerTest, "no_power_test", 1},
		{clierr.ErrPowerTestExists, "power_test_exists", 5},
		{clierr.ErrNoPowerCut, "no_power_cut", 1},
		{clierr.ErrPowerTestRunning, "power_test_running", 5},
		{clierr.ErrPowerMemory, "power_test_in_memory", 5},
		{noDirectoryError("x"), "no_directory", 5},
		{clierr.ErrJournal, "journal", 5},
	} {
		if k := clierr.KindOf(fmt.Errorf("around: %w", want.err)); k.Code != want.code || k.Exit != want.exit {
			t.Errorf("%v: got %s, %d; want %s, %d", want.err, k.Code, k.Exit, want.code, want.exit)
		}
	}
}
