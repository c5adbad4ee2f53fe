//go:build unix

package pages

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// importable lists the packages that a block may use without importing them.
var importable = strings.Fields(`
	context database/sql encoding/json errors expvar fmt log log/slog net/http os
	testing testing/synctest time go.opentelemetry.io/otel/propagation
	example.com/holdfast/otelholdfast example.com/holdfast/queue example.com/holdfast/transfer
	example.com/holdfast/engine/memory example.com/holdfast/engine/redis
	example.com/holdfast/engine/sqlite example.com/holdfast/engine/storeurl
	example.com/holdfast/v2 example.com/holdfast/worker example.com/holdfast/web
	example.com/holdfast/worker/workertest
	example.com/holdfast/termux example.com/holdfast/web/prom github.com/prometheus/client_golang/prometheus`)

func (b block) isProgram() bool {
	_, err := parser.ParseFile(token.NewFileSet(), "", b.code, parser.PackageClauseOnly)
	return b.info == "go" && err == nil
}

// goFile turns a block into a source file whose errors point to the page.
func goFile(p page, b block) []byte {
	code := fmt.Sprintf("//line %s:%d\n%s", p.name, b.line, b.code)
	if b.isProgram() {
		return []byte(code)
	}
	header := "package docs\n"
	if _, err := parser.ParseFile(token.NewFileSet(), "", header+code, 0); err != nil {
		code = "func _(ctx context.Context, store queue.Store) error {{\n" + code + "}; return nil }\n"
	}
	file, _ := parser.ParseFile(token.NewFileSet(), "", header+code, 0) // the compiler reports errors
	used := map[string]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		if s, ok := n.(*ast.SelectorExpr); ok {
			used[types.ExprString(s.X)] = true
		}
		return true
	})
	for _, pkg := range importable {
		if used[path.Base(strings.TrimSuffix(pkg, "/v2"))] {
			header += fmt.Sprintf("import %q\n", pkg)
		}
	}
	return []byte(header + code)
}

// runGo runs the go command in this module.
func runGo(t *testing.T, args ...string) error {
	if testing.Short() || testrun.RaceDetector() {
		t.Skip("runs the compiler")
	}
	if out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("go %s: %w\n%s", args[0], err, out)
	}
	return nil
}

// buildProgram builds a block that is a whole program and returns its path.
func buildProgram(t *testing.T, p page, b block) (string, error) {
	program := filepath.Join(t.TempDir(), "main")
	check(t, os.WriteFile(program+".go", goFile(p, b), 0o600))
	return program, runGo(t, "build", "-o", program, program+".go")
}

// testGoBlocks compiles the pages' Go blocks and runs the tests among them,
// together with any extra test files.
func testGoBlocks(t *testing.T, pages []page, files ...[]byte) error {
	for _, p := range pages {
		for _, b := range p.blocks {
			if b.isProgram() {
				if _, err := buildProgram(t, p, b); err != nil {
					return err
				}
			} else if b.info == "go" {
				files = append(files, goFile(p, b))
			}
		}
	}
	dir, args := t.TempDir(), []string{"test", "-vet=off"}
	for i, text := range files {
		name := filepath.Join(dir, fmt.Sprintf("block%d_test.go", i))
		check(t, os.WriteFile(name, text, 0o600))
		args = append(args, name)
	}
	return runGo(t, args...)
}

func TestGoBlocks(t *testing.T) {
	testrun.NeedFull(t, "compiles every guide")
	tests, err := os.ReadFile("testdata/guides_test.go")
	check(t, err)
	check(t, testGoBlocks(t, readPages(t, "docs"), tests))
}

func TestBadGoBlocksAreCaught(t *testing.T) {
	for name, code := range map[string]string{
		"statement":   "\nstore.Push(ctx)",
		"declaration": "\nvar _ queue.Missing",
		"syntax":      "\nreturn )",
		"program":     "package main\nfunc main() { fmt.Println() }",
		"test":        "\nfunc TestIt(t *testing.T) { t.Error() }",
	} {
		if name != "statement" && !testrun.Full() {
			continue
		}
		err := testGoBlocks(t, []page{pageWith("go", code)})
		if err == nil || !strings.Contains(err.Error(), "page.md:3") {
			t.Errorf("%s: got %v, want an error at page.md:3", name, err)
		}
	}
}
