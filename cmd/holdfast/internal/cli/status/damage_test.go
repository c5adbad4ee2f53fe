//go:build unix

package status_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
)

func TestStatusShowsADamagedIndex(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "store")}
	s.Must("init")
	fill := func(name string) {
		var lines strings.Builder
		for i := range 1000 { // enough to flush the write buffer
			fmt.Fprintf(&lines, `{"id":"%0100d","payload":1}`+"\n", i)
		}
		s.MustFeed(lines.String(), "enqueue", name, "--ndjson")
	}
	fill("a")
	segments, _ := filepath.Glob(filepath.Join(s.Dir, "*/objects/*/index.json"))
	for _, path := range segments {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if data[0] == '{' { // no lookup needs this byte, but a compaction checks it
			data[0] = 'X'
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	fill("b")
	if out := s.Must("status"); !strings.Contains(out, "index.json") || !strings.Contains(out, "holdfast salvage") {
		t.Errorf("status printed:\n%s", out)
	}
	if out := s.Must("status", "--json"); !strings.Contains(out, `"damage":[{"code":"index"`) {
		t.Errorf("status --json printed: %s", out)
	}
}
