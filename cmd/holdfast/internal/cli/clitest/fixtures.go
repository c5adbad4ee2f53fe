//go:build unix

package clitest

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
	"unicode"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
)

// ClaimLine lists exactly the fields of claim --json.
type ClaimLine struct {
	Receipt    string          `json:"receipt"`
	Queue      string          `json:"queue"`
	ID         string          `json:"id"`
	Generation string          `json:"generation"`
	Attempt    uint64          `json:"attempt"`
	Fence      uint64          `json:"fence"`
	Deadline   *time.Time      `json:"deadline"`
	Key        string          `json:"key"`
	EnqueuedAt time.Time       `json:"enqueued_at"`
	Error      string          `json:"error"`
	Failures   uint64          `json:"failures"`
	Expiries   uint64          `json:"expiries"`
	Payload    json.RawMessage `json:"payload"`
}

const (
	ImportLock    = ".fs-safe-transfer-0123456789abcdef0123456789abcdef.lock"
	ImportOldLock = "{\"ownerToken\":\"me\",\"createdAt\":\"2026-01-01T00:00:00.000Z\"}"
)

// ImportDirs creates a v1 queue directory and its failed directory. File names
// start with "q/" or "f/" to select one.
func ImportDirs(t *testing.T, files map[string]string) (from, failed string) {
	t.Helper()
	base := t.TempDir()
	from, failed = filepath.Join(base, "q"), filepath.Join(base, "f")
	for _, dir := range []string{from, failed} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range files {
		path := filepath.Join(base, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return from, failed
}

// TreeOf describes every file: name, mode, time and content.
func TreeOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	tree := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		what := fmt.Sprint(info.Mode(), info.ModTime().UnixNano())
		if info.Mode().IsRegular() {
			content, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			what += fmt.Sprintf(" %x", sha256.Sum256(content))
		}
		tree[path] = what
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// Claimed enqueues a message and claims it.
func (s *Runner) Claimed(q, id, lease string) ClaimLine {
	s.T.Helper()
	s.Must("enqueue", q, `"`+id+`"`, "--id", id)
	return s.Claim(q, id, "--lease", lease)
}

// Claim claims one message and checks that it has the given ID.
func (s *Runner) Claim(q, id string, flags ...string) ClaimLine {
	s.T.Helper()
	c := Decode[ClaimLine](s.T, s.Must(append([]string{"claim", q, "--json"}, flags...)...))
	if c.ID != id {
		s.T.Fatalf("claimed %s, want %s", c.ID, id)
	}
	return c
}

// Entry returns the only live message of a queue.
func (s *Runner) Entry(q string) display.EntryLine {
	s.T.Helper()
	return Decode[display.EntryLine](s.T, s.Must("ls", q, "--state", "live", "--json"))
}

// Listing returns the live messages of a queue as ls --json prints them.
func (s *Runner) Listing(q string) string {
	s.T.Helper()
	return s.Must("ls", q, "--state", "live", "--json")
}

// UnsafeIn returns the control characters in text, except for newlines.
func UnsafeIn(text string) (found []string) {
	for _, r := range text {
		if unicode.IsControl(r) && r != '\n' || strings.ContainsRune("\u200b\u202e\u2066\ufeff", r) {
			found = append(found, fmt.Sprintf("%U", r))
		}
	}
	return found
}

// Within polls done until it returns true, and fails the test after 30 seconds.
func Within(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); !done(); {
		if time.Now().After(end) {
			t.Fatalf("timed out after 30 s waiting for: %s", what)
		}
	}
}

// RunWork runs work --until-complete with retry delays of one millisecond.
func (s *Runner) RunWork(name string, more ...string) Result {
	s.T.Helper()
	args := []string{"work", name, "--until-complete", "--base-delay", "1ms", "--max-delay", "1ms"}
	return s.Run(append(args, more...)...)
}

// FIFO makes a FIFO beside the store.
func (s *Runner) FIFO(suffix string) string {
	s.T.Helper()
	if err := syscall.Mkfifo(s.Dir+suffix, 0o600); err != nil {
		s.T.Fatal(err)
	}
	return s.Dir + suffix
}
