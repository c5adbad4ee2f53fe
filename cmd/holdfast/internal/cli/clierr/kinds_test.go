//go:build unix

package clierr

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/server"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/migrate"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	v1 "example.com/holdfast/v1"
	holdfast "example.com/holdfast/v2"
)

func TestWrappedErrorsGetTheMostSpecificCode(t *testing.T) {
	for _, want := range []struct {
		err  error
		code string
		exit int
	}{
		{Usagef("x"), "usage", 2},
		{fmt.Errorf("x: %w", server.ErrAddress), "usage", 2},
		{Nothingf("x"), "nothing", 1},
		{&queue.UpdateError{Err: queue.ErrFull}, "full", 5},
		{&queue.BatchError{Refused: []queue.Refusal{{Err: queue.ErrDuplicate}}}, "duplicate", 5},
		{&queue.UncertainError{Err: fs.ErrClosed}, "uncertain", 3},
		{&holdfast.StaleLockError{}, "stale_lock", 3},
		{fmt.Errorf("%w: %w", transfer.ErrBackup, queue.ErrDamaged), "bad_backup", 5},
		{&queue.CorruptError{}, "corrupt", 3},
		{&queue.CorruptError{Err: queue.ErrVersion}, "version", 3},
		{&filestore.ImportingError{}, "importing", 5},
		{&migrate.LocksError{}, "v1_locked", 3},
		{&migrate.RecordsError{}, "v1_path_mismatch", 3},
		{&migrate.ProblemsError{What: migrate.ErrUnimportable, Problems: []migrate.Problem{{Err: queue.ErrTooLarge}}}, "unimportable", 2},
		{&migrate.ProblemsError{What: errors.New("taken"), Problems: []migrate.Problem{{Err: queue.ErrDuplicate}}}, "duplicate", 5},
		{&migrate.MarkerError{What: migrate.ErrOtherImport}, "other_import", 5},
		{&migrate.MarkerError{What: migrate.ErrClosedSource}, "closed_source", 5},
		{&migrate.DirectoryError{What: queue.ErrInvalid, Swapped: true}, "invalid", 2},
		{&migrate.DirectoryError{What: migrate.ErrEmptySource}, "nothing", 1},
		{&migrate.ProblemsError{What: migrate.ErrSourceChanged, Problems: []migrate.Problem{{Err: v1.ErrNotFound}}}, "v1_changed", 3},
		{&migrate.MarkerError{What: migrate.ErrNotClosed}, "not_closed", 5},
		{&v1.Error{What: v1.ErrSourceBusy}, "v1_busy", 5},
		{&v1.Error{What: v1.ErrNoDirectory, Err: fs.ErrNotExist}, "v1_no_directory", 3},
		{&v1.LinkError{Errno: syscall.EACCES}, "v1_helper_unavailable", 5},
		{&v1.LockError{What: v1.ErrLockStale}, "v1_lock_stale", 3},
		{&v1.LockError{What: v1.ErrLockTimeout}, "v1_lock_timeout", 3},
		{&queue.DamagedError{}, "damaged", 5},
		{&queue.LostError{Err: queue.ErrStale}, "stale", 5},
		{&queue.LostError{Err: queue.ErrGone}, "gone", 5},
	} {
		k := KindOf(fmt.Errorf("around: %w", want.err))
		if k.Code != want.code || k.Exit != want.exit {
			t.Errorf("%v: got %s, %d; want %s, %d", want.err, k.Code, k.Exit, want.code, want.exit)
		}
	}
}

// goOnly lists the sentinels that no command returns. ErrLost always comes with
// ErrStale or ErrGone.
var goOnly = []string{"queue.ErrLost", "queue.ErrMigrated", "v1.ErrMigration", "v1.ErrSettled"}

