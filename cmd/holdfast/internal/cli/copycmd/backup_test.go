//go:build unix

package copycmd

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/transfer"
)

// Covers files and pipes, and the error code of each refusal.
func TestBackupAndRestore(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "mail", `{"n":1}`, "--id", "a")
	s.Must("enqueue", "mail", `{"n":2}`, "--id", "b")
	claimed := clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "mail", "--lease", "none", "--json"))
	dir := t.TempDir()
	file := filepath.Join(dir, "backup")

	b := clitest.Decode[transfer.BackupReport](t, s.Must("backup", file, "--json"))
	if b.Pending != 2 || b.Released != 1 {
		t.Errorf("%+v", b)
	}
	s.Refused(clierr.ExitRefused, "exists", "backup", file)
	piped := s.Run("backup", "-", "--json")
	if piped.Code != 0 || clitest.Decode[transfer.BackupReport](t, piped.Err).Store != b.Store {
		t.Fatalf("to a pipe: %d, %s", piped.Code, piped.Err)
	}
	if got := (&clitest.Runner{T: t, Dir: s.Dir, TTY: true}).Run("backup", "-"); got.Code != clierr.ExitUsage || got.Out != "" {
		t.Errorf("to a terminal: %+v", got)
	}
	s.Refused(clierr.ExitUsage, "invalid", "backup", filepath.Join(s.Dir, "copy"))
	if got := s.Run("backup", filepath.Join(dir, "no", "copy")); got.Code != clierr.ExitIO || !strings.Contains(got.Err, "parent") {
		t.Errorf("without its parent: %+v", got)
	}
	if got := s.Run("restore", file); got.Code != clierr.ExitRefused || !strings.Contains(got.Err, "--store") {
		t.Errorf("over a store: %+v", got)
	}

	for name, from := range map[string]string{"file": file, "stdin": "-"} {
		r := &clitest.Runner{T: t, Dir: filepath.Join(dir, "restored-"+name)}
		l := clitest.Decode[transfer.BackupReport](t, r.MustFeed(piped.Out, "restore", from, "--json"))
		if l.Store != b.Store || l.Totals != b.Totals {
			t.Errorf("%s: %+v", name, l)
		}
		r.Refused(clierr.ExitUsage, "invalid_receipt", "ack", claimed.Receipt)
		if c := clitest.Decode[clitest.ClaimLine](t, r.Must("claim", "mail", "--json")); c.ID != claimed.ID || c.Attempt != 2 {
			t.Errorf("%s: claimed %+v", name, c)
		}
		r.Must("verify")
	}

	fresh := &clitest.Runner{T: t, Dir: filepath.Join(dir, "fresh")}
	short, other := filepath.Join(dir, "short"), filepath.Join(dir, "other")
	for path, text := range map[string]string{short: piped.Out[:len(piped.Out)-1], other: "{}"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	fresh.Refused(clierr.ExitIO, "io", "restore", filepath.Join(dir, "nowhere"))
	fresh.Refused(clierr.ExitRefused, "bad_backup", "restore", other)
	fresh.Refused(clierr.ExitOperator, "no_store", "status")
	fresh.Refused(clierr.ExitRefused, "bad_backup", "restore", short)
	fresh.Refused(clierr.ExitOperator, "needs_operator", "status")
	if text := fresh.Must("restore", file); !strings.Contains(text, "2 pending") || !strings.Contains(text, "delivered again") {
		t.Errorf("text output: %q", text)
	}
}

