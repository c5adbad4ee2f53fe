//go:build unix

package cli

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	holdfast "example.com/holdfast/v2"
)

// offered returns the completions for a command line.
func offered(s *clitest.Runner, args ...string) []string {
	s.T.Helper()
	got := s.Run(append([]string{"__complete"}, args...)...)
	rows := clitest.Lines(got.Out)
	if got.Code != 0 || len(rows) == 0 || !strings.HasPrefix(rows[len(rows)-1], ":") {
		s.T.Fatalf("complete %q: exit %d\n%s%s", args, got.Code, got.Out, got.Err)
	}
	return rows[:len(rows)-1]
}

func TestCompletionOfNames(t *testing.T) {
	s := clitest.NewStore(t)
	for _, id := range []string{"one", "only", "two"} {
		s.Must("enqueue", "chat", "1", "--id", id)
	}
	s.Must("enqueue", "bot/in", "1", "--id", "bad")
	receiptOf := func(queue string) string {
		return clitest.Decode[clitest.ClaimLine](t, s.Must("claim", queue, "--json")).Receipt
	}
	s.Must("set", "--queue", "bot/in", "failed_namespace=dead")
	s.Must("fail", receiptOf("bot/in"), "--error", "no")
	s.Must("fail", receiptOf("chat"), "--error", "no")
	before := clitest.TreeOf(t, s.Dir)
	for _, c := range []struct {
		line string
		want []string
	}{
		{"claim ", []string{"bot/in", "chat"}},
		{"claim b", []string{"bot/in"}},
		{"claim chat ", nil},
		{"enqueue c", []string{"chat"}},
		{"wait chat ", []string{"bot/in"}},
		{"show chat ", []string{"one", "only", "two"}},
		{"load chat o", []string{"only"}},
		{"show chat only ", nil},
		{"show ../x ", nil},
		{"load chat t", []string{"two"}},
		{"reprocess ", []string{"bot/in", "chat"}},
		{"reprocess chat ", []string{"one"}},
		{"reprocess --namespace dead --failed-name ", []string{"bad"}},
		{"reprocess --namespace ", []string{"dead"}},
		{"purge bot/in b", []string{"bad"}},
		{"purge chat one ", nil},
		{"failures ", []string{"bot/in", "chat"}},
		{"set --queue c", []string{"chat"}},
		{"init --on-dead-owner ", []string{"stop", "recover"}},
		{"enqueue chat --if-exists ", []string{"refuse", "keep", "replace"}},
		{"completion p", []string{"powershell"}},
	} {
		if got := offered(s, strings.Split(c.line, " ")...); !slices.Equal(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.line, got, c.want)
		}
	}
	if after := clitest.TreeOf(t, s.Dir); !maps.Equal(after, before) {
		t.Errorf("completing changed the store")
	}
}

// An unreadable store yields no completions and no error output.
func TestCompletionIsSilent(t *testing.T) {
	empty := t.TempDir()
	broken := newBrokenStore(t)
	for name, s := range map[string]*clitest.Runner{
		"no directory": {T: t, Dir: filepath.Join(empty, "none")},
		"no store":     {T: t, Dir: empty},
		"corrupt":      {T: t, Dir: broken},
		"refused": {T: t, Dir: empty, Engine: &session.Engine{OpenReadOnly: func(context.Context, string, *holdfast.Options) (session.FileStore, error) {
			return nil, errors.New("refused")
		}}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, line := range []string{"claim ", "show chat ", "reprocess ", "reprocess --namespace "} {
				if got := offered(s, strings.Split(line, " ")...); len(got) > 0 {
					t.Errorf("%q: got %q", line, got)
				}
			}
		})
	}
}

// Completion does not block on a held or stale lock.
func TestCompletionDoesNotWait(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	lock, err := os.Open(filepath.Join(s.Dir, ".fs-safe-queue-v2", ".state-transfer.lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	if got := offered(s, "claim", ""); !slices.Equal(got, []string{"chat"}) {
		t.Errorf("while the lock is held: got %q", got)
	}
}

// The completion tables name only existing commands and flags.
func TestCompletionTables(t *testing.T) {
	var out, errs bytes.Buffer
	root := newRoot(session.New(strings.NewReader(""), &out, &errs))
	flags := map[string]bool{}
	for _, c := range allCommands(root) {
		for flag := range flagNames {
			flags[flag] = flags[flag] || c.Flags().Lookup(flag) != nil
		}
		for flag := range flagValues {
			flags[flag] = flags[flag] || c.Flags().Lookup(flag) != nil
		}
		name := commandName(c)
		takes := strings.Contains(c.Use, "QUEUE") && !strings.Contains(c.Use, "--queue QUEUE") || strings.Contains(c.Use, "NAME...") || strings.HasSuffix(c.Use, " NAME")
		if _, ok := operandSpecs[name]; ok != takes && !c.Hidden {
			t.Errorf("%s (%s): offers %v, takes names %v", name, c.Use, ok, takes)
		}
	}
	for name := range operandSpecs {
		if c, _, err := root.Find(strings.Fields(name)); err != nil || commandName(c) != name {
			t.Errorf("no command %q", name)
		}
	}
	for flag, exists := range flags {
		if !exists {
			t.Errorf("no command has --%s", flag)
		}
	}
}

// newBrokenStore creates a store with a corrupt state file.
func newBrokenStore(t *testing.T) string {
	t.Helper()
	s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "store")}
	s.Must("init")
	if err := os.WriteFile(filepath.Join(s.Dir, ".fs-safe-queue-v2", "state.json"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	return s.Dir
}
