//go:build unix

package pages

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
)

var prints = regexp.MustCompile(`(?m)^(.*) # prints (.*)$`)

// prelude makes the script stop its background jobs and wait for them on exit.
const prelude = `trap 'trap "" TERM; kill 0; wait' EXIT
holdfast init
`

func (b block) isScript() bool { return b.info == "sh test" }

// runScript runs a page's shell blocks with the holdfast command in bin.
func runScript(t *testing.T, bin string, p page) error {
	script := prelude
	for _, b := range p.blocks {
		if b.isProgram() {
			program, err := buildProgram(t, p, b)
			check(t, err)
			script += "'" + program + "' &\n"
		} else if b.isScript() {
			script += prints.ReplaceAllString(b.code, `out=$$($1); test "$$out" = '$2'`)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-exc", script)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{
		"HOME=" + cmd.Dir,
		"HOLDFAST_STORE=" + filepath.Join(cmd.Dir, "jobs"),
		"PATH=" + bin + ":" + os.Getenv("PATH"),
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // confines "kill 0"
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

func TestShellBlocks(t *testing.T) {
	bin := t.TempDir()
	// Unlike go build, go run keeps the linked program in the build cache.
	check(t, runGo(t, "run", "-exec", "cp", "example.com/holdfast/cmd/holdfast", bin))
	for _, p := range readPages(t, ".") {
		if slices.ContainsFunc(p.blocks, block.isScript) {
			t.Run(p.name, func(t *testing.T) {
				testrun.Sample(t, 3)
				if slices.ContainsFunc(p.blocks, block.isProgram) {
					testrun.NeedFull(t, "builds a program")
				}
				check(t, runScript(t, bin, p))
			})
		}
	}
	t.Run("an offline wake starts no command", func(t *testing.T) { testTermuxRecipe(t, bin) })
	t.Run("bad blocks are caught", func(t *testing.T) {
		for _, code := range []string{"holdfast enqueue q not-json\ntrue", "echo 48 # prints 49\ntrue"} {
			if runScript(t, bin, pageWith("sh test", code)) == nil {
				t.Errorf("%q succeeded", code)
			}
		}
	})
}
