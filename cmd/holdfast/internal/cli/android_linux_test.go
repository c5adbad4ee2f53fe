package cli

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/crashtest/sandbox"
	"example.com/holdfast/internal/enginetest/redistest"
)

// A phone runs a cgo-free build of the command under Android's seccomp filter.
type phone struct {
	t    *testing.T
	l    *sandbox.Launcher
	path string
}

func newPhone(t *testing.T) *phone {
	l := sandbox.NewLauncher(t)
	return &phone{t, l, l.Build(t, "../..")}
}

func (p *phone) command(args ...string) *exec.Cmd {
	return p.l.Command(p.t, sandbox.AsApp, p.path, args...)
}

// must runs the command and requires exit code 0.
func (p *phone) must(env []string, args ...string) (out, errs string) {
	p.t.Helper()
	cmd := p.command(args...)
	cmd.Env = append(cmd.Env, env...)
	var o, e bytes.Buffer
	cmd.Stdout, cmd.Stderr = &o, &e
	if err := cmd.Run(); err != nil {
		p.t.Fatalf("holdfast %q: %v; trapped: %q\n%s", args, err, sandbox.Trapped(e.String(), err), e.String())
	}
	return o.String(), e.String()
}

// The commands work under Android's allowlist from the first instruction.
// import-v1 needs Android 9, because it may use a no-replace rename.
func TestCommandsInAndroidSandbox(t *testing.T) {
	p := newPhone(t)
	everyCommand(t, func(args ...string) *exec.Cmd {
		if slices.Contains(args, "import-v1") {
			return p.l.Command(t, sandbox.AsLaterApp, p.path, args...)
		}
		return p.command(args...)
	})
	t.Run("serve", func(t *testing.T) { serveAsProcess(t, p.command) })
	for engine, url := range map[string]func(*testing.T) string{
		"sqlite": func(t *testing.T) string { return "sqlite:" + t.TempDir() + "/q.db" },
		"redis":  func(t *testing.T) string { return redistest.Start(t, redistest.Options{TLS: true}).URL("phone") },
	} {
		t.Run(engine, func(t *testing.T) {
			p, env := phone{t, p.l, p.path}, []string{"HOLDFAST_STORE=" + url(t)}
			p.must(env, "init")
			p.must(env, "enqueue", "in", "1")
			p.must(env, "work", "in", "--until-complete", "--max-failures", "1", "--", p.path, "enqueue", "out")
			p.must(env, "claim", "out")
			p.must(env, "verify")
		})
	}
	t.Run("import-v1 on Android 8", func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "store")
		from, failed := clitest.ImportDirs(t, map[string]string{"q/d.processing": "4", "q/.fs-safe-retirements/d.json/entry": "5"})
		p.must(nil, "--dir", dir, "init")
		out, err := p.command("--dir", dir, "import-v1", "--from", from, "--failed", failed, "--queue", "old", "--all-stopped").CombinedOutput()
		if got := sandbox.Trapped(string(out), err); got != "renameat2" {
			t.Errorf("trapped %q, want renameat2: import-v1 is documented to need Android 9\n%s", got, out)
		}
	})
}

// work and demo must avoid the two forbidden calls that os/exec makes:
// faccessat2 and pidfd_open. Their children inherit the filter.
func TestSubprocessesInAndroidSandbox(t *testing.T) {
	p := newPhone(t)
	t.Run("work", func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "store")
		bin := t.TempDir() // a copy of the command, to be found in PATH
		if err := os.Link(p.path, filepath.Join(bin, "do")); err != nil {
			t.Fatal(err)
		}
		env := []string{"PATH=" + bin}
		p.must(nil, "--dir", dir, "init")
		for _, id := range []string{"a", "b"} {
			p.must(nil, "--dir", dir, "enqueue", "mail", "1", "--id", id)
		}
		out, _ := p.must(env, "--dir", dir, "work", "mail", "--until-complete", "--", "do", "step", "only", "--", "do", "version")
		if got := strings.Count(out, "holdfast "); got != 2 {
			t.Errorf("the command ran %d times, want 2: %q", got, out)
		}
		if _, errs := p.must(env, "--dir", dir, "status"); errs != "" {
			t.Error(errs)
		}
	})
	t.Run("work stops its command", func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "store")
		p.must(nil, "--dir", dir, "init")
		p.must(nil, "--dir", dir, "enqueue", "mail", "1", "--id", "a")
		// The child command waits forever.
		_, errs := p.must(nil, "--dir", dir, "work", "mail", "--until-complete", "--attempt-timeout", "100ms", "--max-failures", "1",
			"--", p.path, "--dir", dir, "wait", "mail")
		if !strings.Contains(errs, "timed out: ") {
			t.Errorf("the timeout was not reported:\n%s", errs)
		}
	})
	t.Run("demo", func(t *testing.T) {
		p.must([]string{"TMPDIR=" + t.TempDir()}, "demo")
	})
}
