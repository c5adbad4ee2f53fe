package api

import (
	"slices"
	"strings"
	"testing"
)

// The project's requirements name these dependencies. An import from a test or
// from another dependency does not count.
func TestFileEngineUsesRequiredDependencies(t *testing.T) {
	var imports []string
	for _, line := range goList(t, `{{.ImportPath}} {{join .Imports " "}}`, []string{"-deps", module + "v2"}) {
		if strings.HasPrefix(line, module) {
			imports = append(imports, strings.Fields(line)...)
		}
	}
	for _, path := range []string{"github.com/google/renameio/v2", "github.com/google/uuid", "golang.org/x/sys/unix"} {
		if !slices.Contains(imports, path) {
			t.Errorf("neither v2 nor a package of this module that it uses imports %s", path)
		}
	}
}
