package pages

import (
	"os"
	"regexp"
	"testing"
)

// The crash-point table and other pages cite tests as evidence.
func TestCitedTestsExist(t *testing.T) {
	fsys := os.DirFS(root)
	declaration, citation := regexp.MustCompile(`\nfunc (Test\w+)`), regexp.MustCompile("`(Test[A-Z]\\w+)`")
	exists := map[string]bool{}
	for _, text := range readFiles(t, fsys, ".", ".go") {
		for _, m := range declaration.FindAllStringSubmatch(text, -1) {
			exists[m[1]] = true
		}
	}
	for name, text := range readFiles(t, fsys, "docs/internals", ".md") {
		for _, m := range citation.FindAllStringSubmatch(text, -1) {
			if !exists[m[1]] {
				t.Errorf("%s cites %s, which does not exist", name, m[1])
			}
		}
	}
}
