package pages

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

func TestEvidenceRecordsResult(t *testing.T) {
	for _, program := range []string{"bash", "awk", "flock"} {
		if _, err := exec.LookPath(program); err != nil {
			testrun.Skip(t, "needs "+program)
		}
	}
	const log = `echo "--- PASS: A"; echo "  a_test.go:1: 2 points, 30 images"; echo "  a_test.go:2: 5 points"`
	for _, c := range []struct {
		name, script, want string
		fails              bool
	}{
		{"pass", log, `passed .* 1 \| 0 \| 0 \| 7 points, 30 images \|`, false},
		{"failed test", `echo "  --- FAIL: A/b"; exit 1`, `\*\*failed\*\* .* 0 \| 0 \| 1 \|`, true},
		{"crash after a passed test", log + "; exit 2", `\*\*failed\*\*`, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			page := filepath.Join(dir, "evidence.md")
			check(t, os.WriteFile(page, []byte("| `a` | not run |\n| `ab` | not run |\n"), 0o600))
			cmd := exec.Command("bash", filepath.Join(root, ".ci/evidence"), "a", "bash", "-c", c.script)
			cmd.Env = append(os.Environ(), "HOLDFAST_EVIDENCE_PAGE="+page, "HOLDFAST_EVIDENCE_LOGS="+dir)
			out, err := cmd.CombinedOutput()
			if (err != nil) != c.fails {
				t.Errorf("got %v, want failure: %v\n%s", err, c.fails, out)
			}
			got, err := os.ReadFile(page)
			check(t, err)
			if !regexp.MustCompile("^\\| `a` \\| " + c.want + ".*\n\\| `ab` \\| not run \\|\n$").Match(got) {
				t.Errorf("got\n%swant a first row that matches %s", got, c.want)
			}
		})
	}
}

func TestEvidencePageListsEveryPart(t *testing.T) {
	names := func(file, pattern string) (found []string) {
		text, err := os.ReadFile(filepath.Join(root, file))
		check(t, err)
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
			found = append(found, m[1])
		}
		return found
	}
	parts := names("Makefile", `(?m)^evidence-([\w-]+):`)
	rows := names("docs/evidence.md", "(?m)^\\| `([\\w-]+)` \\|")
	if len(parts) == 0 || !slices.Equal(rows, parts) {
		t.Errorf("docs/evidence.md has the rows %q, but the Makefile has the parts %q", rows, parts)
	}
}
