package pages

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

var testCitation = regexp.MustCompile("`(Test[A-Z]\\w+(?:/[^`]*)?)`")

// The pages about internals cite tests as evidence.
func TestCitedTestsExist(t *testing.T) {
	fsys := os.DirFS(root)
	known := testNames(t, fsys)
	for name, text := range readFiles(t, fsys, "docs/internals", ".md") {
		for _, cited := range unknownTests(text, known) {
			t.Errorf("%s cites %s, which does not exist", name, cited)
		}
	}
}

func TestWrongTestNamesAreFound(t *testing.T) {
	known := testNames(t, fstest.MapFS{
		"cli/script_test.go":            {Data: []byte("package cli\nfunc TestScripts()")},
		"cli/testdata/all/health.txtar": {},
		"conformance/run.go": {Data: []byte(`package conformance
			var groups = []group{{"load", loadCases}, {"matrix", matrixCases()}}
			var loadCases = []testCase{{"no such message", loadNotFound}}
			func loadNotFound(s *fixture) { s.put("mail") }
			func matrixCases() []testCase { return casesOf(events) }
			var events = []event{gone.named("acked, twice")}`)},
	})
	for cited, exists := range map[string]bool{
		"TestScripts":                          true,
		"TestScript":                           false,
		"TestScripts/file-health.txtar":        true,
		"TestScripts/file-wealth.txtar":        false,
		"TestConformance/load":                 true,
		"TestConformance/lode":                 false,
		"TestConformance/load/no such message": true,
		"TestConformance/load/no such":         false,
		"TestConformance/load/mail":            false,
		"TestConformance/load/acked, twice":    false,
		"TestConformance/matrix/acked, twice":  true,
	} {
		if unknown := unknownTests("See `"+cited+"`.", known); (len(unknown) == 0) != exists {
			t.Errorf("%s: reported %q as unknown, but exists is %t", cited, unknown, exists)
		}
	}
}

// unknownTests returns the tests that a page cites and that are not known.
func unknownTests(text string, known map[string]bool) (unknown []string) {
	for _, m := range testCitation.FindAllStringSubmatch(text, -1) {
		if !known[m[1]] {
			unknown = append(unknown, m[1])
		}
	}
	return unknown
}

// testNames returns the names that a page may cite: test functions, the groups
// and cases of the conformance suite, and scripts as they run on the file engine.
func testNames(t *testing.T, fsys fs.FS) map[string]bool {
	known := map[string]bool{}
	suite := map[string]ast.Node{}
	for name, text := range readFiles(t, fsys, ".", ".go") {
		for _, m := range testDeclaration.FindAllStringSubmatch(text, -1) {
			known[m[1]] = true
		}
		if path.Base(path.Dir(name)) == "conformance" {
			maps.Copy(suite, caseLists(t, name, text))
		}
	}
	for name := range readFiles(t, fsys, ".", ".txtar") {
		if slices.Contains([]string{"all", "file"}, path.Base(path.Dir(name))) {
			known["TestScripts/file-"+path.Base(name)] = true
		}
	}
	groups, ok := suite["groups"].(*ast.CompositeLit)
	if !ok {
		t.Fatal("the conformance suite has no list named groups")
	}
	for _, group := range groups.Elts {
		names := stringsOf(group, suite, map[string]bool{})
		prefix := "TestConformance/" + names[0]
		known[prefix] = true
		for _, name := range names[1:] {
			known[prefix+"/"+name] = true
		}
	}
	return known
}

// caseLists returns the declarations of a file that may list conformance cases:
// its variables, and its functions whose names end in "Cases".
func caseLists(t *testing.T, name, text string) map[string]ast.Node {
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	check(t, err)
	lists := map[string]ast.Node{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if strings.HasSuffix(n.Name.Name, "Cases") {
				lists[n.Name.Name] = n.Body
			}
			return false
		case *ast.ValueSpec:
			for i, value := range n.Values {
				lists[n.Names[i].Name] = value
			}
			return false
		}
		return true
	})
	return lists
}

// stringsOf returns the string literals of a node, and of the lists that it
// refers to, in source order. It leaves out those of function literals.
func stringsOf(node ast.Node, lists map[string]ast.Node, seen map[string]bool) (found []string) {
	ast.Inspect(node, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.BasicLit:
			if text, err := strconv.Unquote(n.Value); err == nil {
				found = append(found, text)
			}
		case *ast.Ident:
			if list, ok := lists[n.Name]; ok && !seen[n.Name] {
				seen[n.Name] = true
				found = append(found, stringsOf(list, lists, seen)...)
			}
		}
		return true
	})
	return found
}
