package pages

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	// link matches inline links and images, link definitions and HTML attributes.
	link        = regexp.MustCompile(`(?m)(?:\]\(|^\[[^]^]+\]: +|\b(?:src|srcset|href)=")([^)"\s]+)`)
	docsPath    = regexp.MustCompile(`\bdocs/[\w/-]+\.md(?:#[\w-]+)?`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
)

// brokenLinks returns "FILE: TARGET" for each missing file or heading.
func brokenLinks(t *testing.T, fsys fs.FS) (broken []string) {
	pages := readFiles(t, fsys, ".", ".md")
	follow := func(from, dir, target string) {
		file, anchor, _ := strings.Cut(target, "#")
		name := from
		if file != "" {
			name = path.Join(dir, file)
		}
		_, err := fs.Stat(fsys, name)
		if err != nil || anchor != "" && !hasHeading(parsePage(name, pages[name]), anchor) {
			broken = append(broken, from+": "+target)
		}
	}
	for name, text := range pages {
		prose := inlineCode.ReplaceAllString(parsePage(name, text).prose, "")
		for _, m := range link.FindAllStringSubmatch(prose, -1) {
			if !strings.Contains(m[1], ":") { // not a URL
				follow(name, path.Dir(name), m[1])
			}
		}
	}
	for name, text := range readFiles(t, fsys, ".", ".go") {
		for line := range strings.Lines(text) {
			if strings.Contains(line, ".md") && !strings.Contains(line, "https://") {
				for _, target := range docsPath.FindAllString(line, -1) {
					follow(name, ".", target)
				}
			}
		}
	}
	slices.Sort(broken)
	return broken
}

func hasHeading(p page, anchor string) bool {
	return slices.ContainsFunc(heading.FindAllStringSubmatch(p.prose, -1), func(m []string) bool {
		title := punctuation.ReplaceAllString(strings.ToLower(m[1]), "")
		return strings.ReplaceAll(title, " ", "-") == anchor
	})
}

func TestLinks(t *testing.T) {
	for _, broken := range brokenLinks(t, os.DirFS(root)) {
		t.Error(broken)
	}
}

func TestBrokenLinksAreCaught(t *testing.T) {
	const docs = "docs/" // keeps TestLinks from following these paths
	got := brokenLinks(t, fstest.MapFS{
		docs + "a.md": {Data: []byte("## 1. Use `it`\n[ok](#1-use-it) [ok](../b.md) [ok](https://x.org) `f[T](x)`")},
		"b.md":        {Data: []byte("```sh\n# comment\n```\n[a](#comment) ![b](b.png) <img src=\"c.svg\">\n[d]: d.md")},
		"c.go":        {Data: []byte("// See " + docs + "a.md and " + docs + "gone.md.")},
	})
	want := []string{"b.md: #comment", "b.md: b.png", "b.md: c.svg", "b.md: d.md", "c.go: " + docs + "gone.md"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