// A damaged payload stops each command, and the error names the flag that skips it.
func TestSkipDamaged(t *testing.T) {
	dir := t.TempDir()
	s := &clitest.Runner{T: t, Dir: filepath.Join(dir, "store")}
	s.Must("init")
	s.Must("enqueue", "chat", `"whole"`, "--id", "m")
	flipped := filepath.Join(dir, "flipped")
	if err := os.WriteFile(flipped, []byte(strings.Replace(s.Must("backup", "-"), "whole", "wh0le", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	payloads, err := filepath.Glob(filepath.Join(s.Dir, ".fs-safe-queue-v2", "objects", "*", "payload.json"))
	if err != nil || len(payloads) != 1 || os.WriteFile(payloads[0], []byte(`"wh0le"`), 0o600) != nil {
		t.Fatal(payloads, err)
	}
	if got := s.Run("verify"); got.Code != clierr.ExitOperator || !strings.Contains(got.Err, "cancel or purge") {
		t.Errorf("verify: %+v", got)
	}
	r := &clitest.Runner{T: t}
	for _, args := range [][]string{
		{"backup", filepath.Join(dir, "backup"), "--store", s.Dir},
		{"restore", flipped, "--store", filepath.Join(dir, "restored")},
		{"copy", "--from", s.Dir, "--to", filepath.Join(dir, "copied"), "--all-stopped"},
	} {
		if got := r.Run(args...); got.Code != clierr.ExitRefused || !strings.Contains(got.Err, "chat/m") || !strings.Contains(got.Err, "--skip-damaged") {
			t.Errorf("%s: %+v", args[0], got)
		}
		if got := r.Run(append(args, "--skip-damaged")...); got.Code != 0 || !strings.Contains(got.Out, "skipped chat/m (pending)") {
			t.Errorf("%s: %+v", args[0], got)
		}
	}
	r.Must("restore", filepath.Join(dir, "backup"), "--store", filepath.Join(dir, "backed-up"))
	for _, name := range []string{"backed-up", "restored", "copied"} {
		made := &clitest.Runner{T: t, Dir: filepath.Join(dir, name)}
		made.Must("enqueue", "chat", `"whole"`, "--id", "m")
		made.Must("claim", "chat")
		made.Must("verify")
	}
}

// Creating a file store on a full disk returns the errno, not queue.ErrFull.
func TestFullDestinationAdvice(t *testing.T) {
	for _, errno := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		for name, err := range map[string]error{
			"restore": explainRestoreError(errno, "backup"),
			"copy":    new(command).explain(errno, copyRemedies),
			"salvage": new(command).explain(errno, salvageRemedies),
		} {
			if advice := clierr.DetailsOf(err).Advice; !strings.Contains(advice, "free some space") {
				t.Errorf("%s, %v: advice is %q", name, errno, advice)
			}
		}
	}
}

// A shortWriter accepts a fixed number of bytes and then fails.
type shortWriter struct {
	capacity int
	err      error
}

func (w *shortWriter) Write(b []byte) (int, error) {
	n := min(w.capacity, len(b))
	if w.capacity -= n; n < len(b) {
		return n, w.err
	}
	return n, nil
}

// A write error is reported once, as an incomplete backup and not a store
// error.
func TestBackupWriteError(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "store")}
	s.Must("init")
	s.Must("enqueue", "mail", `"`+strings.Repeat("x", 200_000)+`"`)
	// The length varies by up to 4 bytes, because the header's time has no trailing zeros.
	nearEnd := len(s.Must("backup", "-")) - 5
	for _, c := range []struct {
		err        error
		capacities []int
		wantText   string
	}{
		{syscall.EPIPE, []int{0, 100, nearEnd}, "pipe"},
		{syscall.ENOSPC, []int{100}, "space"},
	} {
		for _, capacity := range c.capacities {
			for _, json := range []bool{false, true} {
				var out strings.Builder
				args := []string{"backup", "-", "--dir", s.Dir}
				if json {
					args = append(args, "--json")
				}
				code := clitest.Run(t.Context(), session.New(strings.NewReader(""), &shortWriter{capacity, c.err}, &out), args)
				output := out.String()
				if code != clierr.ExitIO || strings.Count(output, "\n") != 1 || !strings.Contains(output, c.wantText) ||
					!strings.Contains(output, "incomplete") || strings.Contains(output, s.Dir) {
					t.Errorf("%v after %d bytes: %d, %s", c.err, capacity, code, output)
				}
			}
		}
	}
}
