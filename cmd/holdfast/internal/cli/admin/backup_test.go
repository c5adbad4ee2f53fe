//go:build unix

package admin

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
)

type restoredLine struct {
	Dir string `json:"dir"`
	filestore.Restored
}

// Covers directory and tar backups, and the error code of each refusal.
func TestBackupAndRestore(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "mail", `{"n":1}`, "--id", "a")
	s.Must("enqueue", "mail", `{"n":2}`, "--id", "b")
	claimed := clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "mail", "--lease", "none", "--json"))
	dir := t.TempDir()
	copied, tape := filepath.Join(dir, "copy"), filepath.Join(dir, "copy.tar")

	b := clitest.Decode[filestore.BackupReport](t, s.Must("backup", copied, "--json"))
	if b.Messages != 2 || b.Files != 4 || b.Bytes == 0 {
		t.Errorf("%+v", b)
	}
	if got := s.Run("backup", copied); got.Code != clierr.ExitRefused || !strings.Contains(got.Err, "another directory") {
		t.Errorf("second backup: %+v", got)
	}
	got := s.Run("backup", "-", "--json")
	if got.Code != 0 || clitest.Decode[filestore.BackupReport](t, got.Err).Store != b.Store || os.WriteFile(tape, []byte(got.Out), 0o600) != nil {
		t.Fatalf("as a stream: %d, %s", got.Code, got.Err)
	}
	if got := (&clitest.Runner{T: t, Dir: s.Dir, TTY: true}).Run("backup", "-"); got.Code != clierr.ExitUsage || got.Out != "" {
		t.Errorf("to a terminal: %+v", got)
	}
	s.Refused(clierr.ExitUsage, "invalid", "backup", filepath.Join(s.Dir, "copy"))
	if got := s.Run("backup", filepath.Join(dir, "no", "copy")); got.Code != clierr.ExitIO || !strings.Contains(got.Err, "parent") {
		t.Errorf("without its parent: %+v", got)
	}
	if got := (&clitest.Runner{T: t, Dir: copied}).Run("restore", copied); got.Code != clierr.ExitRefused || strings.Contains(got.Err, "init") || !strings.Contains(got.Err, "--store") {
		t.Errorf("into the backup: %+v", got)
	}
	s.Refused(clierr.ExitRefused, "exists", "restore", copied)
	if got := s.Run("restore", copied); !strings.Contains(got.Err, "--store") {
		t.Errorf("over a store: %q", got.Err)
	}

	for name, from := range map[string]string{"directory": copied, "file": tape, "stdin": "-"} {
		r := &clitest.Runner{T: t, Dir: filepath.Join(dir, "restored-"+name)}
		l := clitest.Decode[restoredLine](t, r.MustFeed(got.Out, "restore", from, "--json"))
		if l.Dir != r.Dir || l.CopyOf != b.Store || l.Store == b.Store || l.Returned != 1 || l.Messages != 2 {
			t.Errorf("%s: %+v", name, l)
		}
		r.Refused(clierr.ExitUsage, "invalid_receipt", "ack", claimed.Receipt)
		if c := clitest.Decode[clitest.ClaimLine](t, r.Must("claim", "mail", "--json")); c.ID != claimed.ID || c.Attempt != 2 {
			t.Errorf("%s: claimed %+v", name, c)
		}
		r.Must("verify")
	}
	text := (&clitest.Runner{T: t, Dir: filepath.Join(dir, "told")}).Must("restore", copied)
	if !strings.Contains(text, "restored a store in ") || !strings.Contains(text, "delivered again") {
		t.Errorf("text output: %q", text)
	}

	fresh := &clitest.Runner{T: t, Dir: filepath.Join(dir, "fresh")}
	if err := os.Remove(filepath.Join(copied, "manifest.json")); err != nil {
		t.Fatal(err)
	}
	if l := clitest.Decode[session.ErrorLine](t, fresh.Refused(clierr.ExitRefused, "bad_backup", "restore", copied).Err); !strings.Contains(l.Error, "manifest.json") {
		t.Errorf("%+v", l)
	}
	fresh.Refused(clierr.ExitIO, "io", "restore", filepath.Join(dir, "nowhere"))
	if err := os.MkdirAll(filepath.Join(fresh.Dir, ".fs-safe-queue-v2.restoring"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"restore", tape}, {"init"}, {"status"}} {
		l := clitest.Decode[session.ErrorLine](t, fresh.Refused(clierr.ExitOperator, "interrupted_restore", args...).Err)
		if l.Run != "rm -r "+fresh.Dir+"/.fs-safe-queue-v2.restoring" {
			t.Errorf("%q: %+v", args, l)
		}
	}
}

// A damaged payload stops the backup, and the error suggests verify.
func TestBackupOfADamagedStore(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "store")}
	s.Must("init")
	s.Must("enqueue", "chat", `"whole"`, "--id", "m")
	payloads, err := filepath.Glob(filepath.Join(s.Dir, ".fs-safe-queue-v2", "objects", "*", "payload.json"))
	if err != nil || len(payloads) != 1 || os.WriteFile(payloads[0], []byte(`"wh0le"`), 0o600) != nil {
		t.Fatal(payloads, err)
	}
	l := clitest.Decode[session.ErrorLine](t, s.Refused(clierr.ExitRefused, "damaged", "backup", s.Dir+"-copy").Err)
	if !strings.Contains(l.Error, "chat/m") || l.Run != "holdfast verify --dir "+s.Dir {
		t.Errorf("%+v", l)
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
	whole := len(s.Must("backup", "-"))
	for _, c := range []struct {
		err        error
		capacities []int
		wantText   string
	}{
		{syscall.EPIPE, []int{0, 100, whole - 1}, "pipe"},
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
