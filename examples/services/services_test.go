//go:build unix

package services

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/examples/internal/exampletest"
)

func TestTermuxScripts(t *testing.T) {
	for _, name := range []string{"termux-boot.sh", "termux-service-run", "termux-service-finish", "termux-service-log"} {
		text, err := os.ReadFile(name)
		exampletest.Check(t, err)
		if !strings.HasPrefix(string(text), "#!/data/data/com.termux/files/usr/bin/sh\n") {
			t.Errorf("%s does not use Termux's shell", name)
		}
		exampletest.Run(t, "sh", "-n", name)
	}
}

func TestSystemdUnits(t *testing.T) {
	exampletest.Need(t, "systemd-analyze")
	if out := verify(t, ""); out != "" {
		t.Error(out)
	}
	if out := verify(t, "Misspelt=yes\n"); strings.Count(out, "Misspelt") < 3 {
		t.Errorf("want a warning for each unit with an unknown key, got %q", out)
	}
}

// verify appends extra to each unit and returns systemd's warnings.
func verify(t *testing.T, extra string) string {
	dir := t.TempDir()
	cmd := exec.Command("systemd-analyze", "--user", "--man=no", "--recursive-errors=one", "verify")
	cmd.Env = append(os.Environ(), "XDG_RUNTIME_DIR="+dir, "HOME="+dir)
	for _, name := range []string{"holdfast-work@.service", "holdfast-check.service", "holdfast-check.timer"} {
		text, err := os.ReadFile(name)
		exampletest.Check(t, err)
		unit := strings.ReplaceAll(string(text), "%h/bin/holdfast", "/bin/true") + extra
		if strings.Contains(unit, "%i") {
			t.Errorf("%s uses %%i, which leaves the queue's name escaped", name)
		}
		path := filepath.Join(dir, strings.Replace(name, "@", `@mail-out\x2dgoing`, 1))
		exampletest.Check(t, os.WriteFile(path, []byte(unit), 0o600))
		cmd.Args = append(cmd.Args, path)
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out) + err.Error()
	}
	return string(out)
}
