package pages

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	testDeclaration = regexp.MustCompile(`\nfunc (Test\w+)`)
	runFlag         = regexp.MustCompile(`(?:go|\$\(GO\)) test .*-run '([^'/]+)`)
	packageArgument = regexp.MustCompile(` \./(\S+)`)
	alternatives    = regexp.MustCompile(`^(.*)\((.*)\)(.*)$`)
)

// "go test -run" succeeds if its pattern matches nothing, so a test that moves
// would silently drop out of a script.
func TestRunPatternsMatchTests(t *testing.T) {
	fsys := os.DirFS(root)
	tests := map[string][]string{} // by directory
	for name, text := range readFiles(t, fsys, ".", ".go") {
		for _, m := range testDeclaration.FindAllStringSubmatch(text, -1) {
			tests[path.Dir(name)] = append(tests[path.Dir(name)], m[1])
		}
	}
	scripts := readFiles(t, fsys, "docs/internals", ".md")
	for _, name := range []string{"Makefile", ".ci/run", ".ci/check-all", "CONTRIBUTING.md"} {
		text, err := fs.ReadFile(fsys, name)
		check(t, err)
		scripts[name] = string(text)
	}

	commands := 0
	for name, text := range scripts {
		for line := range strings.Lines(text) {
			m := runFlag.FindStringSubmatch(line)
			if m == nil {
				continue
			}
			commands++
			pattern := strings.ReplaceAll(m[1], "$$", "$") // as make does
			var all []string
			for _, argument := range packageArgument.FindAllStringSubmatch(line, -1) {
				names := testsIn(tests, argument[1])
				if !anyMatch(names, pattern) {
					t.Errorf("%s: %q matches no test in %s", name, pattern, argument[1])
				}
				all = append(all, names...)
			}
			for _, part := range expand(pattern) {
				if !anyMatch(all, part) {
					t.Errorf("%s: %q matches no test of its command", name, part)
				}
			}
		}
	}
	if commands == 0 {
		t.Error("found no command")
	}
}

// testsIn returns the tests of the packages that an argument of go test selects.
func testsIn(tests map[string][]string, argument string) (names []string) {
	parent, recursive := strings.CutSuffix(argument, "/...")
	for dir, list := range tests {
		if dir == parent || recursive && strings.HasPrefix(dir, parent+"/") {
			names = append(names, list...)
		}
	}
	return names
}

// expand returns a pattern for each alternative in "a|b" or "x(a|b)y".
func expand(pattern string) (parts []string) {
	m := alternatives.FindStringSubmatch(pattern)
	if m == nil {
		return strings.Split(pattern, "|")
	}
	for part := range strings.SplitSeq(m[2], "|") {
		parts = append(parts, m[1]+part+m[3])
	}
	return parts
}

func anyMatch(names []string, pattern string) bool {
	return slices.ContainsFunc(names, regexp.MustCompile(pattern).MatchString)
}
