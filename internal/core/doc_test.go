package core

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestReadingOrderNamesEveryFile(t *testing.T) {
	var listed []string
	row := regexp.MustCompile(`(?m)^//\t(\w+\.go) `)
	for _, match := range row.FindAllStringSubmatch(string(must(os.ReadFile("doc.go"))), -1) {
		listed = append(listed, match[1])
	}
	files := must(filepath.Glob("*.go"))
	for _, file := range files {
		if file != "doc.go" && !strings.HasSuffix(file, "_test.go") && !slices.Contains(listed, file) {
			t.Errorf("add %s to the reading order in doc.go", file)
		}
	}
	for _, file := range listed {
		if !slices.Contains(files, file) {
			t.Errorf("doc.go lists %s, which does not exist", file)
		}
	}
}
