//go:build unix

package copycmd_test

import (
	"bufio"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
)

type fixture struct {
	*clitest.Runner // on the source
	from, to        string
}

func newFixture(t *testing.T, messages int) *fixture {
	from := clitest.NewStore(t).Dir
	runner := &clitest.Runner{T: t, Env: map[string]string{"HOLDFAST_STORE": from}}
	f := &fixture{runner, from, filepath.Join(t.TempDir(), "to")}
	f.MustFeed(strings.Repeat("{}\n", messages), "enqueue", "mail", "--ndjson")
	return f
}

func (f *fixture) args(more ...string) []string {
	return append([]string{"copy", "--from", f.from, "--to", f.to}, more...)
}

// copy runs the command, and checks its exit code and a part of its output.
func (f *fixture) copy(exit int, want string, flags ...string) clitest.Result {
	f.T.Helper()
	r := f.Run(f.args(flags...)...)
	if r.Code != exit || !strings.Contains(r.Out+r.Err, want) {
		f.T.Fatalf("got %+v, want exit %d and %q", r, exit, want)
	}
	return r
}

func (f *fixture) check(err error) {
	f.T.Helper()
	if err != nil {
		f.T.Fatal(err)
	}
}

// overwrite replaces the start of the file that matches pattern in a store.
func (f *fixture) overwrite(dir, pattern string) {
	names, _ := filepath.Glob(filepath.Join(dir, "*", pattern))
	data, err := os.ReadFile(names[0])
	f.check(err)
	data[0] = '?'
	f.check(os.Chmod(names[0], 0o600))
	f.check(os.WriteFile(names[0], data, 0o600))
}

func TestConfirmation(t *testing.T) {
	f := newFixture(t, 2)
	f.copy(clierr.ExitUsage, "--all-stopped")
	f.TTY = true
	f.copy(clierr.ExitRefused, "stopped? [y/N]")
	if _, err := os.Stat(f.to); err == nil {
		t.Error("the destination was created without confirmation")
	}
	if r := f.Feed("y\n", "copy", "--to", f.to); r.Code != 0 || !strings.Contains(r.Err, "verifying: 2 of 2") {
		t.Errorf("got %+v", r)
	}
}

func TestSameStoreUnderTwoURLs(t *testing.T) {
	f := newFixture(t, 1)
	f.check(os.Symlink(filepath.Dir(f.from), f.to))
	f.to = filepath.Join(f.to, filepath.Base(f.from))
	f.copy(clierr.ExitUsage, "the same store", "--all-stopped")
}

func TestRemedies(t *testing.T) {
	t.Run("damaged payload", func(t *testing.T) {
		f := newFixture(t, 1)
		id := f.Entry("mail").ID
		f.overwrite(f.from, "objects/*/payload.json")
		f.copy(clierr.ExitRefused, f.from+": message mail/"+id, "--all-stopped")
		f.Must("status", "--store", f.to) // not left closed
		f.Run("load", "mail", id)
		f.Must("purge", "mail", id)
		f.copy(0, "0 pending", "--all-stopped")
	})
	t.Run("open import", func(t *testing.T) {
		f := newFixture(t, 1)
		s, err := holdfast.Open(t.Context(), f.from, nil)
		f.check(err)
		defer s.Close()
		_, err = filestore.Of(s).OpenImport(t.Context(), "old", filestore.NewImportToken())
		f.check(err)
		f.copy(clierr.ExitRefused, "import-v1", "--all-stopped")
		f.Run("import-v1", "--abandon", "--queue", "old")
		f.copy(0, "1 pending", "--all-stopped")
	})
	t.Run("stale locks", func(t *testing.T) {
		f := newFixture(t, 1)
		f.overwrite(f.from, "*lock")
		f.copy(clierr.ExitOperator, "holdfast recover --store "+f.from, "--all-stopped")
		f.Must("recover")
		for _, want := range []string{"1 pending", "already copied"} {
			f.overwrite(f.to, "*lock")
			f.copy(0, want, "--all-stopped")
		}
		f.Must("claim", "mail", "--store", f.to)

		// A store in use is not recovered without consent.
		f.overwrite(f.to, "*lock")
		f.copy(clierr.ExitRefused, "new location", "--all-stopped", "--restart")
		f.Refused(clierr.ExitOperator, "stale_lock", "claim", "mail", "--store", f.to)
	})
	t.Run("wrong paths", func(t *testing.T) {
		f := newFixture(t, 1)
		f.to += "/nested"
		f.copy(clierr.ExitIO, "parent directory", "--all-stopped")
		f.from += "-missing"
		f.copy(clierr.ExitOperator, "check the URL", "--all-stopped")
	})
	t.Run("interrupted creation", func(t *testing.T) {
		f := newFixture(t, 1)
		f.check(os.MkdirAll(filepath.Join(f.to, ".fs-safe-queue-v2"), 0o700))
		f.copy(0, "1 pending", "--all-stopped")
	})
}

// kill runs the command in a process, and kills that once it reports phase.
func (f *fixture) kill(phase string) {
	cmd := clitest.Command("", f.args("--all-stopped")...)
	stderr, err := cmd.StderrPipe()
	f.check(err)
	f.check(cmd.Start())
	defer cmd.Wait()
	defer cmd.Process.Kill()
	var lines []string
	for s := bufio.NewScanner(stderr); s.Scan(); {
		if lines = append(lines, s.Text()); strings.Contains(s.Text(), phase+":") {
			return
		}
	}
	f.T.Fatalf("no progress line for %s in %q", phase, lines)
}

func TestKillAndResume(t *testing.T) {
	const messages, password = 2000, "s3cret-word"
	for _, engine := range []string{"file", "sqlite", "redis"} {
		t.Run(engine, func(t *testing.T) {
			f := newFixture(t, messages)
			switch engine {
			case "sqlite":
				f.to = "sqlite:" + f.to
			case "redis":
				f.to = redistest.Start(t, redistest.Options{Password: password}).URL("to")
			}
			before := clitest.TreeOf(t, f.from)
			finished := false // the process may outrun the signal
			for _, phase := range []string{"checking", "copying", "verifying"} {
				f.kill(phase)
				if finished = strings.Contains(f.Run("status", "--store", f.to).Out, "mail"); finished {
					t.Logf("finished before the kill while %s", phase)
					break
				}
				f.Refused(clierr.ExitOperator, "needs_operator", "status", "--store", f.to)
				f.Refused(clierr.ExitOperator, "needs_operator", "verify", "--store", f.to)
			}
			r := clitest.Decode[transfer.Report](t, f.copy(0, "", "--all-stopped", "--json").Out)
			if r.Pending != messages || r.AlreadyCopied != finished || r.Resumed == finished {
				t.Errorf("got %+v", r)
			}
			f.Must("verify", "--store", f.to)
			if r := f.copy(0, "already copied", "--all-stopped"); strings.Contains(r.Out+r.Err, password) {
				t.Errorf("the password is in %+v", r)
			}
			if !maps.Equal(before, clitest.TreeOf(t, f.from)) {
				t.Error("the source changed")
			}
		})
	}
}
