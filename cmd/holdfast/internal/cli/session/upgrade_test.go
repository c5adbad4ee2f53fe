//go:build unix && !holdfast_lite

package session_test

import (
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/sqlitedriver"
)

func TestOnlyCommandsThatWriteUpgradeSQLite(t *testing.T) {
	const firstVersion = 5 // the schema of release 0.1.0
	dir := t.TempDir()
	path := filepath.Join(dir, "q.db")
	golden, err := os.ReadFile("../../../../../testdata/golden/0.1.0/sqlite.db")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, golden, 0o600); err != nil {
		t.Fatal(err)
	}
	version := func() (version int) {
		db, err := sql.Open(sqlitedriver.Name, "file:"+path+"?mode=rw")
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		if err := db.QueryRow("SELECT version FROM holdfast_store").Scan(&version); err != nil {
			t.Fatal(err)
		}
		return version
	}

	runner := &clitest.Runner{T: t}
	store := "--store=sqlite:" + path
	for _, args := range []string{"status", "ls mail", "show mail running", "verify", "backup " + filepath.Join(dir, "backup")} {
		runner.Must(append([]string{store}, strings.Fields(args)...)...)
		if got := version(); got != firstVersion {
			t.Fatalf("%s has changed the schema to version %d", args, got)
		}
	}
	runner.Must(store, "pause", "mail")
	if version() == firstVersion {
		t.Error("pause has not upgraded the schema")
	}
}
