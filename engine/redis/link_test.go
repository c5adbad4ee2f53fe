package redis

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/engine/redis/internal/conn"
	"example.com/holdfast/internal/crashtest/testrun"
)

// Lua's limits on local names apply to each linked script in its own way.
func TestLinkedScriptsCompile(t *testing.T) {
	testrun.NeedFull(t, "compiles a script for every call")
	f := newFixture(t, startServer(t))
	parts := chunks()
	var entries []string
	for _, c := range slices.Concat(parts[:]...) {
		if name, ok := strings.CutPrefix(c.name, "calls."); ok {
			entries = append(entries, name)
		}
	}
	for _, entry := range entries {
		program := link(append([]string{entry}, commonEntries...))
		script := conn.NewProgram("local function unused() " + program + " end return function() return 1 end")
		if _, err := f.r.conn.Read(t.Context(), conn.Call{Script: script}); err != nil {
			t.Errorf("%s: %v", entry, err)
		}
	}
}

// In a linked script, these names are not visible after the rare files.
func TestLaterFilesUseNoLocalsOfRareFiles(t *testing.T) {
	later := map[string]bool{}
	for _, c := range chunks()[2] {
		for _, word := range regexp.MustCompile(`--.*|'[^']*'|[.:]?\.?\w+`).FindAllString(c.text, -1) {
			later[strings.TrimPrefix(word, "..")] = true
		}
	}
	declaration := regexp.MustCompile(`(?m)^local (?:function )?(\w+(?:, \w+)*)`)
	for _, m := range declaration.FindAllStringSubmatch(joinFiles(rareSharedFiles, "", ""), -1) {
		for name := range strings.SplitSeq(m[1], ", ") {
			if later[name] {
				t.Errorf("%s is used after the rare files; move it to a shared file", name)
			}
		}
	}
}
