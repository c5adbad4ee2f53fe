//go:build unix && !holdfast_lite

package session_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/crashtest/testrun"
)

// buildLaterRelease builds the command with one more SQLite migration.
func buildLaterRelease(t *testing.T) (program string) {
	root, _ := filepath.Abs("../../../../..")
	migrations, _ := filepath.Glob(filepath.Join(root, "engine/sqlite/internal/tables/migrations/*.sql"))
	last := migrations[len(migrations)-1]
	var version int
	if _, err := fmt.Sscanf(filepath.Base(last), "%d.sql", &version); err != nil {
		t.Fatal(err)
	}
	next := filepath.Join(filepath.Dir(last), fmt.Sprintf("%03d.sql", version+1))

	dir := t.TempDir()
	overlay, _ := json.Marshal(map[string]any{"Replace": map[string]string{next: filepath.Join(dir, "next.sql")}})
	for name, text := range map[string]string{"overlay.json": string(overlay), "next.sql": "CREATE TABLE holdfast_test (id TEXT);"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	program = filepath.Join(dir, "holdfast")
	build := exec.Command("go", "build", "-ldflags=-s", "-overlay", filepath.Join(dir, "overlay.json"), "-o", program, "./cmd/holdfast")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}

func TestOnlyCommandsThatWriteUpgradeSQLite(t *testing.T) {
	if testing.Short() || testrun.RaceDetector() {
		t.Skip("builds the command")
	}
	later := buildLaterRelease(t)
	dir := t.TempDir()
	store := "--store=sqlite:" + filepath.Join(dir, "q.db")
	runLater := func(args string) (string, error) {
		cmd := exec.Command(later, append([]string{store}, strings.Fields(args)...)...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	current := &clitest.Runner{T: t}
	current.Must(store, "init")

	for _, args := range []string{"status", "ls q", "health", "verify", "wait q", "outcome q a", "backup backup.txt"} {
		if out, err := runLater(args); err == nil || !strings.Contains(out, "needs an upgrade") {
			t.Errorf("%s: got %v: %s", args, err, out)
		}
		current.Must(store, "status")
	}
	if out, err := runLater("pause q"); err != nil {
		t.Fatalf("pause: %v: %s", err, out)
	}
	current.Refused(clierr.ExitOperator, "version", store, "status")
}
