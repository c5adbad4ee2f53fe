//go:build unix

package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/bench/load"
	"example.com/holdfast/internal/crashtest/testrun"
)

func TestMain(m *testing.M) {
	load.Child() // does not return in a child process
	os.Exit(testrun.CheckLeaks(m))
}

// TestRun checks the tables, output file and cleanup of a minimal run.
func TestRun(t *testing.T) {
	dir := t.TempDir()
	out := filepath.Join(dir, "bench", "results.md")
	var stdout, log bytes.Buffer
	err := run(t.Context(), []string{
		"-dir", dir, "-publish", dir, "-reps", "1", "-messages", "2", "-limit", "1ms",
		"-only", "one,combined,worker,service,latency,four,1k,cpu,v1", "-peers", "holdfast,control,single,bolt,floor-rename",
	}, &stdout, &log)
	if err != nil {
		t.Fatal(err, log.String())
	}
	page := stdout.String()
	for _, want := range []string{
		"| `off` (A/A control) | 4 | ", "| `require` | ", "| bbolt | one process only |", "| Holdfast file | bare | 1 | 2 | ", "| Holdfast file, one process | ",
		"| Holdfast file | service | 64 | 16 | ", "| Holdfast file | default | ", "| 1,000 | ", "- **bbolt**: ",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is missing", want)
		}
	}
	if text, err := os.ReadFile(out); err != nil || len(text) == 0 || !strings.HasSuffix(page, string(text)) {
		t.Errorf("the file is not what was printed: %v, %d and %d bytes", err, len(text), len(page))
	}
	for _, word := range []string{dir, "NaN", "Inf", "%!"} {
		if strings.Contains(page, word) {
			t.Errorf("the page has %q", word)
		}
	}
	if left, err := filepath.Glob(filepath.Join(dir, "holdfast-bench-*")); err != nil || len(left) > 0 {
		t.Errorf("left: %q, %v", left, err)
	}
	if t.Failed() {
		t.Log(page)
	}
}

func TestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	dir := t.TempDir()
	err := run(ctx, []string{"-dir", dir, "-publish", dir, "-only", "one", "-peers", "bolt"}, io.Discard, io.Discard)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}

func TestParse(t *testing.T) {
	for name, c := range map[string]struct {
		args             string
		peers, workloads int // zero if an error is expected
	}{
		"picked":          {"-peers redis,holdfast -only one,64", 2, 2},
		"deep":            {"-peers bolt -only 1m -deep", 1, 1},
		"not deep":        {"-peers bolt -only 1m", 0, 0},
		"an unknown peer": {"-peers kafka", 0, 0},
		"no repetition":   {"-reps 0", 0, 0},
		"no message":      {"-messages 0", 0, 0},
		"no time":         {"-limit 0s", 0, 0},
		"extra argument":  {"-peers bolt one", 0, 0},
	} {
		o, err := parse(strings.Fields(c.args), io.Discard)
		if (err != nil) != (c.peers == 0) || err == nil && (len(o.peers) != c.peers || len(o.workloads) != c.workloads) {
			t.Errorf("%s: got %d peers and %d workloads, %v", name, len(o.peers), len(o.workloads), err)
		}
	}
}

func TestHelp(t *testing.T) {
	var log bytes.Buffer
	if err := run(t.Context(), []string{"-help"}, io.Discard, &log); err != nil || !strings.Contains(log.String(), "-messages") {
		t.Errorf("got %v and %q", err, log.String())
	}
}

func TestList(t *testing.T) {
	var out bytes.Buffer
	if err := run(t.Context(), []string{"-list", "-package", t.TempDir()}, &out, io.Discard); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"  one ", "  holdfast ", "(skipped: not installed; see -package)"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, out.String())
		}
	}
}