func TestEverySentinelHasACode(t *testing.T) {
	table, err := os.ReadFile("kinds.go")
	if err != nil {
		t.Fatal(err)
	}
	for pkg, dir := range map[string]string{"queue": "../../../../../queue", "holdfast": "../../../../../v2", "v1": "../../../../../v1", "migrate": "../../../../../migrate"} {
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil || len(files) == 0 {
			t.Fatal(files, err)
		}
		found := 0
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			for _, name := range sentinels(t, file) {
				found++
				if !slices.Contains(goOnly, pkg+"."+name) && !regexp.MustCompile(`\b(`+pkg+`)\.`+name+`\b`).Match(table) {
					t.Errorf("%s.%s has no entry in kinds", pkg, name)
				}
			}
		}
		if found < 5 {
			t.Errorf("only %d sentinels seen in %s", found, dir)
		}
	}
}

func sentinels(t *testing.T, file string) (names []string) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, decl := range f.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.VAR && group.Tok != token.CONST {
			continue
		}
		for _, spec := range group.Specs {
			for _, name := range spec.(*ast.ValueSpec).Names {
				if strings.HasPrefix(name.Name, "Err") {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}

func TestWorstExitCode(t *testing.T) {
	order := []int{0, 1, 8, 7, 6, 5, 2, 4, 3}
	for i, a := range order {
		for j, b := range order {
			if got, want := Worse(a, b), order[max(i, j)]; got != want {
				t.Errorf("worse(%d, %d) = %d, want %d", a, b, got, want)
			}
		}
	}
}

func TestFullStoreSuggestsHealthUnlessRecoveryFailed(t *testing.T) {
	for err, want := range map[error]bool{
		queue.ErrFull: true,
		&filestore.RecoverySpaceError{Err: queue.ErrFull}: false,
	} {
		k := KindOf(err)
		if got := AdviceFor(k, err) == "" && strings.HasPrefix(k.Next, "holdfast health"); got != want {
			t.Errorf("%v: suggests health = %t, want %t", err, got, want)
		}
	}
}

// The reference pins each error's code, exit code and HTTP status.
func TestReference(t *testing.T) {
	page, pageErr := os.ReadFile("../../../../../docs/reference/errors.md")
	table, tableErr := os.ReadFile("kinds.go")
	if err := errors.Join(pageErr, tableErr); err != nil {
		t.Fatal(err)
	}
	documented := map[string]bool{}
	row := regexp.MustCompile(`(?m)^\|(\w+)\|(?:([\w.]*)\|)??(\d{1,2})\|(\d{3})?`)
	for _, m := range row.FindAllStringSubmatch(strings.NewReplacer("`", "", " ", "", "v2.", "holdfast.").Replace(string(page)), -1) {
		code, sentinel, status := m[1], m[2], m[4]
		documented[code+m[3]] = true
		if !bytes.Contains(table, fmt.Appendf(nil, "%s, %q,", sentinel, code)) {
			t.Errorf("wrong row: %s", m[0])
		}
		if status != "" {
			err := errorWith(code)
			if gotCode, gotStatus := wire.ErrorCode(err); gotCode != code || fmt.Sprint(gotStatus) != status {
				t.Errorf("over HTTP, %v is %s with status %d; the row is %s", err, gotCode, gotStatus, m[0])
			}
		}
	}
	for _, k := range Kinds {
		if got := KindOf(k.Err); got.Code != k.Code || !documented[fmt.Sprint(k.Code, k.Exit)] {
			t.Errorf("%s with exit code %d is undocumented, or hidden by %s", k.Code, k.Exit, got.Code)
		}
	}
}

// errorWith returns an error that an open store can report with this code.
func errorWith(code string) error {
	if code == "stale_lock" {
		return &holdfast.StaleLockError{}
	}
	for _, k := range slices.Backward(Kinds) {
		if k.Code == code && k.Err != v1.ErrInvalidJSON && k.Err != v1.ErrOptions {
			return k.Err
		}
	}
	return nil
}
