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

const root = "../../.."

// A page is a Markdown file, split into fenced blocks and everything else.
type page struct {
	name   string // relative to the repository
	prose  string
	blocks []block
}

type block struct {
	info string // the text after the opening fence
	line int    // where the code starts
	code string
}

var (
	fenced     = regexp.MustCompile("(?ms)^ *```([^\n]*)\n(.*?)^ *```$")
	inlineCode = regexp.MustCompile("`([^`]+)`")
)

func parsePage(name, text string) page {
	p := page{name: name, prose: fenced.ReplaceAllString(text, "")}
	for _, m := range fenced.FindAllStringSubmatchIndex(text, -1) {
		line := 1 + strings.Count(text[:m[4]], "\n")
		p.blocks = append(p.blocks, block{text[m[2]:m[3]], line, text[m[4]:m[5]]})
	}
	return p
}

// readFiles returns the contents of the files with an extension, by name.
func readFiles(t *testing.T, fsys fs.FS, dir, ext string) map[string]string {
	t.Helper()
	files := map[string]string{}
	check(t, fs.WalkDir(fsys, dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "dist", "node_modules"}, d.Name()):
			return fs.SkipDir
		case path.Ext(name) != ext:
			return nil
		}
		text, err := fs.ReadFile(fsys, name)
		files[name] = string(text)
		return err
	}))
	if len(files) == 0 {
		t.Fatalf("no %s files in %s", ext, dir)
	}
	return files
}

// readPages returns the pages below a directory of the repository.
func readPages(t *testing.T, dir string) (pages []page) {
	t.Helper()
	for name, text := range readFiles(t, os.DirFS(root), dir, ".md") {
		pages = append(pages, parsePage(name, text))
	}
	slices.SortFunc(pages, func(a, b page) int { return strings.Compare(a.name, b.name) })
	return pages
}

// pageWith returns a page that has one block.
func pageWith(info, code string) page {
	return parsePage("page.md", "```"+info+"\n"+code+"\n```\n")
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
