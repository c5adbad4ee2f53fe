//go:build unix

package doctor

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

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// simulatedMachine returns a machine whose simulated disk contains /home, and a
// session for that directory.
func simulatedMachine(t *testing.T, set func(*simfs.Disk)) (m machine, sess *session.Session, out, errs *bytes.Buffer) {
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
	sess.Dir, sess.Command = "/home", "holdfast doctor"
	sess.Engine.OpenReadOnly = func(context.Context, string, *holdfast.Options) (session.FileStore, error) {
		return nil, queue.ErrNoStore
	}
	m = machine{
		FS: p, UID: uint32(os.Geteuid()), MinFree: filestore.DefaultMinFreeBytes,
		Resolve: func(path string) (string, error) { return path, nil },
		Mounts: func() ([]*mountinfo.Info, error) {
			return []*mountinfo.Info{{Mountpoint: "/", FSType: "ext4", Source: "/dev/sda1", Options: "rw"}}, nil
		},
		Boot:      func() bootInfo { return bootInfo{ID: "b", Clock: true} },
		TestStore: func(context.Context, string) error { return nil },
		After:     func(time.Duration) <-chan time.Time { return nil },
	}
	return m, sess, out, errs
}

// runDoctor runs the checks, reports any error and returns the exit code.
func runDoctor(t *testing.T, m machine, sess *session.Session) int {
	t.Helper()
	if err := runChecks(t.Context(), sess, m); err != nil {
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
		alter func(*machine)
		exit  int
		last  string // line of the report
		run   string
	}{
		"healthy":       {nil, nil, clierr.ExitDone, "PASS", ""},
		"with warnings": {func(d *simfs.Disk) { d.SetZeroSizes(true) }, nil, clierr.ExitDone, "WARN", ""},
		"read-only":     {func(d *simfs.Disk) { d.SetReadOnly(true) }, nil, clierr.ExitOperator, "FAIL", "grep -F ' / ' /proc/self/mounts"},
		"full":          {func(d *simfs.Disk) { d.SetFree(1) }, nil, clierr.ExitOperator, "FAIL", "df /home"},
		"full and read-only": {func(d *simfs.Disk) { d.SetFree(1) }, func(m *machine) {
			m.Mounts = func() ([]*mountinfo.Info, error) {
				return []*mountinfo.Info{{Mountpoint: "/home", FSType: "ext4", Source: "/dev/sda1", Options: "ro"}}, nil
			}
		}, clierr.ExitOperator, "FAIL", "grep -F ' /home ' /proc/self/mounts"},
		"network": {func(d *simfs.Disk) { d.SetSpace(fsguard.Space{Type: "nfs", Network: true}) }, nil, clierr.ExitOperator, "FAIL", "df /home"},
		"not permitted": {nil, func(m *machine) {
			m.FS = faultfs.Wrap(m.FS, faultfs.FailMatching(func(op fsguard.Op, _ string) bool { return op == fsguard.OpMkdir }, syscall.EACCES, 0))
		}, clierr.ExitOperator, "FAIL", "ls -ld /home"},
		"other owner": {nil, func(m *machine) { m.UID++ }, clierr.ExitOperator, "FAIL", "ls -ld /home"},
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
			got := runDoctor(t, m, sess)
			all := clitest.Lines(out.String())
			if got != c.exit || !strings.HasPrefix(all[len(all)-1], c.last) || !strings.HasSuffix(strings.TrimSuffix(errs.String(), "\n"), c.run) || (errs.Len() == 0) != (c.run == "") {
				t.Errorf("exit %d, %q, %q; want %d, %q, %q", got, all[len(all)-1], errs, c.exit, c.last, c.run)
			}
		})
	}
}

// An interrupt is reported and leaves no files.
func TestDoctorInterrupted(t *testing.T) {
	m, sess, out, errs := simulatedMachine(t, func(*simfs.Disk) {})
	ctx, cancel := context.WithCancel(t.Context())
	m.Boot = func() bootInfo { cancel(); return bootInfo{} }
	sess.Report(runChecks(ctx, sess, m))
	if sess.ExitCode != clierr.ExitIO || out.Len() != 0 || errs.Len() == 0 {
		t.Errorf("exit %d, %q, %q", sess.ExitCode, out, errs)
	}
}

// Under Termux, the call that Android 8 forbids is made only with --try.
func TestDoctorUnderTermux(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: t.TempDir(), Env: map[string]string{"TERMUX_VERSION": "0.118"}}
	outcome := func(args ...string) checkResult {
		c, _ := clitest.Decode[doctorResult](t, s.Must(append([]string{"doctor", "--json"}, args...)...)).Check("rename_no_replace")
		return c
	}
	if c := outcome(); c.Outcome != outcomeSkipped || c.Severity != severityOK || !strings.Contains(c.Detail, "--try rename_no_replace") {
		t.Errorf("%+v", c)
	}
	if c := outcome("--try", "rename_no_replace"); c.Outcome == outcomeSkipped {
		t.Errorf("with --try: %+v", c)
	}
	s.Env = nil
	if c := outcome(); c.Outcome == outcomeSkipped {
		t.Errorf("outside Termux: %+v", c)
	}
	if c := outcome("--skip", "rename_no_replace"); c.Outcome != outcomeSkipped {
		t.Errorf("with --skip: %+v", c)
	}
}

func TestDoctorFlags(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	for _, flags := range []string{
		"--skip nosuch",
		"--skip scratch_directory",
		"--try nosuch",
		"--kill-test 0",
		"--kill-test 10001",
		"--kill-test x",
		"--kill-test 1 --power-test check",
		"--kill-test 1 --skip watch",
		"--power-test clean",
		"--power-test check --seed 1",
		"--seed 1",
		"--journal j",
		"--acknowledged 1",
		"--power-test prepare --acknowledged 1",
		"--power-test check --acknowledged 1 --journal j",
		"--power-test check --acknowledged 1000001",
		"--power-test prepare --steps 1000001",
		"--power-test check --steps 1",
		"--try hard_link --skip hard_link",
		"--kill-test 1 --verbose",
	} {
		args := append([]string{"doctor"}, strings.Fields(flags)...)
		got := s.Refused(clierr.ExitUsage, "usage", args...)
		if l := clitest.Decode[session.ErrorLine](t, got.Err); !strings.Contains(l.Error, "--") || l.Run != "holdfast doctor --help" {
			t.Errorf("%s: %+v, want a flag name and the help command", flags, l)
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
		{clierr.ErrUnsuitableDir, "check_failed", 3},
		{clierr.ErrKillTest, "check_failed", 3},
		{clierr.ErrPowerTest, "check_failed", 3},
		{clierr.ErrNoPowerTest, "nothing", 1},
		{clierr.ErrPowerTestExists, "refused", 5},
		{clierr.ErrNoPowerCut, "nothing", 1},
		{clierr.ErrPowerTestRunning, "refused", 5},
		{clierr.ErrPowerMemory, "refused", 5},
		{noDirectoryError("x"), "refused", 5},
		{clierr.ErrJournal, "refused", 5},
	} {
		if k := clierr.KindOf(fmt.Errorf("around: %w", want.err)); k.Code != want.code || k.Exit != want.exit {
			t.Errorf("%v: got %s, %d; want %s, %d", want.err, k.Code, k.Exit, want.code, want.exit)
		}
	}
}
