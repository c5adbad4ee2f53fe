package api

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// testOnlyModules are large or unusual modules that no user should have to fetch.
var testOnlyModules = []string{"porcupine", "pgregory.net/rapid", "go-seccomp-bpf", "chromedp", "go-fuse"}

// "go mod tidy" records a checksum for everything that the tests of an imported
// package need, whether that package is imported directly or not.
func TestUsersDoNotFetchTestModules(t *testing.T) {
	var libraries []string
	for _, name := range []string{"queue", "worker", "v2", "engine/memory", "engine/redis", "engine/sqlite", "otelholdfast", "transfer", "web"} {
		libraries = append(libraries, module+name)
	}
	var imported []string
	for _, path := range goList(t, "{{.ImportPath}}", append([]string{"-deps"}, libraries...)) {
		if strings.HasPrefix(path, module) {
			imported = append(imported, path)
		}
	}
	const testDeps = `{{if eq .Name "main"}}{{.ImportPath}} {{.Deps}}{{end}}`
	for _, line := range goList(t, testDeps, append([]string{"-test"}, imported...)) {
		binary, deps, _ := strings.Cut(line, " ")
		for _, name := range testOnlyModules {
			if strings.Contains(deps, name) {
				t.Errorf("%s needs %s: move those tests into a package that the library does not import", binary, name)
			}
		}
	}

	sums, err := os.ReadFile("../../../testdata/consumer/go.sum")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range testOnlyModules {
		if strings.Contains(string(sums), name) {
			t.Errorf("testdata/consumer/go.sum lists %s", name)
		}
	}
}

// goList returns the lines that "go list" prints for Linux.
func goList(t *testing.T, format string, args []string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-f", format}, args...)...)
	cmd.Env = append(os.Environ(), "GOOS=linux", "GOARCH=amd64")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list %q: %v, %d bytes of output", args, err, len(out))
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}
